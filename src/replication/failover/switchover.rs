//! Switchovers: copy, stop, last increment, switch. They run on the standby, for an operator, an evacuation or a halt.
//!
//! The entry that stops the instance also stores its earlier state in the record. So after a crash, the standby or the leader
//! starts it again where it is. While the record has that state, clients cannot write to the instance's files.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::promotion;
use crate::collector::end_container;
use crate::kept;
use crate::records::{self, ALL_KINDS, StoredReplication};
use crate::standby::files::{self, SnapshotSet};
use crate::standby::readiness;
use crate::standby::rounds::{self, RoundPurpose};
use crate::state::ReplicationService;
use seedbed_api::ApiError;
use seedbed_host::task;
use seedbed_kinds::Resource as _;
use seedbed_kinds::data::KeptData;
use seedbed_kinds::hold::{self, Hold};
use seedbed_kinds::instance::{EvacuationPolicy, InstanceSpec, PowerState, StopRequest, power, with_power};
use seedbed_kinds::replication::{Replication, ReplicationPhase as Phase, SwitchoverCause, Takeover};
use seedbed_model::{Change, ClusterState, Expect, Key, Object, Revision, Timestamp, millis, suggest};
use seedbed_service::commit::{self, Changes, commit_changes};
use seedbed_service::machine::failed;
use seedbed_service::objects::records::revised;
use seedbed_service::{ServerCore, offline_after_ms, store_failed};
use serde_json::json;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;

/// How long sources leave an instance alone that is stopped for a switchover.
const HOLD_MS: i64 = 10 * 60_000;
const HOLD_DESCRIPTION: &str = "switchover";
/// The longest wait for the instance to stop, or to start.
const STEP_MAX: Duration = Duration::from_secs(3700);
/// The longest wait for the instances that it starts after, which may just have been switched over themselves.
const PREREQUISITES_MAX: Duration = Duration::from_secs(60);
/// How often the last increment is fetched. A scheduled snapshot or an expiry may change an object meanwhile.
const ATTEMPTS_MAX: usize = 3;

/// Switches an instance over, or waits for the switchover that is running. That goes on when the caller has left.
pub async fn run(
    service: &Arc<ReplicationService>,
    tenure: (Key, Revision),
    (by, cause): (&str, SwitchoverCause),
) -> Result<(), ApiError> {
    let begin = || {
        let (sender, receiver) = watch::channel(None);
        let (service, tenure, by) = (Arc::clone(service), tenure.clone(), by.to_owned());
        task::spawn(async move {
            let (server, (key, uid)) = (&service.server, &tenure);
            let outcome = Box::pin(switch_or_resume(&service, (key, *uid), (&by, cause))).await;
            let promoted = outcome.clone().unwrap_or_default();
            service.switchovers.lock().remove(&tenure);
            sender.send_replace(Some(outcome.map(drop)));
            let has_files =
                |key| server.replica.store().get(key).is_ok_and(|it| it.is_some_and(|it| it.may_hold_data()));
            if !promoted.is_empty()
                && commit::settle_attempt(&server.replica.store(), &promoted, STEP_MAX).await.is_ok()
                && promoted.iter().all(has_files)
            {
                let _the_status_shows_what_is_left = release(server, (key, *uid), &by).await;
            }
        });
        receiver
    };
    let mut result = service.switchovers.lock().entry(tenure.clone()).or_insert_with(begin).clone();
    let outcome = result.wait_for(Option::is_some).await.ok().and_then(|it| it.clone());
    outcome.unwrap_or_else(|| Err(ApiError::unavailable("the standby is stopping")))
}

/// Lets the earlier member delete its files, once the instance runs here with all of them.
pub async fn release(server: &ServerCore, (key, uid): (&Key, Revision), by: &str) -> Result<(), ApiError> {
    kept::delete(server, &KeptData::key(key, uid).name, by)
        .await
        .or_else(|error| if error.status == 404 { Ok(()) } else { Err(error) })
}

