//! One round of `seedbed watch`: a set is validated, planned and applied, and the outcome is reported.

use std::convert::Infallible;

use serde_json::json;
use tokio::time::Instant;

use super::WatchArgs;
use super::health::WatchHealth;
use super::log::WatchLog;
use crate::apply::as_source::{self, NamedSet, take_set};
use crate::apply::{self, Invocation};
use crate::duration;
use crate::follow::Ended;
use crate::session::{Session, cause_of, failure_in};
use crate::status_view::DisplayTime;
use seedbed_api::PlanRequest;
use seedbed_manifest::included::FileStamps;
use seedbed_manifest::{self as manifest, Source};
use seedbed_model::{Desired, Finding, SyncPolicy};
use seedbed_plan::Plan;
use seedbed_sync::round::{RoundState, prepare, set_name};
use seedbed_sync::{Digest, FollowerEvent, Recipe, SetLoader, SopsKeys, TargetError, Tree, Unfit, Verdict};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::plural;

/// The owner of what is applied to an LXD or Incus without `--source`. Holds and the choice of a controller need one.
const USUAL_SOURCE: &str = "watch";

/// The outcome of one result of the follower.
pub enum RoundOutcome {
    /// A set was applied or refused.
    Round(Verdict, Exit),
    /// There is no set.
    NoSet(Exit),
    /// There is nothing to do until the next result.
    Waits,
    /// The user has interrupted the wait.
    Ended,
}

pub struct Watcher<'a> {
    pub args: &'a WatchArgs,
    pub health: WatchHealth,
    pub log: WatchLog,
    pub session: &'a Session,
    /// The set in force, with unresolved secrets, and the backoff of its repairs.
    pub rounds: RoundState<Invocation>,
    /// The files that the last set has named.
    stamps: FileStamps,
    /// The files of its variables.
    variable_stamps: FileStamps,
    pub named: NamedSet,
    /// The digests of the last valid set: of its manifests alone, and of all of it.
    digests: Option<(Digest, Digest)>,
    /// The set that is tried again, and the digest of its plan. Its findings and that plan were shown.
    retried: Option<(Digest, String)>,
}

impl<'a> Watcher<'a> {
    pub fn new(args: &'a WatchArgs, session: &'a Session) -> Self {
        let (log, rounds) = (WatchLog::new(session.screen), RoundState::new(args.interval()));
        Self {
            args,
            health: WatchHealth::default(),
            log,
            session,
            rounds,
            stamps: FileStamps::default(),
            variable_stamps: FileStamps::default(),
            named: NamedSet { paths: args.paths.clone(), layers: args.layers.clone(), source: None },
            digests: None,
            retried: None,
        }
    }

    /// Whether a file of the last set other than a manifest has changed since the last call.
    pub fn have_inputs_changed(&mut self) -> bool {
        [self.stamps.refresh(), self.variable_stamps.refresh()].contains(&true)
    }

    /// The owner of the applied objects.
    pub fn source(&self) -> Option<String> {
        self.args.how.source.clone().or_else(|| self.session.lxd().map(|_| USUAL_SOURCE.to_owned()))
    }

    /// `commit` is that of the set; empty for a directory.
    pub async fn round(
        &mut self,
        event: FollowerEvent,
        commit: &str,
        loader: SetLoader,
    ) -> Result<RoundOutcome, Failure> {
        let outcome = self.outcome(event, commit, loader).await?;
        match outcome {
            RoundOutcome::Round(Verdict::Later, _) => self.health.set_failed(),
            RoundOutcome::Round(verdict, _) => self.health.set_taken(verdict == Verdict::Good),
            RoundOutcome::NoSet(_) => self.health.set_taken(false),
            RoundOutcome::Waits | RoundOutcome::Ended => {}
        }
        Ok(outcome)
    }

    async fn outcome(
        &mut self,
        event: FollowerEvent,
        commit: &str,
        loader: SetLoader,
    ) -> Result<RoundOutcome, Failure> {
        match event {
            FollowerEvent::Load(tree) => self.load(tree, commit, loader).await,
            FollowerEvent::Nothing(why) => {
                self.rounds.superseded();
                self.report_no_set(&why);
                Ok(RoundOutcome::NoSet(Exit::NoInput))
            }
            FollowerEvent::Moving(why) => {
                self.line(&format!("not read yet: {why}"));
                Ok(RoundOutcome::Waits)
            }
            FollowerEvent::Unchanged(digest) => {
                let digest = self.digests.clone().filter(|(it, _)| *it == digest).map_or(digest, |(_, whole)| whole);
                if self.rounds.in_force().is_some_and(|set| set.reason == set_name(&digest, commit)) {
                    self.rounds.restored();
                    self.health.set_restored();
                }
                self.line(&format!("{} is back, unchanged", digest.short()));
                Ok(RoundOutcome::Waits)
            }
        }
    }

