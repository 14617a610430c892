//! One repair of a controller, and its report.

use std::collections::BTreeSet;

use serde_json::json;
use tokio::time::Instant;

use super::board::ChangeCause;
use super::host::{SetTexts, WatchHost};
use seedbed_api::PlanRequest;
use seedbed_commands::apply;
use seedbed_commands::session::failure_in;
use seedbed_commands::status_view::spoken;
use seedbed_gitops::round::{RepairOrder, RepairReport, RepairRequest, RoundState, SourceSet, Withheld, repair};
use seedbed_manifest::Source;
use seedbed_model::{Key, Revision, millis, suggest};
use seedbed_plan::Plan;
use seedbed_target::TargetError;
use seedbed_target::{Capability, SecretsInPlan, WaitEnd};
use seedbed_terminal::input::plural;

/// How many objects the line on a repeated failure names.
const NAMED_MAX: usize = 5;

impl WatchHost<'_> {
    /// Restores the set in force.
    pub(super) async fn repair_set(
        &mut self,
        order: RepairOrder<'_>,
        rounds: &mut RoundState<SourceSet<SetTexts>>,
    ) -> RepairReport {
        let RepairOrder { desired, unresolved, rules, reason, .. } = order;
        let begun = Instant::now();
        let how = self.how(rules);
        if rounds.in_force().is_some() {
            self.health.follow(&desired);
        }
        self.session.waits.reset(Some(WaitEnd::OtherWork));
        let request = RepairRequest {
            set: PlanRequest {
                desired,
                merge: rules.merge,
                sync_policy: how.sync_policy(),
                whole: true,
                ..PlanRequest::default()
            },
            unresolved,
            reason,
            secrets: if how.show_secrets { SecretsInPlan::Shown } else { SecretsInPlan::Masked },
            is_pinned: true,
            skips_retries: self.session.can(Capability::WorksInBackground),
        };
        let was_unfinished = rounds.is_unfinished();
        let newest = rounds.is_newest().then(|| request.set.clone()).filter(|_| unresolved.is_empty());
        let mut report = repair(rounds, &self.target(), request).await;
        let is_idle = report.plan.is_none() && report.outcome.is_ok() && report.withheld.is_empty();
        if let Some(set) = newest.filter(|_| is_idle) {
            // As after an apply without changes: the records forget a leftover that somebody has deleted.
            report.outcome = self.session.target().tidy(&set).await.map(|()| None);
        }
        if report.plan.is_some() {
            self.name_authors().await;
        }
        if let Some(set) = rounds.in_force() {
            self.report_repair(&report, set, rounds.due());
            if was_unfinished && !rounds.is_unfinished() {
                self.log.line(&format!("{} is now applied completely", set.name()));
            }
            report.notes.extend_from_slice(&set.details.not_in_force);
        }
        self.with_hints(|hints| hints.rest(begun.elapsed()));
        report
    }

    /// Gives the clients in the events the names that the trust store has for them.
    async fn name_authors(&mut self) {
        let callers: BTreeSet<String> = self.changes.iter().filter_map(|change| change.by.clone()).collect();
        for caller in callers {
            let Some(name) = self.session.trusted_name(&caller).await else { continue };
            let authors = self.changes.iter_mut().filter_map(|change| change.by.as_mut());
            authors.filter(|author| **author == caller).for_each(|author| author.clone_from(&name));
        }
    }

    /// `due` is when a failure is tried again.
    fn report_repair(&mut self, report: &RepairReport, set: &SourceSet<SetTexts>, due: Option<Instant>) {
        let RepairReport { plan, is_repeated, outcome, withheld, errors, .. } = report;
        // Somebody has changed the object again, and the next repair sees that.
        if outcome.as_ref().is_err_and(TargetError::is_stale) {
            return;
        }
        if let Some(wait) = outcome.as_ref().err().filter(|error| error.is_postponed()) {
            self.log.show_wait(&wait.message);
            return;
        }
        let sources = &set.details.sources;
        let has_failures =
            outcome.is_err() || !errors.is_empty() || withheld.values().any(|why| *why == Withheld::Failed);
        self.board.round_ended(!has_failures);
        if !has_failures {
            self.log.forget();
        }
        if let Some(first) = errors.first() {
            let error = TargetError::invalid(format!("not repaired: {}", first.message)).with_findings(errors.clone());
            self.log.show_once(&failure_in(error, sources));
        }
        if outcome.is_ok() || plan.is_some() {
            let failed =
                plan.iter().filter(|_| outcome.is_err()).flat_map(|plan| &plan.changes).map(|change| &change.key);
            self.board.set_unrepaired(withheld.keys().chain(failed).cloned().collect());
            self.log.show_withheld(withheld.iter().filter_map(|(key, why)| described(key, why)).collect());
        }
        let screen = self.session.screen;
        if let Some(plan) = plan.as_ref().filter(|_| !is_repeated && !screen.format.is_for_programs()) {
            let title =
                if self.args.all_sites { format!("drift of {}", self.subject.name) } else { "drift".to_owned() };
            self.end_on_error(screen.write(&apply::text(plan, &title, screen)));
        }
        match (outcome, plan) {
            (Ok(revision), Some(plan)) => {
                self.board.record(ChangeCause::Repair, set, plan, *revision);
                self.report_repaired(plan, *revision);
            }
            (Ok(_), None) => {}
            (Err(error), plan) => self.report_failure(error, plan.as_ref(), sources, due),
        }
    }

    fn report_repaired(&mut self, plan: &Plan, revision: Option<Revision>) {
        if self.session.screen.format.is_for_programs() {
            return self.write_value(json!({ "outcome": "repaired", "plan": plan, "revision": revision }));
        }
        for key in plan.changes.iter().map(|change| change.key.unlocated().to_string()) {
            let by = self
                .changes
                .iter()
                .rev()
                .find_map(|change| change.by.as_ref().filter(|_| change.object.as_ref() == Some(&key)));
            self.log.line(&format!(
                "repaired {key}{}",
                by.map(|by| format!(", which {by} had changed")).unwrap_or_default()
            ));
        }
    }

    /// A failure is shown once. Each further attempt to change objects gets one line.
    fn report_failure(&mut self, error: &TargetError, plan: Option<&Plan>, sources: &[Source], due: Option<Instant>) {
        let is_new = self.log.show_once(&failure_in(error.clone(), sources));
        let retry = due.map_or("trying again".to_owned(), |due| format!("trying again in {}", left(due)));
        match plan {
            _ if is_new => self.log.line(&retry),
            Some(plan) => {
                let mut keys: Vec<String> = plan.changes.iter().take(NAMED_MAX).map(|it| it.key.to_string()).collect();
                keys.extend((plan.changes.len() > NAMED_MAX).then(|| "…".to_owned()));
                self.log.line(&format!("the same failure for {}; {retry}", keys.join(", ")));
            }
            None => {}
        }
    }
}

/// The state of an object that is left out, and what ends it. Failures and refusals have their own messages.
fn described(key: &Key, why: &Withheld) -> Option<(String, String)> {
    match why {
        Withheld::Interrupts(what) => Some((
            format!("not repaired, as something would stop: {key} ({what})"),
            format!("to repair it, run `{}` for this source, or change its manifests", suggest!("source sync")),
        )),
        Withheld::KeepsEnding(starts, next) => {
            let starts = plural(usize::try_from(*starts).unwrap_or(usize::MAX), "start");
            Some((
                format!("{key} keeps ending, after {starts} in a row"),
                format!("starting it again in {}", left(*next)),
            ))
        }
        Withheld::Failed | Withheld::Refused | Withheld::Needs(_) => None,
    }
}

/// The time until then, rounded up to seconds.
fn left(until: Instant) -> String {
    spoken(millis(until.saturating_duration_since(Instant::now())).div_ceil(1000) * 1000)
}