/// Returns the promoted objects; none if an earlier switchover has ended this tenure.
async fn switch_or_resume(
    service: &ReplicationService,
    (key, uid): (&Key, Revision),
    (by, cause): (&str, SwitchoverCause),
) -> Result<Vec<Key>, ApiError> {
    let server = &service.server;
    let state = records::read_current(&server.replica, &ALL_KINDS).await?;
    if let Some(later) = state.get(key).filter(|it| it.uid != uid) {
        let was_planned = Takeover::last_failover(later).is_some_and(|at| at <= uid);
        return if was_planned {
            Ok(Vec::new())
        } else {
            Err(ApiError::conflict(format!("{key} has failed over, or was replaced")))
        };
    }
    let mut record = StoredReplication::named(key, &state)?.it;
    let switched = async {
        promotion::promotable(&record, &state)?;
        switch(service, &mut record, (by, cause)).await
    };
    let outcome = tokio::select! {
        outcome = switched => outcome,
        () = service.until_urgent(key) => Err(ApiError::conflict("a failover has cancelled it")),
    };
    let volumes = record.parts.iter().skip(1).map(|part| part.key.unlocated().located(&record.standby));
    let Err(error) = outcome else { return Ok(volumes.chain([key.clone()]).collect()) };
    let left = match abandon(server, &record, by).await {
        Ok(()) => format!("it stays on {}", record.active),
        Err(_) => format!("see: {}", suggest!("status {}", key)),
    };
    Err(ApiError { message: format!("the switchover of {key} has failed: {}; {left}", error.message), ..error })
}

/// Refuses a takeover that this member could not complete.
async fn must_be_able(service: &ReplicationService, record: &Replication) -> Result<(), ApiError> {
    let me = service.me();
    match readiness::machine_fault(service, record).await {
        _ if record.standby != me => Err(ApiError::conflict(format!("{me} is not its standby"))),
        _ if service.is_halting.load(Ordering::Relaxed) => Err(ApiError::conflict(format!("{me} is halting"))),
        fault => fault.map_or(Ok(()), |fault| Err(ApiError::conflict(fault))),
    }
}

/// `record` gets the earlier power state, with which the caller abandons a switchover that has failed.
async fn switch(
    service: &ReplicationService,
    record: &mut Replication,
    (by, cause): (&str, SwitchoverCause),
) -> Result<(), ApiError> {
    let (server, key) = (&service.server, &record.instance.clone());
    if cause == SwitchoverCause::Evacuation {
        until_startable(server, key).await?;
    }
    let _held = service.lock(key).await;
    must_be_able(service, record).await?;
    rounds::round(service, record, RoundPurpose::Switchover).await?;
    commit_changes(server, by, || stop(server, record, false)).await?;
    match until_settled(server, record).await {
        Err(_) if cause != SwitchoverCause::Operator && server.replica.liveness().is_reachable(&record.active) => {
            commit_changes(server, by, || stop(server, record, true)).await?;
            until_settled(server, record).await?;
        }
        stopped => stopped?,
    }
    let mut attempts = 1..ATTEMPTS_MAX;
    loop {
        match finish(service, record, by).await {
            Err(conflict) if conflict.status == 409 && attempts.next().is_some() => {
                until_settled(server, record).await?
            }
            outcome => return outcome,
        }
    }
}

/// Fetches the last increment of the stopped instance, and promotes the replica.
async fn finish(service: &ReplicationService, record: &Replication, by: &str) -> Result<(), ApiError> {
    let (server, key, me) = (&service.server, &record.instance, service.me());
    let state = records::read_current(&server.replica, &ALL_KINDS).await?;
    if !state
        .get(key)
        .is_some_and(|now| now.is_converged() && power::wanted(now) == PowerState::Stopped && !power::is_up(now))
    {
        return Err(ApiError::conflict("it was changed or started meanwhile"));
    }
    // The entry expects the instance as it is in this state, so it has not run since.
    rounds::round(service, record, RoundPurpose::Switchover).await?;
    must_be_able(service, record).await?;
    let stored = StoredReplication::named(key, &records::read_current(&server.replica, &ALL_KINDS).await?)?;
    if (stored.it.uid, &stored.it.standby) != (record.uid, &me) {
        return Err(ApiError::conflict("its standby was changed meanwhile"));
    }
    promote(service, &stored, &state, (by, true)).await
}

