//! The history of applies, and plans that revert them.

use serde::Deserialize;

use super::apply::{ApplyOptions, ApplyOutcome, commit_plan};
use super::make::rng_of;
use super::shown::{self, PlanOnState};
use crate::error::store_failed;
use crate::events::rfc3339;
use crate::objects::records;
use crate::replica::Replica;
use crate::server::ServerCore;
use seedbed_api::ApiError;
use seedbed_kinds::records::history::{ApplyRecord, PriorObject, PriorObjects};
use seedbed_model::{ClusterState, Code, Key, Object, PriorAction, Revision, suggest};
use seedbed_plan::{Context, Mode, Plan, PriorState, RecordedApply, Undo, UndoTerms, applies_since, revert};
use seedbed_target::HistoryEntry;

/// The plan that reverts to a revision, and the state that it was made on. Random choices are those of the plan with
/// the digest `seen`.
pub fn planned(replica: &Replica, revision: Revision, seen: Option<&str>) -> Result<(Plan, ClusterState), ApiError> {
    let (records, node) = (records(replica)?, replica.node());
    let applies = actions(replica, &records)?;
    let recorded = later_applies(replica, &records, revision)?.into_iter();
    let undo = Undo::of(recorded.map(|before| RecordedApply { before, after: Vec::new() }).collect());
    let state = node.store.part(&|known| undo.read_set(known)).map_err(store_failed)?;
    let first_apply = records.iter().map(|record| record.uid).filter(|uid| *uid > revision).min();
    let terms = UndoTerms { recreates_empty: true, first_apply, ..UndoTerms::default() };
    let (mut past, left) = undo.target(&terms, &state);
    let later = records.iter().filter(|record| record.uid > revision).count();
    let kept = past.keep_recreated(&applies[..applies.len().saturating_sub(later)], &state);
    let liveness = replica.liveness();
    let context = Context { here: &node.name, liveness: &liveness, mode: Mode::Declarative, sync_policy: None };
    let rng = &mut rng_of(seen);
    let plan = revert(&past, &state, &context, rng).map_err(|mut findings| {
        let help = match later {
            0 | 1 => "apply the earlier manifests instead, with the present names under `renamed_from`".to_owned(),
            _ => format!("roll back one apply at a time, the newest first; to list them: {}", suggest!("history")),
        };
        for rename in findings.iter_mut().filter(|it| it.is_error() && it.code == Code::ImpossibleRename) {
            rename.help = vec![help.clone()];
        }
        ApiError::bad_request(format!("cannot roll back to revision {revision}: nothing was changed"))
            .with_findings(findings)
    })?;
    let mut plan = plan.with_changes_by_hand((&past, &applies), &state, &context, rng);
    plan.notes.extend(kept);
    plan.warn_of(&left);
    Ok((plan.suspending_sources(&state, replica.now()), state))
}

/// Reverts to a revision.
pub(super) async fn apply(
    server: &ServerCore,
    revision: Revision,
    options: ApplyOptions<'_>,
    shown: Option<PlanOnState>,
) -> Result<ApplyOutcome, ApiError> {
    let (why, plan) = (format!("back to revision {revision}"), || planned(&server.replica, revision, options.expect));
    commit_plan(server, &shown::first(shown, &plan), ApplyOptions { why: &why, ..options }).await
}

pub fn records(replica: &Replica) -> Result<Vec<Object>, ApiError> {
    replica.store().list(ApplyRecord::KIND).map_err(store_failed)
}

/// The objects as they were before the applies after a revision.
pub fn past(replica: &Replica, records: &[Object], revision: Revision) -> Result<PriorState, ApiError> {
    later_applies(replica, records, revision).map(PriorState::before)
}

fn later_applies(replica: &Replica, records: &[Object], revision: Revision) -> Result<Vec<PriorObjects>, ApiError> {
    let later = applies_since(records, revision).ok_or_else(|| not_remembered(revision))?;
    later.into_iter().map(|record| before(replica, record)).collect()
}

/// What each apply did to which objects, in order, as far as that is kept. The objects themselves are left out.
fn actions(replica: &Replica, records: &[Object]) -> Result<Vec<PriorObjects>, ApiError> {
    let mut records: Vec<&Object> = records.iter().collect();
    records.sort_by_key(|record| record.uid);
    let mut applies = Vec::new();
    for record in records {
        let found = records::read_large(&replica.store(), &PriorObjects::key(&record.key.name))?;
        let Some(RecordedActions { objects }) = found else { continue };
        let bare = |RecordedAction { key, action }| PriorObject { key, action, object: None };
        applies.push(PriorObjects { objects: objects.into_iter().map(bare).collect() });
    }
    Ok(applies)
}

/// The part of [`PriorObjects`] that [`actions`] parses.
#[derive(Deserialize)]
struct RecordedActions {
    #[serde(default)]
    objects: Vec<RecordedAction>,
}

#[derive(Deserialize)]
struct RecordedAction {
    key: Key,
    action: PriorAction,
}

pub fn before(replica: &Replica, record: &Object) -> Result<PriorObjects, ApiError> {
    let found = records::read_large(&replica.store(), &PriorObjects::key(&record.key.name))?;
    // Only the newest ones are kept.
    found.ok_or_else(|| not_remembered(record.uid))
}

pub fn not_remembered(revision: Revision) -> ApiError {
    ApiError::not_found(format!("revision {revision} is not in the history: {}", suggest!("history")))
}

pub fn to_api(record: &Object, applied: &ApplyRecord) -> HistoryEntry {
    HistoryEntry {
        revision: record.uid,
        at: rfc3339(applied.at),
        by: applied.by.clone(),
        why: applied.why.clone(),
        reason: applied.reason.clone(),
        summary: applied.summary(),
        counts: applied.counts.clone(),
        objects: applied.named.clone(),
        ..HistoryEntry::default()
    }
}
