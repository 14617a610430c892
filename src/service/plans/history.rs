//! The history of applies, and plans that revert them.

use serde_json::{Value, json};

use super::apply::{ApplyOptions, ApplyOutcome, commit_plan};
use super::make::rng_of;
use crate::error::store_failed;
use crate::events::rfc3339;
use crate::objects::records;
use crate::replica::Replica;
use crate::server::ServerCore;
use seedbed_api::ApiError;
use seedbed_kinds::records::history::{ApplyRecord, PriorObjects};
use seedbed_model::{ClusterState, Object, Revision, SyncPolicy};
use seedbed_plan::{Context, Mode, Plan, PriorState, applies_since, of_revert, read_set, revert};

/// The plan that reverts to a revision, and the state that it was made on. Random choices are those of the plan with
/// the digest `seen`.
pub fn planned(replica: &Replica, revision: Revision, seen: Option<&str>) -> Result<(Plan, ClusterState), ApiError> {
    let records = records(replica)?;
    let past = past(replica, &records, revision)?;
    let node = replica.node();
    let state = node.store.part(&|known| {
        let desired = past.desired(&known.state);
        let mut extent = read_set::of_plan(&desired, Mode::Declarative, &SyncPolicy::default(), known);
        extent.extend(of_revert(known));
        extent
    });
    let state = state.map_err(store_failed)?;
    let liveness = replica.liveness();
    let context = Context { here: &node.name, liveness: &liveness, mode: Mode::Declarative, sync_policy: None };
    let rng = &mut rng_of(seen);
    let plan = revert(&past, &state, &context, rng).map_err(|findings| {
        ApiError::bad_request(format!("cannot revert to revision {revision}: nothing was changed"))
            .with_findings(findings)
    })?;
    let applies = remembered(replica, &records)?;
    Ok((plan.with_changes_by_hand((&past, &applies), &state, &context, rng), state))
}

/// Reverts to a revision.
pub async fn apply(
    server: &ServerCore,
    revision: Revision,
    options: ApplyOptions<'_>,
) -> Result<ApplyOutcome, ApiError> {
    let why = format!("back to revision {revision}");
    commit_plan(server, || planned(&server.replica, revision, options.expect), &why, options).await
}

pub fn records(replica: &Replica) -> Result<Vec<Object>, ApiError> {
    replica.store().list(ApplyRecord::KIND).map_err(store_failed)
}

/// The objects as they were before the applies after a revision.
pub fn past(replica: &Replica, records: &[Object], revision: Revision) -> Result<PriorState, ApiError> {
    let later = applies_since(records, revision).ok_or_else(|| not_remembered(revision))?;
    let applies: Vec<PriorObjects> =
        later.into_iter().map(|record| before(replica, record)).collect::<Result<_, _>>()?;
    Ok(PriorState::before(applies))
}

/// The objects as they were before each apply, in order, as far as they are kept.
fn remembered(replica: &Replica, records: &[Object]) -> Result<Vec<PriorObjects>, ApiError> {
    let mut records: Vec<&Object> = records.iter().collect();
    records.sort_by_key(|record| record.uid);
    let found = records
        .into_iter()
        .map(|record| replica.store().get(&PriorObjects::key(&record.key.name)).map_err(store_failed));
    let found: Vec<Option<Object>> = found.collect::<Result<_, _>>()?;
    found.iter().flatten().map(records::typed).collect()
}

pub fn before(replica: &Replica, record: &Object) -> Result<PriorObjects, ApiError> {
    let found = replica.store().get(&PriorObjects::key(&record.key.name)).map_err(store_failed)?;
    // Only the newest ones are kept.
    let object = found.ok_or_else(|| not_remembered(record.uid))?;
    records::typed(&object)
}

pub fn not_remembered(revision: Revision) -> ApiError {
    ApiError::not_found(format!("revision {revision} is not one of the applies that are remembered: seedbed history"))
}

pub fn to_api(record: &Object, applied: &ApplyRecord) -> Value {
    json!({
        "revision": record.uid,
        "at": rfc3339(applied.at),
        "by": applied.by,
        "why": applied.why,
        "reason": applied.reason,
        "summary": applied.summary(),
        "counts": applied.counts,
        "objects": applied.named,
    })
}
