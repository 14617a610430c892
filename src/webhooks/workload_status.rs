//! The status of instances and their backups, as webhooks report it.

use crate::outbox::{WatchedStatus, wants};
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::backups::{BackupActivity, BackupStatus};
use seedbed_kinds::data::{self, DataId};
use seedbed_kinds::instance::{Instance, power};
use seedbed_kinds::replication::{Replication, ReplicationPhase, Takeover};
use seedbed_kinds::webhook::{OptInEvent, WebhookSpec};
use seedbed_model::{MemberName, Object, ReasonCode, Revision, Timestamp};
use seedbed_service::server::ServerCore;
use seedbed_service::{offline_after_ms, rfc3339, store_failed};
use seedbed_store::Role;
use serde_json::{Value, json};

/// The statuses that a webhook wants. It was created at the revision `since`.
pub fn statuses(server: &ServerCore, webhook: &WebhookSpec, since: Revision) -> Result<Vec<WatchedStatus>, ApiError> {
    let list = |kind, events: &[OptInEvent]| match events.iter().any(|it| wants(webhook, it.word())) {
        true => server.replica.store().list(kind).map_err(store_failed),
        false => Ok(Vec::new()),
    };
    let (liveness, limit_ms) = (server.replica.liveness(), offline_after_ms(&server.replica)?);
    let is_offline = |member: &MemberName| {
        !liveness.is_reachable(member) && liveness.silent_ms(member).is_some_and(|ms| ms >= limit_ms)
    };
    let records: Vec<_> =
        list(Replication::KIND, &[OptInEvent::Protection])?.iter().filter_map(Replication::of).collect();
    let voters = server.replica.store().peers().iter().filter(|peer| peer.role == Role::Voter).count();
    let backups = list(BackupStatus::KIND, &[OptInEvent::Backup])?;
    let mut all: Vec<_> =
        backups.iter().filter_map(BackupStatus::of).map(|it| backup(&it, server.replica.now())).collect();
    for instance in list(Instance::KIND, &[OptInEvent::Failover, OptInEvent::Protection, OptInEvent::Health])? {
        let record = records.iter().find(|it| it.instance == instance.key);
        all.extend(failover(&instance).filter(|_| instance.uid > since));
        all.extend([protection(&instance, record, &is_offline, voters), health(&instance)]);
    }
    Ok(all)
}

/// A status of an instance that outlasts its renames and failovers.
fn status(event: OptInEvent, instance: &Object, is_bad: Option<bool>, mut data: Value) -> WatchedStatus {
    let id = DataId::of(instance).map(|it| it.to_string()).unwrap_or_default();
    (data["object"], data["member"]) =
        (json!(instance.key.to_string()), json!(instance.assigned().next().map(|(member, _)| member)));
    WatchedStatus { subject: format!("{}#{id}", event.word()), kind: event.word(), is_bad, data }
}

/// A takeover makes a new object, so it is a subject of its own that is reported once.
fn failover(instance: &Object) -> Option<WatchedStatus> {
    // A rename passes the takeover on.
    let takeover = Takeover::of(instance)
        .filter(|_| data::predecessors(instance).last().is_some_and(|it| it.key == instance.key))?;
    let status =
        status(OptInEvent::Failover, instance, Some(true), json!({ "planned": takeover.earlier_failover.is_some() }));
    Some(WatchedStatus { subject: format!("{}#{}", status.subject, instance.uid), ..status })
}

fn protection(
    instance: &Object,
    record: Option<&Replication>,
    is_offline: &dyn Fn(&MemberName) -> bool,
    voters: usize,
) -> WatchedStatus {
    let cause = record.and_then(|it| {
        it.hindrance()
            .or_else(|| it.lack_of_voters(voters))
            .or_else(|| is_offline(&it.standby).then(|| format!("its standby {} is offline", it.standby)))
    });
    let is_complete = record
        .is_some_and(|it| if it.is_to_be_armed() { it.needs_lease() } else { it.phase != ReplicationPhase::Seeding });
    let state = if cause.is_some() { "unprotected" } else { "protected" };
    let data = json!({ "state": state, "standby": record.map(|it| &it.standby), "message": cause });
    status(OptInEvent::Protection, instance, (cause.is_some() || is_complete).then_some(cause.is_some()), data)
}

fn health(instance: &Object) -> WatchedStatus {
    let failure = instance.assigned().map(|(_, it)| &it.condition).find(|it| it.reason == ReasonCode::Unhealthy);
    let is_known = failure.is_some() || instance.is_converged() && power::is_up(instance);
    let state = if failure.is_some() { "unhealthy" } else { "healthy" };
    status(OptInEvent::Health, instance, is_known.then_some(failure.is_some()), json!({ "state": state }))
}

fn backup(status: &BackupStatus, now: Timestamp) -> WatchedStatus {
    let failing: Vec<_> = BackupActivity::ALL.into_iter().filter(|it| status.is_failing(*it)).collect();
    let state = match failing.is_empty() {
        false => "failing",
        true if status.is_overdue(now) => "overdue",
        true => "ready",
    };
    let message = status.failures.values().map(|it| &it.error).chain(&status.listing_error).next();
    let (kind, last_good) = (OptInEvent::Backup.word(), status.good().map(|it| rfc3339(it.taken_at)));
    let id = status.data.as_ref().map_or_else(|| format!("{}#{}", status.object, status.uid), ToString::to_string);
    let data = json!({
        "object": status.object.to_string(),
        "target": status.target,
        "state": state,
        "failing": failing,
        "message": message,
        "last_good": last_good,
    });
    WatchedStatus { subject: format!("{kind}#{id}"), kind, is_bad: Some(state != "ready"), data }
}
