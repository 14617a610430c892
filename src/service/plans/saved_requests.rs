//! What clients ask of saved plans: to save, delete or apply one.

use std::time::Duration;

use hyper::body::Bytes;
use serde_json::{Value, json};

use super::apply::ApplyOptions;
use super::requests;
use super::saved::{self, file, find, make_room, own_address, usable};
use crate::access::caller::Caller;
use crate::cluster::listen::MovedPorts;
use crate::commit::commit_changes;
use crate::objects::records;
use crate::server::ServerCore;
use seedbed_api::{ApiError, ApplyReply, PlanRequest, SavePlanRequest};
use seedbed_kinds::records::saved_plan::{EXPIRES_MS, SavedPlan, SavedWork};
use seedbed_model::{Change, Timestamp};

/// Makes and saves a plan, and returns the plan file.
///
/// # Errors
/// Those of planning and of [`make_room`].
pub async fn save(server: &ServerCore, caller: &Caller, request: SavePlanRequest) -> Result<Value, ApiError> {
    let SavePlanRequest { request, name, title, expires_ms } = request;
    // A plan with errors cannot be saved.
    let plan = requests::planned(server, PlanRequest { whole: false, ..request }, false).await?;
    if plan.is_empty() {
        // An empty plan is not saved.
        return Ok(json!(plan));
    }
    let name = name.unwrap_or_else(|| uuid::Uuid::new_v4().simple().to_string().chars().take(12).collect());
    let now = server.replica.now();
    let lasts = i64::try_from(expires_ms.unwrap_or(EXPIRES_MS)).unwrap_or(i64::MAX);
    let (expect, changes) = plan.write_parts();
    let saved = SavedPlan {
        title,
        by: caller.audit(),
        created_at: now,
        expires_at: Timestamp(now.0.saturating_add(lasts)),
        plan: json!(plan),
        work: Some(SavedWork { expect, changes }),
        used: None,
    };
    // The uid of a new record is the revision of its entry.
    let uid = commit_changes(server, &caller.audit(), || {
        let (expect, mut changes) = make_room(&server.replica, &name, now)?;
        changes.push(records::record(SavedPlan::key(&name), records::spec_of(&saved)?));
        Ok((expect, changes))
    })
    .await?
    .unwrap_or_default();
    file(server, (&name, uid), &saved)
}

/// Deletes a saved plan.
///
/// # Errors
/// 404.
pub async fn forget(server: &ServerCore, caller: &Caller, name: &str) -> Result<(), ApiError> {
    commit_changes(server, &caller.audit(), || {
        let record = find(&server.replica, name)?;
        Ok((vec![records::unchanged(&record)], vec![Change::Forget { key: record.key }]))
    })
    .await?;
    Ok(())
}

/// Applies a saved plan. `body` is its file or empty; `limit` is the time to confirm it; `reason` is for the history.
///
/// # Errors
/// When the plan is missing, used, expired or stale, or its file was changed.
pub async fn apply(
    server: &ServerCore,
    caller: &Caller,
    name: &str,
    body: &Bytes,
    limit: Option<Duration>,
    reason: &str,
) -> Result<ApplyReply, ApiError> {
    let (record, saved, plan) = usable(server, name, body).await?;
    let by = caller.audit();
    let options = ApplyOptions { confirm: limit, reason, ..ApplyOptions::by(&by) };
    let declared = own_address(&plan, &server.replica.node().name);
    let ports = MovedPorts::open_declared(server, declared.as_ref()).await?;
    let outcome = saved::commit(server, &plan, &record, saved, options).await;
    MovedPorts::finish(ports, outcome).await
}
