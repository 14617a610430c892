//! `seedbed watch PATH…`: applies a directory, and applies it again whenever it changes.

use std::convert::Infallible;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use serde_json::json;

use crate::apply::{self, How, Invocation};
use crate::duration;
use crate::follow::Ended;
use crate::session::{Session, failure_in};
use crate::status_view::DisplayTime;
use seedbed_api::PlanRequest;
use seedbed_client::ClientError;
use seedbed_manifest::{self as manifest, Loaded, Source};
use seedbed_model::{Finding, Severity};
use seedbed_plan::Plan;
use seedbed_sync::child_protocol::LoadedSet;
use seedbed_sync::round::{RoundError as _, Unfit, prepare, set_name};
use seedbed_sync::{Follower, FollowerEvent, Recipe, Roots, Tree, Verdict, WatchTiming, load};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::{count, plural};
use seedbed_terminal::layers::LayerArgs;

/// The arguments of `seedbed watch`.
#[derive(Args, Debug)]
pub struct WatchArgs {
    /// Directories (every .yaml and .yml below) or files; together they are one desired state
    #[arg(required = true, value_name = "PATH")]
    paths: Vec<String>,
    #[command(flatten)]
    how: How,
    #[command(flatten)]
    layers: LayerArgs,
    /// Apply once and end; the exit code is that of an apply
    #[arg(long)]
    once: bool,
    /// Only show what would change
    #[arg(long)]
    dry_run: bool,
    /// How often to look for changes without a notification, for file systems that send none
    #[arg(long, value_parser = duration::parse, default_value = "20s", value_name = "TIME")]
    interval: Duration,
    /// How long each apply waits for the members; the cluster continues after that
    #[arg(long, value_parser = duration::parse, default_value = "60s", value_name = "TIME")]
    timeout: Duration,
}

/// Watches until Ctrl-C.
///
/// # Errors
/// When standard output cannot be written. Errors of a set or of the daemon are reported, and the apply is tried again.
pub async fn run(args: &WatchArgs, session: &Session) -> Result<Exit, Failure> {
    let timing = WatchTiming { poll: args.interval.max(Duration::from_millis(500)), ..WatchTiming::default() };
    let paths = args.paths.iter().chain(&args.layers.overlays).map(PathBuf::from).collect();
    let mut follower = Follower::new(Roots { paths, top: None }, timing, None);
    let mut watch = Watch { args, session, last_shown: String::new() };
    loop {
        let round = tokio::select! {
            round = follower.next() => round,
            _ = tokio::signal::ctrl_c() => return Ok(watch.end(&follower, Exit::Done)),
        };
        let done = watch.round(round).await?;
        match done {
            RoundOutcome::Ended => return Ok(watch.end(&follower, Exit::Done)),
            RoundOutcome::Round(verdict, exit) => {
                follower.took(verdict);
                if args.once {
                    return Ok(exit);
                }
            }
            RoundOutcome::NoSet(exit) if args.once => return Ok(exit),
            RoundOutcome::NoSet(_) | RoundOutcome::Waits => {}
        }
    }
}

/// The outcome of one result of the follower.
enum RoundOutcome {
    /// A set was applied or refused.
    Round(Verdict, Exit),
    /// There is no set.
    NoSet(Exit),
    /// There is nothing to do until the next result.
    Waits,
    /// The user has interrupted the wait.
    Ended,
}

struct Watch<'a> {
    args: &'a WatchArgs,
    session: &'a Session,
    /// The last failure that was shown. The same one is not shown again.
    last_shown: String,
}

impl Watch<'_> {
    async fn round(&mut self, round: FollowerEvent) -> Result<RoundOutcome, Failure> {
        match round {
            FollowerEvent::Load(tree) => self.load(&tree).await,
            FollowerEvent::Nothing(why) => {
                self.line(&format!("nothing to load: {why}; the last applied set stays in force"));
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

    async fn load(&mut self, tree: &Tree) -> Result<RoundOutcome, Failure> {
        let screen = self.session.screen;
        let recipe = Recipe { overlays: self.args.layers.overlays.len(), variables: self.args.layers.variables()? };
        let parse = async |tree| {
            let Loaded { desired, findings, .. } = load(tree, &recipe);
            Ok::<_, Infallible>(LoadedSet { desired, errors: count(&findings, Severity::Error), findings })
        };
        let set = match prepare(tree.clone(), self.args.how.prune, parse, &apply::resolver()).await {
            Ok(set) => set,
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
        let invocation = Invocation { reason: set_name(&tree.digest, ""), ..invocation };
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
        match apply::commit(plan, &invocation, self.args.timeout, self.session).await {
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

    fn failed(&mut self, error: ClientError, sources: &[Source]) -> RoundOutcome {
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
        if self.last_shown != failure.message {
            self.last_shown.clone_from(&failure.message);
            self.session.screen.fail(failure);
            if !self.args.once {
                self.line("trying again");
            }
        }
        RoundOutcome::Round(Verdict::Later, failure.exit)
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

    fn line(&self, text: &str) {
        self.session.screen.say(&format!("{}  {text}", DisplayTime::here().clock()));
    }

    fn end(&self, follower: &Follower, exit: Exit) -> Exit {
        let counters = follower.counters();
        self.session.screen.say(&format!(
            "\nYou have stopped watching; the cluster keeps what was applied. {}, {} unchanged, {} loaded.",
            plural(usize::try_from(counters.reads).unwrap_or(usize::MAX), "read"),
            counters.unchanged,
            counters.loads
        ));
        exit
    }
}

fn texts(tree: &Tree) -> Vec<Source> {
    let files = tree.roots.iter().flatten();
    files
        .filter_map(|file| Some(Source::new(&file.path, manifest::decode(&file.path, file.bytes.clone()).ok()?)))
        .collect()
}
