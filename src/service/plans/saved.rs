//! Saved plans: each can be applied once, exactly as it was made.

use std::collections::BTreeSet;

use hyper::body::Bytes;
use serde_json::{Value, json};

use super::apply::{ApplyOptions, plan_envelope};
use super::confirm;
use crate::access::secrets::is_same;
use crate::access::signature;
use crate::commit::{Changes, Submitted, host_check, submit};
use crate::error::store_failed;
use crate::events::rfc3339;
use crate::objects::records;
use crate::replica::Replica;
use crate::server::ServerCore;
use crate::telemetry::traces::TracedApply;
use crate::wire::parse;
use seedbed_api::{ApiError, ApplyReply, paths};
use seedbed_kinds::records::saved_plan::{PLANS_MAX, SavedPlan, SavedWork, Used};
use seedbed_model::{
    Change, Code, Config, Expect, FailedPrecondition, Finding, Key, MemberName, Object, ReadSet, Revision, Timestamp,
    Version, decode,
};
use seedbed_plan::Plan;

/// The preconditions for saving a plan with this name, and the removal of expired plans.
pub fn make_room(replica: &Replica, name: &str, now: Timestamp) -> Result<Changes, ApiError> {
    let records = records(replica)?;
    let mut good = 0;
    let mut changes = Vec::new();
    for record in &records {
        let saved: SavedPlan = records::typed(record)?;
        // A used plan is kept until it expires, for a better error when it is used again.
        if saved.expires_at <= now {
            changes.push(Change::Forget { key: record.key.clone() });
        } else if record.key.name == name {
            let text = format!("there is a saved plan {name} already: choose another name, or delete that plan");
            return Err(ApiError::conflict(text));
        } else {
            good += 1;
        }
    }
    if good >= PLANS_MAX {
        let text = format!("{PLANS_MAX} plans are saved already; delete some: DELETE {}/NAME", paths::PLANS);
        return Err(ApiError::conflict(text));
    }
    let expect = records.iter().find(|record| record.key.name == name).map(records::unchanged);
    Ok((vec![expect.unwrap_or_else(|| records::absent(&SavedPlan::key(name)))], changes))
}

pub async fn usable(server: &ServerCore, name: &str, body: &Bytes) -> Result<(Object, SavedPlan, Plan), ApiError> {
    server.replica.store().read_index().await.map_err(store_failed)?;
    let given: Option<Value> = if body.is_empty() { None } else { Some(parse(body)?) };
    if let Some(given) = &given {
        check_signature(server, given.clone())?;
    }
    let record = find(&server.replica, name)?;
    let saved: SavedPlan = records::typed(&record)?;
    if let Some(given) = &given {
        check_file(server, &record, &saved, given)?;
    }
    let plan = check_usable(&server.replica, &record, &saved)?;
    confirm::check_free(&server.replica)?;
    Ok((record, saved, plan))
}

/// Commits a saved plan once, exactly as it was saved.
///
/// # Errors
/// 412 when the state has changed since, 409 when the plan was used or deleted just now.
pub async fn commit(
    server: &ServerCore,
    plan: &Plan,
    record: &Object,
    saved: SavedPlan,
    options: ApplyOptions<'_>,
) -> Result<ApplyReply, ApiError> {
    let begun = tokio::time::Instant::now();
    let reply = submit_once(server, plan, record, saved, options).await;
    if let Some(traces) = &server.traces {
        let keys: Vec<Key> = plan.changes.iter().map(|change| change.key.clone()).collect();
        let outcome = reply.as_ref().map(|reply| (reply.revision.unwrap_or_default(), keys.as_slice()));
        traces.record(&server.replica, &TracedApply { by: options.by, begun, planned: Some(begun), outcome });
    }
    reply
}

