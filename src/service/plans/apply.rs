//! Applies: a plan is made on the stored state and committed as one log entry, together with its record in the history.

use std::time::Duration;

use seedbed_plan::{Occasion, Plan, PlanPart, PlannedChange, TrialLosses};
use tokio::time::Instant;

use super::make::{self, PlanOptions};
use super::shown::{self, PlanOnState, Planner};
use super::trial::{self, TrialTerms};
use super::{adoption, confirm, large, manual_apply, moves};
use crate::blocking;
use crate::cluster::listen::MovedPorts;
use crate::commit::default_retention;
use crate::commit::{Consistency, Decide, Decision, commit, removal_check, stamp};
use crate::error::store_failed;
use crate::peers::request_origin;
use crate::server::ServerCore;
use crate::telemetry::traces::TracedApply;
use seedbed_api::ApiError;
use seedbed_kinds::records::history;
use seedbed_model::{ClusterState, Desired, Finding, Key, Revision, Timestamp, Write};

/// The caller and the conditions of an apply.
#[derive(Clone, Copy, Debug)]
pub struct ApplyOptions<'a> {
    /// The caller in the audit log.
    pub by: &'a str,
    /// The digest of the plan that the caller has seen. Another plan is refused.
    pub expect: Option<&'a str>,
    /// Reverts the apply after this time unless it is confirmed.
    pub confirm: Option<Duration>,
    /// The reason that the caller gives, for the history; may be empty.
    pub reason: &'a str,
    /// What kind of apply it is, for the history; empty for a manifest.
    pub why: &'a str,
    /// Rolls back the apply unless it becomes healthy.
    pub trial: Option<TrialTerms<'a>>,
}

impl<'a> ApplyOptions<'a> {
    /// An apply of this caller without conditions.
    pub fn by(by: &'a str) -> Self {
        Self { by, expect: None, confirm: None, reason: "", why: "", trial: None }
    }
}

/// What an apply has committed.
#[derive(Clone, Debug, Default)]
pub struct ApplyOutcome {
    /// The revision that holds the change; `None` when nothing was written.
    pub revision: Option<Revision>,
    /// The changed objects.
    pub keys: Vec<Key>,
    /// Findings that did not prevent the apply.
    pub notes: Vec<Finding>,
    /// Until when it has to be confirmed.
    pub confirm_until: Option<Timestamp>,
}

/// Plans and commits a desired state. The ports that it declares for this member are opened first. The first
/// attempt uses the plan that was `shown`.
pub async fn apply(
    server: &ServerCore,
    desired: &Desired,
    plan: PlanOptions<'_>,
    options: ApplyOptions<'_>,
    shown: Option<PlanOnState>,
) -> Result<ApplyOutcome, ApiError> {
    let declared = desired.objects.get(&Key::server()).map(|declared| declared.of(&server.replica.node().name));
    let ports = MovedPorts::open_declared(server, declared.as_ref()).await?;
    let plan = || {
        let (mut plan, state) = make::planned(&server.replica, desired, plan, options.expect)?;
        plan.notes.extend(options.trial.map(|it| plan.too_slow_for(it.time, desired)).unwrap_or_default());
        Ok((plan, state))
    };
    let outcome = commit_plan(server, &shown::first(shown, &plan), options).await;
    MovedPorts::finish(ports, outcome).await
}

/// Commits the plan that `plan` makes on the stored state.
///
/// # Errors
/// 412 when the plan is not the expected one, and those of the plan.
pub async fn commit_plan(
    server: &ServerCore,
    plan: Planner<'_>,
    options: ApplyOptions<'_>,
) -> Result<ApplyOutcome, ApiError> {
    let (mut outcome, parts) = commit_entry(server, plan, options).await?;
    for (done, part) in parts.iter().enumerate() {
        let plan = || part.ready(|key| server.replica.store().get(key).map_err(store_failed));
        let committed = commit_entry(server, &plan, ApplyOptions { expect: None, trial: None, ..options }).await;
        let (ApplyOutcome { revision, keys, .. }, _) =
            committed.map_err(|error| large::unfinished(error, done, parts.len()))?;
        outcome.revision = revision;
        outcome.keys.extend(keys);
    }
    Ok(outcome)
}

/// Commits a plan as one entry. One that is too large for that is returned in parts instead.
async fn commit_entry(
    server: &ServerCore,
    plan: Planner<'_>,
    options: ApplyOptions<'_>,
) -> Result<(ApplyOutcome, Vec<PlanPart>), ApiError> {
    // Callers that need current data have caught up before they chose what to apply.
    let (begun, mut decision) =
        (Instant::now(), PlanCommit { server, plan, options, planned: None, parts: Vec::new() });
    let committed = commit(server, Consistency::Local, &mut decision).await;
    // Sources apply again and again without a change. That is worth no trace.
    let written = committed.as_ref().map(|(revision, outcome)| revision.map(|it| (it, outcome.keys.as_slice())));
    if let (Some(traces), Some(outcome)) = (&server.traces, written.transpose()) {
        traces.record(&server.replica, &TracedApply { by: options.by, begun, planned: decision.planned, outcome });
    }
    let (revision, outcome) = committed?;
    Ok((ApplyOutcome { revision, ..outcome }, decision.parts))
}

