//! The two ends of a change that was made by hand: it is adopted, or the declared values are put back.

use super::apply::{ApplyOptions, commit_plan};
use crate::commit::commit_changes;
use crate::error::store_failed;
use crate::objects::records;
use crate::ownership::find;
use crate::replica::Replica;
use crate::rng::SystemRng;
use crate::server::ServerCore;
use seedbed_api::{ApiError, DriftResolution};
use seedbed_model::{Change, ClusterState, Key, Object, Put, SyncPolicy, suggest};
use seedbed_plan::{self as plan, Context, Mode, Plan, read_set};

/// Applies the last declaration of an object again. Its owner stays.
///
/// # Errors
/// 409 without drift or when a member could be cut off, 412 for another generation, and the refusals of an apply.
pub async fn revert(server: &ServerCore, request: &DriftResolution, by: &str) -> Result<(), ApiError> {
    server.replica.store().read_index().await.map_err(store_failed)?;
    let safe = || -> Result<(Plan, ClusterState), ApiError> {
        let (_, plan, state) = planned(&server.replica, request)?;
        // Nobody has read this plan, so its warning is a refusal.
        let plan = plan.with_cut_offs(&state);
        if let Some(risk) = plan.changes.iter().find_map(|change| change.cuts_off.first()) {
            return Err(ApiError::conflict(format!("{risk}: apply its manifest with --confirm instead")));
        }
        Ok((plan, state))
    };
    commit_plan(server, &safe, ApplyOptions { why: "drift put back", ..ApplyOptions::by(by) }).await.map(drop)
}

/// Makes the stored values of an object its declared ones, until a manifest declares it again.
///
/// # Errors
/// 409 without drift or for an object of a source, 412 for another generation.
pub async fn adopt(server: &ServerCore, request: &DriftResolution, by: &str) -> Result<(), ApiError> {
    commit_changes(server, by, || {
        let (mut object, plan, _) = planned(&server.replica, request)?;
        let key = &request.key;
        if let Some(owner) = &object.management.source {
            return Err(ApiError::conflict(format!(
                "the source {owner} would put {key} back: make the change there, and until then: {}",
                suggest!("hold {}", key)
            )));
        }
        for change in plan.changes.iter().filter(|change| change.key == *key) {
            object.applied = Some(plan::adopted(&object, change));
        }
        let put = Put { applied: object.applied.clone(), ..plan::with_management(&object, object.management.clone()) };
        Ok((vec![records::unchanged(&object)], vec![Change::Put(put)]))
    })
    .await
    .map(drop)
}

/// The object, the plan that puts it back, and the state of that plan.
fn planned(replica: &Replica, request: &DriftResolution) -> Result<(Object, Plan, ClusterState), ApiError> {
    let (key, node) = (&request.key, replica.node());
    let object = find(replica, key)?;
    let desired = plan::last_desired_of(&object);
    let state = node.store.part(&|known| {
        let mut extent = read_set::of_plan(&desired, Mode::Declarative, &SyncPolicy::default(), known);
        extent.keys.insert(key.clone());
        extent.kinds.insert(Key::MEMBER.into());
        extent
    });
    let state = state.map_err(store_failed)?;
    let has_moved = state.get(key).map(Object::version) != Some(object.version());
    if has_moved || request.generation.is_some_and(|seen| seen != object.generation) {
        return Err(ApiError::new(412, format!("{key} has been changed since: review its drift again")));
    }
    let liveness = replica.liveness();
    let context = Context { here: &node.name, liveness: &liveness, mode: Mode::Declarative, sync_policy: None };
    let plan = plan::plan(&desired, &state, &context, &mut SystemRng).map_err(|findings| {
        ApiError::bad_request(format!("the last declaration of {key} cannot be planned")).with_findings(findings)
    })?;
    if plan.is_empty() {
        return Err(ApiError::conflict(format!("what is stored of {key} does not differ from any declaration")));
    }
    Ok((object, plan, state))
}