async fn submit_once(
    server: &ServerCore,
    plan: &Plan,
    record: &Object,
    saved: SavedPlan,
    options: ApplyOptions<'_>,
) -> Result<ApplyReply, ApiError> {
    let keys: BTreeSet<Key> =
        plan.changes.iter().flat_map(|change| [change.key.clone(), change.stored_key()]).collect();
    let extent = ReadSet { keys, ..ReadSet::default() };
    let state = server.replica.store().part(&|_| extent.clone()).map_err(store_failed)?;
    let why = format!("saved plan {}", record.key.name);
    let (mut write, confirm_until) = plan_envelope(server, plan, &state, ApplyOptions { why: &why, ..options }).await?;
    plan.copy_changes_into(&mut write);
    let used = Some(Used { at: write.at, by: options.by.to_owned() });
    let spent = SavedPlan { work: None, used, ..saved };
    write.expect.push(records::unchanged(record));
    write.changes.push(records::record(record.key.clone(), records::spec_of(&spent)?));
    host_check::check(server, &write.changes).await?;
    match submit(server, write, &plan.losses(&state)).await? {
        Submitted::Applied(revision) => Ok(ApplyReply { revision: Some(revision), notes: Vec::new(), confirm_until }),
        Submitted::Refused(faults) if faults.iter().any(|fault| fault.expected.key == record.key) => {
            Err(ApiError::conflict(format!("the saved plan {} was used or deleted just now", record.key.name)))
        }
        Submitted::Refused(faults) => {
            confirm::check_free(&server.replica)?;
            Err(stale(faults.iter().map(change_since_plan).collect()))
        }
    }
}

/// The plan with its changes, if it can be applied now.
fn check_usable(replica: &Replica, record: &Object, saved: &SavedPlan) -> Result<Plan, ApiError> {
    let name = &record.key.name;
    if let Some(Used { at, by }) = &saved.used {
        let text =
            format!("the saved plan {name} was used already, at {} by {by}: a plan is carried out once", rfc3339(*at));
        return Err(ApiError::conflict(text));
    }
    if saved.expires_at <= replica.now() {
        let text = format!("the saved plan {name} expired at {}: make a new one", rfc3339(saved.expires_at));
        return Err(ApiError::conflict(text));
    }
    let unreadable =
        || ApiError::failed(format!("the saved plan {name} cannot be read: a newer version may have made it"));
    let shown: Plan = decode::value(&saved.plan).map_err(|_| unreadable())?;
    let SavedWork { mut expect, changes } = saved.work.clone().ok_or_else(unreadable)?;
    add_missing_uids(replica, record, &mut expect)?;
    let plan = shown.with_write_parts(expect, changes);
    let known: BTreeSet<&MemberName> = plan.offline.iter().map(|silent| &silent.member).collect();
    let liveness = replica.liveness();
    let touched: BTreeSet<&MemberName> =
        plan.changes.iter().flat_map(|change| change.members.iter().map(|row| &row.member)).collect();
    let me = replica.node().name.clone();
    let lost = touched
        .into_iter()
        .filter(|member| **member != me && !known.contains(member) && !liveness.is_reachable(member));
    let lost: Vec<Finding> = lost.map(offline_since_plan).collect();
    if lost.is_empty() { Ok(plan) } else { Err(stale(lost)) }
}

/// A plan of format 0 expects generations without uids. It means the objects that are older than its record.
fn add_missing_uids(replica: &Replica, record: &Object, expect: &mut [Expect]) -> Result<(), ApiError> {
    for Expect { key, version, .. } in expect {
        let Some(version) = version.as_mut().filter(|version| version.uid.is_zero()) else { continue };
        let object = replica.store().get(key).map_err(store_failed)?;
        version.uid = object.map_or(record.uid, |object| object.uid.min(record.uid));
    }
    Ok(())
}

fn offline_since_plan(member: &MemberName) -> Finding {
    Code::StalePlan.error(format!("{member} answered when the plan was made and does not now"))
}