struct PlanCommit<'a> {
    server: &'a ServerCore,
    plan: Planner<'a>,
    options: ApplyOptions<'a>,
    /// When the last plan was ready.
    planned: Option<Instant>,
    /// The parts of a plan that was too large to commit.
    parts: Vec<PlanPart>,
}

impl Decide for PlanCommit<'_> {
    type Output = ApplyOutcome;

    async fn decide(&mut self) -> Result<Decision<ApplyOutcome>, ApiError> {
        let (mut plan, state) = blocking::plan(self.plan).await?;
        self.planned = Some(Instant::now());
        if self.options.expect.is_some_and(|expect| expect != plan.digest) {
            return Err(ApiError::new(412, "the cluster has changed since the plan was made: review the plan again"));
        }
        // Only the round of a source has this origin. A person who applies in its name hands the objects over.
        if let Some(origin) = request_origin::now().filter(|origin| !origin.source.is_empty()) {
            adoption::check(&plan, &state, &origin.source)?;
        }
        if plan.is_empty() {
            return Ok(Decision::Answer(Ok(ApplyOutcome { notes: plan.notes, ..ApplyOutcome::default() })));
        }
        let (mut write, confirm_until) = plan_envelope(self.server, &plan, &state, self.options).await?;
        if let Some(terms) = self.options.trial.filter(|_| !plan.leaves_nothing_to_revert(&state)) {
            trial::add(&self.server.replica, &plan, &mut write, terms, self.options.reason)?;
        }
        let parts = blocking::bulk(|| {
            large::split(
                &plan,
                &state,
                plan.completed_bytes(&write),
                confirm_until.is_some() || self.options.trial.is_some(),
            )
        });
        if let Some(parts) = parts.map_err(|finding| make::barred(vec![*finding]))? {
            self.parts = parts;
            return Ok(Decision::Answer(Ok(ApplyOutcome { notes: plan.notes, ..ApplyOutcome::default() })));
        }
        let mut warnings = self.options.trial.map(|_| plan.rollback_warnings(TrialLosses::Nothing)).unwrap_or_default();
        warnings.extend(trial::interruptions(&self.server.replica, &plan, self.options.trial.map(|it| it.source)));
        let losses = plan.losses(&state);
        plan.move_changes_into(&mut write);
        let (keys, notes) =
            (plan.changes.into_iter().map(|change| change.key).collect(), [plan.notes, warnings].concat());
        Ok(Decision::Losing(write, losses, ApplyOutcome { revision: None, keys, notes, confirm_until }))
    }
}

/// The [envelope](Plan::envelope) of a plan with its record in the history, and until when it has to be confirmed. `state` is
/// what the plan was made on.
///
/// # Errors
/// 400 for a reason that is no short line; 423 while another apply waits to be confirmed;
/// 409 when a member could not take its part of a removal down.
pub(super) async fn plan_envelope(
    server: &ServerCore,
    plan: &Plan,
    state: &ClusterState,
    options: ApplyOptions<'_>,
) -> Result<(Write, Option<Timestamp>), ApiError> {
    let reason = history::checked_reason(options.reason).map_err(ApiError::bad_request)?;
    let occasion = Occasion { why: options.why, reason };
    confirm::check_free(&server.replica)?;
    let is_final = |change: &&PlannedChange| change.earlier_key().is_some();
    if let Some(change) = plan.changes.iter().filter(|_| options.confirm.is_some()).find(is_final) {
        let text = format!("--confirm cannot roll back the rename or move of {}: apply that without it", change.key);
        return Err(ApiError::bad_request(text));
    }
    default_retention::give_up_in_plan(server, options.by, plan, state).await?;
    removal_check::check_plan(server, plan, state).await?;
    moves::require_space(server, plan, state).await?;
    let stamp = stamp(&server.replica, options.by);
    // Retries would push the real applies out of the history.
    if options.confirm.is_none() && plan.leaves_nothing_to_revert(state) {
        return Ok((plan.envelope(stamp, Vec::new()), None));
    }
    let records = server.replica.store().list(history::ApplyRecord::KIND).map_err(store_failed)?;
    let history = blocking::bulk(|| plan.remembered(&stamp, occasion, state, &records));
    let mut write = plan.envelope(stamp, history);
    let confirm_until = confirm::add(plan, &mut write, options.confirm, &records)?;
    manual_apply::add(&server.replica, plan, state, &mut write)?;
    Ok((write, confirm_until))
}
