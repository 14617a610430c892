//! Applies that must be confirmed, or are reverted after a time limit.

use std::time::Duration;

use crate::access::caller::Caller;
use crate::commit::{commit_changes, commit_once};
use crate::error::store_failed;
use crate::events::rfc3339;
use crate::objects::records;
use crate::peers::request_origin;
use crate::replica::Replica;
use crate::server::ServerCore;
use seedbed_api::{ApiError, ConfirmState, LeftApply, LeftObject, PendingApply};
use seedbed_kinds::records::confirmation::{CONFIRM_MS_MAX, CONFIRM_MS_MIN, IncompleteRollback, PendingConfirmation};
use seedbed_kinds::records::history::{ApplyRecord, RollbackCause};
use seedbed_model::{Change, Object, Revision, Timestamp, Write};
use seedbed_plan::{Confirm, Plan, expect_no_pending};

/// Validates the time limit for a confirmation.
pub fn limit(confirm_ms: Option<u64>) -> Result<Option<Duration>, ApiError> {
    match confirm_ms {
        Some(ms) if !(CONFIRM_MS_MIN..=CONFIRM_MS_MAX).contains(&ms) => {
            Err(ApiError::bad_request("the time to confirm an apply must be between 1s and 1h"))
        }
        ms => Ok(ms.map(Duration::from_millis)),
    }
}

/// Refuses an apply while another one waits to be confirmed: they could not be reverted separately.
pub fn check_free(replica: &Replica) -> Result<(), ApiError> {
    let Some((_, pending)) = pending(replica)? else { return Ok(()) };
    // 423 Locked: it works later.
    Err(ApiError::new(
        423,
        format!(
            "{} waits to be confirmed until {}: nothing else is applied before",
            pending.description(),
            seconds(replica.own_time(pending.until))
        ),
    ))
}

/// A deadline without its milliseconds.
fn seconds(at: Timestamp) -> String {
    rfc3339(Timestamp(at.0 - at.0.rem_euclid(1000)))
}

/// Adds the precondition that no other apply waits, and with a time limit also the record for the confirmation. Returns
/// the deadline.
pub fn add(
    plan: &Plan,
    write: &mut Write,
    limit: Option<Duration>,
    records: &[Object],
) -> Result<Option<Timestamp>, ApiError> {
    expect_no_pending(write);
    let Some(limit) = limit else { return Ok(None) };
    let ms = i64::try_from(limit.as_millis()).map_err(|_| ApiError::bad_request("the time to confirm is too long"))?;
    let until = Timestamp(write.at.0.saturating_add(ms));
    let from = request_origin::now().map(|origin| origin.address).unwrap_or_default();
    plan.add_confirmation(write, &Confirm { until, from }, records);
    Ok(Some(until))
}

pub async fn require_pending(replica: &Replica) -> Result<(Object, PendingConfirmation), ApiError> {
    replica.store().read_index().await.map_err(store_failed)?;
    if let Some(found) = pending(replica)? {
        return Ok(found);
    }
    Err(ApiError::not_found(match taken_back(replica)? {
        Some(revision) => {
            format!("no apply is waiting for confirmation: the last apply was rolled back, at revision {revision}")
        }
        None => "no apply is waiting for confirmation".to_owned(),
    }))
}

pub fn pending(replica: &Replica) -> Result<Option<(Object, PendingConfirmation)>, ApiError> {
    let found = replica.store().get(&PendingConfirmation::key()).map_err(store_failed)?;
    found.map(|record| records::typed(&record).map(|pending| (record, pending))).transpose()
}

pub fn state(replica: &Replica) -> Result<ConfirmState, ApiError> {
    let store = replica.store();
    let pending = pending(replica)?.map(|(_, pending)| pending_apply(replica, &pending)).transpose()?;
    let left = match store.get(&IncompleteRollback::key()).map_err(store_failed)? {
        Some(record) => {
            let left: IncompleteRollback = records::typed(&record)?;
            let rest = left.open(|key| store.get(key).ok().flatten());
            let objects: Vec<LeftObject> = rest.into_iter().map(|it| LeftObject { key: it.key, why: it.why }).collect();
            Some(LeftApply { at: rfc3339(left.at), by: left.by, objects }).filter(|left| !left.objects.is_empty())
        }
        None => None,
    };
    let taken_back = if pending.is_some() { None } else { taken_back(replica)? };
    Ok(ConfirmState { pending, left, taken_back })
}

pub fn pending_apply(replica: &Replica, pending: &PendingConfirmation) -> Result<PendingApply, ApiError> {
    let record = replica.store().get(&ApplyRecord::key(&pending.apply)).map_err(store_failed)?;
    let PendingConfirmation { at, by, from, until, back_to, summary, named, .. } = pending.clone();
    Ok(PendingApply {
        revision: record.map(|record| record.uid).unwrap_or_default(),
        at: rfc3339(at),
        by,
        from,
        until: rfc3339(until),
        back_to,
        summary,
        objects: named,
    })
}

/// The revision that reverted the last apply, if nothing was applied since.
fn taken_back(replica: &Replica) -> Result<Option<Revision>, ApiError> {
    let records = replica.store().list(ApplyRecord::KIND).map_err(store_failed)?;
    let Some(newest) = records.iter().max_by_key(|record| record.uid) else { return Ok(None) };
    let cause = RollbackCause::read(newest.spec.text("why"));
    Ok((cause == Some(RollbackCause::Unconfirmed)).then_some(newest.uid))
}

/// Confirms the pending apply, and returns it.
///
/// # Errors
/// 404 when none waits, 409 over the connection that it came over.
pub async fn confirm_pending(server: &ServerCore, caller: &Caller) -> Result<PendingApply, ApiError> {
    let (record, pending) = require_pending(&server.replica).await?;
    let from = request_origin::now().map(|origin| origin.address).unwrap_or_default();
    if !from.is_empty() && from == pending.from {
        let text =
            "the apply came over this connection, which stays open whatever it has changed; confirm over a new one";
        return Err(ApiError::conflict(text));
    }
    let pending_apply = pending_apply(&server.replica, &pending)?;
    let changes = pending.records().map(|key| Change::Forget { key });
    commit_once(server, &caller.audit(), (vec![records::unchanged(&record)], changes.to_vec())).await?;
    Ok(pending_apply)
}

/// Has the pending apply reverted now, and returns it.
///
/// # Errors
/// 404 when none waits.
pub async fn revert_pending(server: &ServerCore, caller: &Caller) -> Result<PendingApply, ApiError> {
    let (record, pending) = require_pending(&server.replica).await?;
    let pending_apply = pending_apply(&server.replica, &pending)?;
    let given_up = PendingConfirmation { given_up_by: caller.audit(), ..pending };
    let change = records::record(PendingConfirmation::key(), records::spec_of(&given_up)?);
    commit_once(server, &caller.audit(), (vec![records::unchanged(&record)], vec![change])).await?;
    Ok(pending_apply)
}

/// Dismisses the report on objects that could not be reverted.
///
/// # Errors
/// 404 when there is none.
pub async fn dismiss_report(server: &ServerCore, caller: &Caller) -> Result<(), ApiError> {
    commit_changes(server, &caller.audit(), || {
        let found = server.replica.store().get(&IncompleteRollback::key()).map_err(store_failed)?;
        let record = found.ok_or_else(|| ApiError::not_found("nothing was left of an apply that was rolled back"))?;
        Ok((vec![records::unchanged(&record)], vec![Change::Forget { key: IncompleteRollback::key() }]))
    })
    .await?;
    Ok(())
}