fn change_since_plan(fault: &FailedPrecondition) -> Finding {
    let FailedPrecondition { expected: Expect { key, version, .. }, found } = fault;
    let text = match (version, found) {
        (None, _) => format!("{key} did not exist when the plan was made and does now"),
        (Some(_), None) => format!("{key} existed when the plan was made and is gone"),
        (Some(then), Some(now)) if then == now => format!("others have begun to use {key} since the plan was made"),
        (Some(then), Some(now)) if then.uid != now.uid => {
            format!("{key} was deleted since the plan was made, and created again")
        }
        (Some(Version { generation: then, .. }), Some(Version { generation: now, .. })) => {
            format!("{key} was at generation {then} when the plan was made and is at {now}")
        }
    };
    Code::StalePlan.error(text)
}

fn stale(findings: Vec<Finding>) -> ApiError {
    ApiError::new(412, "the cluster has changed since the plan was made: nothing was changed").with_findings(findings)
}

/// The configuration of this member in the plan, so that its ports are opened before their addresses are stored.
pub fn own_address(plan: &Plan, me: &MemberName) -> Option<Config> {
    plan.write_parts().1.into_iter().find_map(|change| match change {
        Change::Put(mut put) if put.key == Key::server() => put.placements.remove(me),
        _ => None,
    })
}

/// The file of a saved plan: the plan, the identity of its record, and the cluster's signature of both.
pub fn file(server: &ServerCore, (name, uid): (&str, Revision), saved: &SavedPlan) -> Result<Value, ApiError> {
    signed_file(server, name, Some(uid), saved)
}

/// A file of format 0 has no uid.
fn signed_file(server: &ServerCore, name: &str, uid: Option<Revision>, saved: &SavedPlan) -> Result<Value, ApiError> {
    let mut file = saved.plan.clone();
    file["saved"] = json!({
        "name": name,
        "title": saved.title,
        "created_at": rfc3339(saved.created_at),
        "expires_at": rfc3339(saved.expires_at),
        "cluster": server.credentials.fingerprint()?,
    });
    if let Some(uid) = uid {
        file["saved"]["uid"] = json!(uid);
    }
    file["signature"] = json!(signature::sign(&server.credentials, &file.to_string()));
    Ok(file)
}

/// Refuses a file that differs from the current file of this record. The signature alone only proves that the cluster
/// made it once.
fn check_file(server: &ServerCore, record: &Object, saved: &SavedPlan, given: &Value) -> Result<(), ApiError> {
    let name = record.key.name.as_str();
    let own = signed_file(server, name, given["saved"].get("uid").map(|_| record.uid), saved)?;
    if is_same(own.to_string().as_bytes(), given.to_string().as_bytes()) {
        return Ok(());
    }
    match given["saved"]["name"].as_str() {
        Some(other) if other != name => {
            Err(ApiError::conflict(format!("this is the file of the saved plan {other}, not of {name}")))
        }
        _ => Err(stale(vec![Code::StalePlan.error(format!("another plan was saved as {name} since"))])),
    }
}

fn check_signature(server: &ServerCore, mut file: Value) -> Result<(), ApiError> {
    let cluster = file["saved"]["cluster"].as_str().unwrap_or_default().to_owned();
    let signature = file.as_object_mut().and_then(|file| file.remove("signature"));
    let signature = signature.as_ref().and_then(Value::as_str).unwrap_or_default();
    if signature::is_signed(&server.credentials, &file.to_string(), signature) {
        return Ok(());
    }
    Err(ApiError::conflict(if cluster == server.credentials.fingerprint()? {
        "the plan file was changed after the cluster had signed it: make a new one"
    } else {
        "the plan file was made by another cluster, or under another certificate than this one has now: make a new one"
    }))
}

pub fn records(replica: &Replica) -> Result<Vec<Object>, ApiError> {
    replica.store().list(SavedPlan::KIND).map_err(store_failed)
}

pub fn find(replica: &Replica, name: &str) -> Result<Object, ApiError> {
    let found = replica.store().get(&SavedPlan::key(name)).map_err(store_failed)?;
    found.ok_or_else(|| {
        ApiError::conflict(format!("there is no saved plan {name}: it was deleted, or it expired and was dropped"))
    })
}