    fn report_no_set(&self, why: &str) {
        self.line(&format!("nothing to load: {why}; the last applied set stays in force"));
    }

    async fn load(&mut self, mut tree: Tree, commit: &str, mut loader: SetLoader) -> Result<RoundOutcome, Failure> {
        let (screen, session) = (self.session.screen, self.session);
        self.rounds.superseded();
        self.variable_stamps = FileStamps::default();
        let files = self.args.layers.vars.iter().chain(&self.args.layers.env_file);
        files.filter(|it| it.is_file()).for_each(|it| self.variable_stamps.add(it.clone()));
        let (variables, warnings) = match self.named.variables() {
            Ok(read) => read,
            Err(failure) if self.rounds.in_force().is_none() => return Err(failure),
            // Only a retry finds that a missing file is back.
            Err(failure) => return Ok(self.failed(Verdict::Later, &failure, (&tree, String::new()))),
        };
        (loader.recipe.variables, loader.prunes) = (variables, self.args.how.prune);
        loader.is_strict |= self.args.strict;
        let mut not_in_force = Vec::new();
        let parse = async |tree, recipe: Recipe| {
            let mut loaded = as_source::parse(tree, &recipe, session).loaded;
            not_in_force = apply::not_in_force::findings(&loaded, session).await;
            Ok::<_, Infallible>(take_set(&mut loaded))
        };
        let prepared = match loader.load(tree.clone(), parse, &mut self.stamps).await {
            Ok(set) => prepare(set, (&apply::resolver(), SopsKeys::OfUser), &mut self.stamps).await,
            Err(unfit) => Err(unfit),
        };
        if let Ok(set) = &prepared {
            self.digests = Some((std::mem::replace(&mut tree.digest, set.digest.clone()), set.digest.clone()));
        }
        let tree = &tree;
        let shown_plan = self.retried.take().filter(|(set, _)| *set == tree.digest).map(|(_, plan)| plan);
        if shown_plan.is_none() {
            self.log.forget();
            self.show_findings(tree, &warnings);
        }
        let set = match prepared {
            Ok(set) => set,
            Err(Unfit::Incomplete(why)) => {
                self.report_no_set(&why);
                return Ok(RoundOutcome::Round(Verdict::Bad, Exit::NoInput));
            }
            Err(Unfit::HalfWritten(why)) => {
                screen.fail(&Failure::new(Exit::Failed, why).untouched("The last applied set stays in force."));
                return Ok(RoundOutcome::Round(Verdict::Bad, Exit::Failed));
            }
            Err(Unfit::Invalid(errors, findings)) => {
                self.show_findings(tree, &findings);
                let errors = plural(errors, "error");
                self.line(&format!("{} has {errors}; the last applied set stays in force", tree.digest.short()));
                return Ok(RoundOutcome::Round(Verdict::Bad, Exit::Failed));
            }
        };
        if shown_plan.is_none() {
            self.show_findings(tree, &set.findings);
        }
        let invocation = Invocation::new(set.desired, texts(tree), &self.args.paths, &self.args.how);
        let sync_policy = SyncPolicy { source: self.source(), ..self.args.how.sync_policy() };
        let invocation = Invocation {
            reason: set_name(&tree.digest, commit),
            sync_policy,
            not_in_force,
            rollback: self.args.rollback.time(),
            ..invocation
        };
        self.apply(tree, (invocation, set.declared), shown_plan.unwrap_or_default()).await
    }

    /// `declared` has the objects of the invocation with unresolved secrets. The plan with the digest `shown_plan` is not shown again.
    async fn apply(
        &mut self,
        tree: &Tree,
        (invocation, declared): (Invocation, Desired),
        shown_plan: String,
    ) -> Result<RoundOutcome, Failure> {
        let (screen, session) = (self.session.screen, self.session);
        let request = PlanRequest { whole: false, ..invocation.request() };
        let mut plan: Plan = match session.target().plan(request, invocation.secrets()).await {
            Ok(plan) => plan,
            Err(error) => {
                let verdict = error.verdict();
                return Ok(self.failed(verdict, &failure_in(error, &invocation.sources), (tree, shown_plan)));
            }
        };
        plan.notes.extend_from_slice(&invocation.not_in_force);
        plan.notes.extend(apply::rollback_warnings(&plan, &invocation, session));
        let is_worth_showing = !plan.is_empty() || apply::not_in_force::remark(&plan, session).is_some();
        if !screen.format.is_for_programs() && is_worth_showing && plan.digest != shown_plan {
            screen.write(&apply::text(&plan, &invocation.title, screen))?;
        }
        if self.args.dry_run {
            return self.dry(tree, &plan);
        }
        let (changes, plan_digest) = (plan.changes.clone(), plan.digest.clone());
        let done = apply::commit(plan, &invocation, self.args.timeout, session).await;
        // A repair has no trial, so after one it keeps the secrets that have passed.
        let set =
            if invocation.rollback.is_some() { invocation } else { Invocation { desired: declared, ..invocation } };
        match done {
            Ok(done) => {
                self.rounds.applied(set, &changes, Ok(&done.plan.notes), Instant::now());
                self.report(tree, &done)
            }
            Err(failure) => {
                let error = cause_of(&failure).cloned().unwrap_or_else(|| TargetError::not_ready(&failure.message));
                self.rounds.applied(set, &changes, Err(&error), Instant::now());
                Ok(self.failed(error.verdict(), &failure, (tree, plan_digest)))
            }
        }
    }

