//! The apply of one set by `seedbed watch`: it shows the plan, commits it, waits for the members, and reports.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::board::ChangeCause;
use super::host::{SetTexts, WatchEnd, WatchHost};
use seedbed_commands::apply::{self, Done, Invocation};
use seedbed_commands::duration;
use seedbed_commands::follow::Ended;
use seedbed_commands::session::{cause_of, failure, failure_in};
use seedbed_commands::status_view::DisplayTime;
use seedbed_gitops::round::{CommittedSet, LoopHost as _, SetApplyOutcome, SourceSet};
use seedbed_kinds::records::trial::{Trial, TrialVerdict};
use seedbed_model::{Desired, Key, suggest};
use seedbed_plan::Plan;
use seedbed_target::{Capability, OpenTrials};
use seedbed_target::{TargetError, TrialRollback, Verdict};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::plural;

impl WatchHost<'_> {
    pub(super) async fn apply_set(&mut self, desired: Desired, set: &SourceSet<SetTexts>) -> SetApplyOutcome {
        let session = self.session;
        session.waits.reset(None);
        let invocation = Invocation {
            reason: set.reason(),
            not_in_force: set.details.not_in_force.clone(),
            rollback: self.args.rollback.time(),
            site_root: self.round.site_root.clone(),
            variables: set.details.variables.clone(),
            ..Invocation::new(desired, set.details.sources.clone(), &self.title(), &self.how(set.rules))
        };
        if !self.args.dry_run
            && let Err(failure) = self.resume(&invocation).await
        {
            return SetApplyOutcome {
                changes: Vec::new(),
                result: Err(self.report_failed_apply(&failure, &invocation)),
            };
        }
        let mut plan = match invocation.plan(false, session).await {
            Ok(plan) => plan,
            Err(error) => {
                self.show_failure(error.verdict(), &failure_in(error.clone(), &invocation.sources));
                return SetApplyOutcome { changes: Vec::new(), result: Err(error) };
            }
        };
        if !plan.is_empty()
            && let Err(error) = self.target().check().await
        {
            return SetApplyOutcome { changes: Vec::new(), result: Err(error) };
        }
        plan.notes.extend_from_slice(&invocation.not_in_force);
        plan.notes.extend(apply::rollback_warnings(&plan, &invocation));
        self.show_plan(&plan, &invocation.title);

        let changes = plan.changes.clone();
        if self.args.dry_run {
            self.report_dry_run(set, &plan);
            return SetApplyOutcome { changes, result: Ok(CommittedSet { revision: None, notes: plan.notes }) };
        }
        self.health.follow(&invocation.desired);
        self.with_hints(|hints| hints.bystanders = bystanders(&invocation.desired, &plan));
        let result = match apply::commit(plan, &invocation, self.args.timeout, session).await {
            Ok(done) => {
                self.rolled_back = None;
                self.report_apply(set, &done);
                self.board.record(ChangeCause::Apply, set, &done.plan, done.revision);
                Ok(CommittedSet { revision: done.revision, notes: done.plan.notes })
            }
            Err(failure) => Err(self.report_failed_apply(&failure, &invocation)),
        };
        SetApplyOutcome { changes, result }
    }

    /// Sees to the trial that an earlier controller has left open. Fails if that was of the same set, and is rolled back.
    async fn resume(&self, invocation: &Invocation) -> Result<(), Failure> {
        let session = self.session;
        if invocation.rollback.is_some() && session.can(Capability::WorksInBackground) {
            apply::resume_trial(&invocation.reason, session).await?;
        }
        let Some(undone) = session.target().resume(OpenTrials::End).await.map_err(failure)? else { return Ok(()) };
        let is_own = undone.reason == invocation.reason && undone.source == invocation.sync_policy.source;
        if is_own && invocation.rollback.is_some() {
            return Err(failure(TargetError::rolled_back(undone.rollback)));
        }
        self.log.line(&format!("an earlier apply was rolled back: {}", undone.rollback.cause));
        Ok(())
    }

    /// Shows a failure, keeps its verdict if it is that of a trial, and returns its cause.
    fn report_failed_apply(&mut self, failure: &Failure, invocation: &Invocation) -> TargetError {
        let error = cause_of(failure).cloned().unwrap_or_else(|| TargetError::not_ready(&failure.message));
        if let Some(TrialRollback { cause, left }) = error.rollback.as_deref().cloned() {
            let trial = Trial {
                source: self.subject.name.clone(),
                reason: invocation.reason.clone(),
                until: self.now(),
                verdict: Some(TrialVerdict::RolledBack { cause, left }),
                ..Trial::default()
            };
            self.rolled_back = Some((trial, self.requested()));
        }
        if error.is_postponed() {
            self.log.show_wait(&error.message);
        } else {
            self.show_failure(error.verdict(), failure);
        }
        invocation.located(error)
    }

    /// A plan that an earlier attempt has shown is not repeated.
    fn show_plan(&mut self, plan: &Plan, title: &str) {
        let screen = self.session.screen;
        let is_new = self.round.shown_plan.replace(plan.digest.clone()).as_ref() != Some(&plan.digest);
        let is_worth_showing = !plan.is_empty() || apply::not_in_force::remark(plan, self.session).is_some();
        if is_new && is_worth_showing && !screen.format.is_for_programs() {
            self.end_on_error(screen.write(&apply::text(plan, title, screen)));
        }
    }

    /// Nobody reads the output any more.
    pub(super) fn end_on_error(&mut self, written: Result<(), Failure>) {
        if let Err(failure) = written {
            self.ended = Some(Err(failure));
        }
    }

    fn report_dry_run(&mut self, set: &SourceSet<SetTexts>, plan: &Plan) {
        let line = match plan.changes.len() {
            0 => "nothing to change".to_owned(),
            changes => format!("{} would change", plural(changes, "object")),
        };
        self.write_outcome(set, json!({ "outcome": "planned", "plan": plan }), &line);
        self.round.exit = Some(if plan.is_empty() { Exit::Done } else { Exit::Changes });
    }

    fn report_apply(&mut self, set: &SourceSet<SetTexts>, done: &Done) {
        let ended = done.followed.ended;
        let changes = plural(done.plan.changes.len(), "object");
        let view = &done.followed.view;
        let line = match (done.revision, ended, apply::not_in_force::remark(&done.plan, self.session)) {
            (_, Ended::Converged, Some(remark)) => format!("applied {changes}, but {remark}"),
            (None, Ended::Converged, None) => "nothing to change".to_owned(),
            (Some(revision), Ended::Converged, None) => {
                let elapsed = duration::show(done.followed.elapsed);
                format!("applied {changes} at revision {revision}, converged in {elapsed}")
            }
            (_, Ended::Blocked | Ended::TimedOut | Ended::Interrupted, _) => {
                let all = view.rows.len();
                format!(
                    "applied {changes}, {} of {all} converged; to follow it: {}",
                    view.converged(),
                    suggest!("status --watch")
                )
            }
        };
        let status = view.json(&DisplayTime::here());
        let mut value = json!({ "outcome": "applied", "plan": done.plan, "revision": done.revision, "status": status });
        apply::not_in_force::add_to(&mut value, &done.plan, self.session);
        self.write_outcome(set, value, &line);
        self.round.exit = match ended {
            Ended::Converged if apply::not_in_force::skips_objects(&done.plan, self.session) => {
                Some(Exit::NotConverged)
            }
            Ended::Converged => Some(Exit::Done),
            Ended::Blocked => Some(Exit::NotConverged),
            Ended::TimedOut => Some(Exit::Timeout),
            Ended::Interrupted => {
                self.ended = Some(Ok(WatchEnd::Interrupted));
                None
            }
        };
    }

    /// Writes one line for people, or one value for programs.
    fn write_outcome(&mut self, set: &SourceSet<SetTexts>, mut value: Value, line: &str) {
        self.log.forget();
        if !self.session.screen.format.is_for_programs() {
            let name = if set.commit.is_empty() { set.revision() } else { set.name() };
            self.log.line(&format!("{name} {line}"));
            return;
        }
        value["digest"] = json!(set.digest);
        if !set.commit.is_empty() {
            value["commit"] = json!(set.commit);
        }
        self.write_value(value);
    }

    pub(super) fn write_value(&mut self, mut value: Value) {
        value["format_version"] = json!(1);
        if let Some(site) = &self.subject.site {
            value["site"] = json!(site.name);
        }
        self.end_on_error(self.session.screen.write_value(&value));
    }

    fn show_failure(&mut self, verdict: Verdict, failure: &Failure) {
        self.round.exit = Some(failure.exit);
        self.round.shown_plan.get_or_insert_default();
        if verdict == Verdict::Bad {
            if self.round.refusal.replace(failure.message.clone()).as_ref() != Some(&failure.message) {
                self.log.fail(failure);
                self.log.line("the last applied set stays in force");
            }
        } else {
            self.show_once(failure);
        }
    }
}

/// The declared objects that a plan neither changes nor reaches.
fn bystanders(desired: &Desired, plan: &Plan) -> BTreeSet<String> {
    let touched = plan
        .changes
        .iter()
        .flat_map(|change| [&change.key].into_iter().chain(&change.used_by).chain(&change.restart_needed));
    let touched: BTreeSet<Key> = touched.map(Key::unlocated).collect();
    let declared = desired.objects.keys().map(Key::unlocated);
    declared.filter(|key| !touched.contains(key)).map(|key| key.to_string()).collect()
}