/// Waits until the `after` of a running instance would let it start again.
async fn until_startable(server: &ServerCore, key: &Key) -> Result<(), ApiError> {
    let (instance, begun) = (stored_object(server, key)?, std::time::Instant::now());
    let after = instance
        .spec
        .read::<InstanceSpec>()
        .ok()
        .filter(|_| power::is_up(&instance))
        .map(|it| it.after)
        .unwrap_or_default();
    while let Some(cause) = server.cluster.prerequisites.unmet(key, &after).await.map_err(failed)? {
        if begun.elapsed() >= PREREQUISITES_MAX {
            return Err(ApiError::conflict(cause));
        }
        sleep(Duration::from_secs(1)).await;
    }
    Ok(())
}

/// Waits until the member has reported on the stop, or is offline.
async fn until_settled(
    server: &ServerCore,
    Replication { instance, active, .. }: &Replication,
) -> Result<(), ApiError> {
    let (store, limit_ms) = (server.replica.store(), offline_after_ms(&server.replica)?);
    let offline = async {
        while server.replica.liveness().silent_ms(active).is_none_or(|ms| ms < limit_ms) {
            sleep(Duration::from_secs(1)).await;
        }
    };
    tokio::select! {
        settled = commit::settle_attempt(&store, std::slice::from_ref(instance), STEP_MAX) => settled,
        () = offline => Err(ApiError::unavailable(format!("{active} has gone offline"))),
    }
}

/// The changes that stop and hold an instance. A stopped one is only noted in its record.
fn stop(server: &ServerCore, record: &mut Replication, force: bool) -> Result<Changes, ApiError> {
    let key = &record.instance;
    let state = records::read(&server.replica, &ALL_KINDS)?;
    let (stored, instance) = (StoredReplication::named(key, &state)?, stored_object(server, key)?);
    let earlier = match power::wanted(&instance) {
        PowerState::Stopped => record.resumes_as.unwrap_or(PowerState::Stopped),
        up => up,
    };
    record.resumes_as = Some(earlier);
    let (expect, note) = stored.change_to(&Replication { resumes_as: Some(earlier), ..stored.it.clone() });
    if earlier == PowerState::Stopped {
        return Ok((vec![expect], vec![note]));
    }
    let (hold, now) = (Hold::key(&hold::name_of(key)), server.replica.now());
    let is_held = hold::held(&server.replica.store().get(&hold).map_err(store_failed)?, now).contains_key(key);
    let spec = json!({"key": key.to_string(), "description": HOLD_DESCRIPTION, "until": Timestamp(now.0 + HOLD_MS), "config": {}});
    let timeout_s = EvacuationPolicy::of(&instance, &state, "auto").ok().map(|it| if force { 0 } else { it.timeout_s });
    // As part of a restart, so that an ephemeral instance is not deleted.
    let stop = with_state(
        &instance,
        PowerState::Stopped,
        Some(StopRequest { restart: true, force: force || timeout_s == Some(0), timeout_s }),
    );
    let changes = (!is_held).then(|| records::put(hold, &spec)).into_iter().chain([stop, note]);
    Ok((vec![Expect::unchanged(&instance), expect], changes.collect()))
}