    fn dry(&mut self, tree: &Tree, plan: &Plan) -> Result<RoundOutcome, Failure> {
        let changes = plan.changes.len();
        self.write_outcome(
            tree,
            json!({ "outcome": "planned", "plan": plan }),
            &match changes {
                0 => "nothing to change".to_owned(),
                _ => format!("{} would change", plural(changes, "object")),
            },
        )?;
        Ok(RoundOutcome::Round(Verdict::Good, if plan.is_empty() { Exit::Done } else { Exit::Changes }))
    }

    fn report(&mut self, tree: &Tree, done: &apply::Done) -> Result<RoundOutcome, Failure> {
        let ended = done.followed.ended;
        let changes = plural(done.plan.changes.len(), "object");
        let view = &done.followed.view;
        let line = match (done.revision, ended, apply::not_in_force::remark(&done.plan, self.session)) {
            (_, Ended::Converged, Some(remark)) => format!("applied {changes}, but {remark}"),
            (None, Ended::Converged, None) => "nothing to change".to_owned(),
            (Some(revision), Ended::Converged, None) => {
                format!(
                    "applied {changes} at revision {revision}, converged in {}",
                    duration::show(done.followed.elapsed)
                )
            }
            (_, Ended::Blocked | Ended::TimedOut | Ended::Interrupted, _) => {
                let (all, converged) = (view.rows.len(), view.converged());
                format!("applied {changes}, {converged} of {all} converged; to follow it: seedbed status --watch")
            }
        };
        let status = view.json(&DisplayTime::here());
        let mut value = json!({ "outcome": "applied", "plan": done.plan, "revision": done.revision, "status": status });
        apply::not_in_force::add_to(&mut value, &done.plan, self.session);
        self.write_outcome(tree, value, &line)?;
        let exit = match ended {
            Ended::Converged if apply::not_in_force::skips_objects(&done.plan, self.session) => Exit::NotConverged,
            Ended::Converged => Exit::Done,
            Ended::Blocked => Exit::NotConverged,
            Ended::TimedOut => Exit::Timeout,
            Ended::Interrupted => return Ok(RoundOutcome::Ended),
        };
        Ok(RoundOutcome::Round(Verdict::Good, exit))
    }

    /// Writes one line for people, or one value for programs.
    fn write_outcome(&mut self, tree: &Tree, mut value: serde_json::Value, line: &str) -> Result<(), Failure> {
        self.log.forget();
        if self.session.screen.format.is_for_programs() {
            value["format_version"] = json!(1);
            value["digest"] = json!(tree.digest.to_string());
            return self.session.screen.write_value(&value);
        }
        self.line(&format!("{} {line}", tree.digest.short()));
        Ok(())
    }

    fn failed(&mut self, verdict: Verdict, failure: &Failure, (tree, shown_plan): (&Tree, String)) -> RoundOutcome {
        if verdict == Verdict::Bad {
            self.session.screen.fail(failure);
            self.line("the last applied set stays in force");
        } else {
            self.retried = Some((tree.digest.clone(), shown_plan));
            self.show_once(failure);
        }
        RoundOutcome::Round(verdict, failure.exit)
    }

    /// Shows a failure that may pass, unless it was shown already.
    pub fn show_once(&mut self, failure: &Failure) {
        if self.log.show_once(failure) && !self.args.once {
            self.line("trying again");
        }
    }

    fn show_findings(&self, tree: &Tree, findings: &[Finding]) {
        let screen = self.session.screen;
        if findings.is_empty() || (screen.is_quiet && !findings.iter().any(Finding::is_error)) {
            return;
        }
        let sources = texts(tree);
        let colour = if screen.talk.is_coloured() { manifest::Colour::Always } else { manifest::Colour::Never };
        screen.print_talk(&screen.talk.own(&manifest::render(findings, &sources, colour)));
    }

    pub fn line(&self, text: &str) {
        self.log.line(text);
    }
}

fn texts(tree: &Tree) -> Vec<Source> {
    tree.roots.iter().flat_map(|files| as_source::texts(files)).collect()
}
