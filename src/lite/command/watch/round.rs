//! One round of `seedbed watch`: a set is validated, planned and applied, and the outcome is reported.

use std::convert::Infallible;

use serde_json::json;

use super::WatchArgs;
use super::health::WatchHealth;
use crate::apply::{self, Invocation};
use crate::duration;
use crate::follow::Ended;
use crate::session::{Session, failure_in};
use crate::status_view::DisplayTime;
use seedbed_api::PlanRequest;
use seedbed_manifest::{self as manifest, Loaded, Source};
use seedbed_model::{Finding, Severity, SyncPolicy};
use seedbed_plan::Plan;
use seedbed_remote::ServerChange;
use seedbed_sync::child_protocol::LoadedSet;
use seedbed_sync::round::{RoundRules, Unfit, prepare, set_name};
use seedbed_sync::{FollowerEvent, RawSource, Recipe, TargetError, Tree, Verdict, load};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::{Input, count, plural};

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
    session: &'a Session,
    /// The last set that could be planned.
    in_force: Option<Invocation>,
    /// The last failure that was shown. The same one is not shown again.
    last_shown: String,
}

impl<'a> Watcher<'a> {
    pub fn new(args: &'a WatchArgs, session: &'a Session) -> Self {
        Self { args, health: WatchHealth::default(), session, in_force: None, last_shown: String::new() }
    }

    /// The owner of the applied objects.
    pub fn source(&self) -> Option<String> {
        self.args.how.source.clone().or_else(|| self.session.lxd().map(|_| USUAL_SOURCE.to_owned()))
    }

    /// `commit` is that of the set; empty for a directory.
    pub async fn round(&mut self, event: FollowerEvent, commit: &str) -> Result<RoundOutcome, Failure> {
        let outcome = self.outcome(event, commit).await?;
        match outcome {
            RoundOutcome::Round(Verdict::Later, _) => self.health.round_ended(false),
            RoundOutcome::Round(verdict, _) => self.health.set_taken(verdict == Verdict::Good),
            RoundOutcome::NoSet(_) => self.health.set_taken(false),
            RoundOutcome::Waits | RoundOutcome::Ended => {}
        }
        Ok(outcome)
    }

    /// Applies the set in force again, if the server differs from it. `changes` are the events since the last time.
    pub async fn repair(&mut self, changes: &[ServerChange]) -> Result<(), Failure> {
        let (Some(invocation), session) = (&self.in_force, self.session) else { return Ok(()) };
        let repaired = async {
            let request = PlanRequest { whole: false, ..invocation.request() };
            let plan = session.target().plan(request, invocation.secrets()).await;
            let plan = plan.map_err(|error| failure_in(error, &invocation.sources))?;
            if plan.is_empty() {
                Ok(None)
            } else {
                apply::commit(plan, invocation, self.args.timeout, session).await.map(Some)
            }
        };
        let repaired = repaired.await;
        self.health.round_ended(repaired.is_ok());
        match repaired {
            Ok(done) => {
                self.last_shown.clear();
                done.map_or(Ok(()), |done| self.report_repair(&done, changes))
            }
            Err(failure) => {
                self.show_once(&failure);
                Ok(())
            }
        }
    }

    fn report_repair(&self, done: &apply::Done, changes: &[ServerChange]) -> Result<(), Failure> {
        let screen = self.session.screen;
        self.health.repaired(done.plan.changes.len());
        if screen.format.is_for_programs() {
            let value =
                json!({ "format_version": 1, "outcome": "repaired", "plan": done.plan, "revision": done.revision });
            return screen.write_value(&value);
        }
        screen.write(&apply::text(&done.plan, "drift", screen))?;
        for key in done.plan.changes.iter().map(|change| change.key.unlocated().to_string()) {
            let by = changes.iter().rev().find_map(|change| change.by.as_ref().filter(|_| change.object == key));
            self.line(&format!(
                "repaired {key}{}",
                by.map(|by| format!(", which {by} had changed")).unwrap_or_default()
            ));
        }
        Ok(())
    }

    async fn outcome(&mut self, event: FollowerEvent, commit: &str) -> Result<RoundOutcome, Failure> {
        match event {
            FollowerEvent::Load(tree) => self.load(&tree, commit).await,
            FollowerEvent::Nothing(why) => {
                self.report_no_set(&why);
                Ok(RoundOutcome::NoSet(Exit::NoInput))
            }
            FollowerEvent::Moving(why) => {
                self.line(&format!("not read yet: {why}"));
                Ok(RoundOutcome::Waits)
            }
            FollowerEvent::Unchanged(digest) => {
                self.line(&format!("{} is back, unchanged", digest.short()));
                Ok(RoundOutcome::Waits)
            }
        }
    }

    fn report_no_set(&self, why: &str) {
        self.line(&format!("nothing to load: {why}; the last applied set stays in force"));
    }