/// Commits the entry that promotes the replica. The caller has the lock of the replica.
pub async fn promote(
    service: &ReplicationService,
    stored: &StoredReplication,
    state: &ClusterState,
    (by, is_planned): (&str, bool),
) -> Result<(), ApiError> {
    let (server, (set, at)) = (&service.server, set_of(service, &stored.it)?);
    let (expect, mut changes) = promotion::entry(&stored.it, (&set, at), is_planned, state)?;
    changes.extend(end_of_hold(server, &stored.it.instance)?);
    let mut held = Vec::new();
    for part in &stored.it.parts {
        held.push(service.moves.lock_promotion(&part.volume.id).await);
    }
    if rounds::has_moved_here(service, &stored.it).await? {
        return Err(promotion::refused(&stored.it, "a move has brought its files there already"));
    }
    // A move to this member has configured the container already.
    end_container(&server.host, &stored.it.instance, stored.it.uid).await.map_err(failed)?;
    let phases: &[Phase] = match stored.it.needs_lease() {
        // The entry expects the stopped instance, so its lease does not matter.
        _ if is_planned => &[Phase::Seeding, Phase::Ready, Phase::Armed, Phase::Claimed],
        // The wait was for this very claim.
        true => &[],
        false => &[Phase::Ready],
    };
    let decide = |now: &StoredReplication| {
        // Clients may have written to its files since.
        if is_planned && now.it.resumes_as.is_none() {
            return Err(ApiError::conflict("the leader has cancelled it, because the standby did not answer"));
        }
        Ok(([&expect[..], &[now.unchanged()]].concat(), changes.clone()))
    };
    records::commit_on_record(server, by, (stored, phases), &decide).await
}

/// Ends a switchover, and starts the instance again if that has stopped it.
pub async fn abandon(server: &ServerCore, known: &Replication, by: &str) -> Result<(), ApiError> {
    let (key, Some(power)) = (&known.instance, known.resumes_as) else { return Ok(()) };
    let decide = || {
        let (instance, record) =
            (stored_object(server, key)?, server.replica.store().get(&Replication::key(key)).map_err(store_failed)?);
        if instance.uid != known.uid {
            return Ok(Changes::default());
        }
        let note = record
            .as_ref()
            .and_then(StoredReplication::of)
            .map(|stored| stored.change_to(&Replication { resumes_as: None, ..stored.it.clone() }));
        let start =
            (power != PowerState::Stopped).then(|| (Expect::unchanged(&instance), with_state(&instance, power, None)));
        let (expect, mut changes): Changes = start.into_iter().chain(note).unzip();
        changes.extend(end_of_hold(server, key)?);
        Ok((expect, changes))
    };
    commit_changes(server, by, decide).await.map(drop)
}

fn end_of_hold(server: &ServerCore, key: &Key) -> Result<Option<Change>, ApiError> {
    let hold = server.replica.store().get(&Hold::key(&hold::name_of(key))).map_err(store_failed)?;
    Ok(hold.filter(|it| it.spec.text("description") == HOLD_DESCRIPTION).map(|it| Change::Forget { key: it.key }))
}

/// The set of a record, and when it was taken.
pub fn set_of(service: &ReplicationService, record: &Replication) -> Result<(SnapshotSet, Timestamp), ApiError> {
    let missing = || ApiError::conflict(format!("{} has no replica of {}", record.standby, record.instance));
    let (set, as_of) = SnapshotSet::read(&service.server.host, record).ok_or_else(missing)?;
    Ok((
        set,
        Timestamp(
            service.server.replica.now().0.saturating_sub_unsigned(millis(files::age(&service.server.host, as_of))),
        ),
    ))
}

/// The change that asks for a state anew.
fn with_state(instance: &Object, state: PowerState, stop: Option<StopRequest>) -> Change {
    let mut placements = instance.member_configs();
    placements
        .values_mut()
        .filter(|_| state != PowerState::Stopped)
        .for_each(|own| drop(own.remove(power::LAST_POWER)));
    revised(instance, with_power(&instance.spec, state, stop), placements)
}

pub fn stored_object(server: &ServerCore, key: &Key) -> Result<Object, ApiError> {
    seedbed_service::machine::stored(&server.replica.store(), key, &format!("{key} was deleted"))
}