    async fn load(&mut self, tree: &Tree, commit: &str) -> Result<RoundOutcome, Failure> {
        let (screen, session) = (self.session.screen, self.session);
        let (variables, warnings) = self.args.layers.variables()?;
        self.show_findings(tree, &warnings);
        let recipe = Recipe { overlays: self.args.layers.overlays.len(), variables };
        let rules =
            RoundRules { prunes: self.args.how.prune, is_strict: self.args.strict, is_commit: !commit.is_empty() };
        let parse = async |tree| {
            let Loaded { desired, findings, .. } = load_for(session, tree, &recipe);
            Ok::<_, Infallible>(LoadedSet { desired, errors: count(&findings, Severity::Error), findings })
        };
        let set = match prepare(tree.clone(), rules, parse, &apply::resolver()).await {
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
        self.show_findings(tree, &set.findings);
        let invocation = Invocation::new(set.desired, texts(tree), &self.args.paths, &self.args.how);
        let sync_policy = SyncPolicy { source: self.source(), ..self.args.how.sync_policy() };
        let invocation = Invocation { reason: set_name(&tree.digest, commit), sync_policy, ..invocation };
        let request = PlanRequest { whole: false, ..invocation.request() };
        let plan: Plan = match self.session.target().plan(request, invocation.secrets()).await {
            Ok(plan) => plan,
            Err(error) => return Ok(self.failed(error, &invocation.sources)),
        };
        if !screen.format.is_for_programs() && !plan.is_empty() {
            screen.write(&apply::text(&plan, &invocation.title, screen))?;
        }
        if self.args.dry_run {
            return self.dry(tree, &plan);
        }
        let done = apply::commit(plan, &invocation, self.args.timeout, session).await;
        self.in_force = Some(invocation);
        match done {
            Ok(done) => self.report(tree, &done),
            Err(failure) => Ok(self.failed_later(&failure)),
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
        let line = match (done.revision, ended) {
            (None, Ended::Converged) => "nothing to change".to_owned(),
            (Some(revision), Ended::Converged) => {
                format!(
                    "applied {changes} at revision {revision}, converged in {}",
                    duration::show(done.followed.elapsed)
                )
            }
            (_, Ended::Blocked | Ended::TimedOut | Ended::Interrupted) => {
                let (all, converged) = (view.rows.len(), view.converged());
                format!("applied {changes}, {converged} of {all} converged; to follow it: seedbed status --watch")
            }
        };
        let status = view.json(&DisplayTime::here());
        let value = json!({ "outcome": "applied", "plan": done.plan, "revision": done.revision, "status": status });
        self.write_outcome(tree, value, &line)?;
        let exit = match ended {
            Ended::Converged => Exit::Done,
            Ended::Blocked => Exit::NotConverged,
            Ended::TimedOut => Exit::Timeout,
            Ended::Interrupted => return Ok(RoundOutcome::Ended),
        };
        Ok(RoundOutcome::Round(Verdict::Good, exit))
    }

    /// Writes one line for people, or one value for programs.
    fn write_outcome(&mut self, tree: &Tree, mut value: serde_json::Value, line: &str) -> Result<(), Failure> {
        self.last_shown.clear();
        if self.session.screen.format.is_for_programs() {
            value["format_version"] = json!(1);
            value["digest"] = json!(tree.digest.to_string());
            return self.session.screen.write_value(&value);
        }
        self.line(&format!("{} {line}", tree.digest.short()));
        Ok(())
    }

    fn failed(&mut self, error: TargetError, sources: &[Source]) -> RoundOutcome {
        let is_refused = error.verdict() == Verdict::Bad;
        let failure = failure_in(error, sources);
        if is_refused {
            self.session.screen.fail(&failure);
            self.line("the last applied set stays in force");
            return RoundOutcome::Round(Verdict::Bad, failure.exit);
        }
        self.failed_later(&failure)
    }

    fn failed_later(&mut self, failure: &Failure) -> RoundOutcome {
        self.show_once(failure);
        RoundOutcome::Round(Verdict::Later, failure.exit)
    }

    /// Shows a failure that may pass, unless it is the last one shown.
    pub fn show_once(&mut self, failure: &Failure) {
        if self.last_shown != failure.message {
            self.last_shown.clone_from(&failure.message);
            self.session.screen.fail(failure);
            if !self.args.once {
                self.line("trying again");
            }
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
        self.session.screen.say(&format!("{}  {text}", DisplayTime::here().clock()));
    }
}

/// Validates a set by the rules of the target.
fn load_for(session: &Session, tree: Tree, recipe: &Recipe) -> Loaded {
    if session.lxd().is_none() {
        return load(tree, recipe);
    }
    let (base, overlays) = tree.roots.split_at(tree.roots.len().saturating_sub(recipe.overlays));
    let layers =
        [decoded(base.iter().flatten())].into_iter().chain(overlays.iter().map(|root| decoded(root.iter()))).collect();
    let mut input = Input::of_loaded(load(tree, recipe), layers, recipe.variables.clone());
    session.adapt(&mut input);
    input.loaded
}

fn texts(tree: &Tree) -> Vec<Source> {
    decoded(tree.roots.iter().flatten())
}

fn decoded<'a>(files: impl Iterator<Item = &'a RawSource>) -> Vec<Source> {
    files
        .filter(|file| file.unread_directory().is_none())
        .filter_map(|file| Some(Source::new(&file.path, manifest::decode(&file.path, file.bytes.clone()).ok()?)))
        .collect()
}
