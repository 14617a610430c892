//! Failovers. They run on the standby, which has the replica.

pub mod pause;
mod promotion;
pub mod rehearsal;

use std::time::Duration;

use serde_json::{Map, json};

use crate::kept;
use crate::lease::WAIT;
use crate::records::{self, ALL_KINDS, StoredReplication};
use crate::standby::files::{self, SnapshotSet};
use crate::standby::rounds;
use crate::state::ReplicationService;
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::data::KeptData;
use seedbed_kinds::hold::{self, Hold};
use seedbed_kinds::instance::{PowerState, StopRequest, power, with_power};
use seedbed_kinds::replication::{Replication, ReplicationPhase};
use seedbed_model::{Change, Expect, Key, Object, Timestamp, millis};
use seedbed_service::commit::{self, commit_changes, commit_once};
use seedbed_service::objects::records::revised;
use seedbed_service::operations::follow::follow;
use seedbed_service::operations::handle::{OperationHandle, Outcome};
use seedbed_service::{ServerCore, store_failed};

pub use promotion::promotable;

/// How long sources leave an instance alone that is stopped for a switchover.
const HOLD_MS: i64 = 10 * 60_000;
/// How long an operator's claim may take beyond its wait.
const CLAIM_MARGIN: Duration = Duration::from_secs(40);

/// The set of a record, and when it was taken.
fn set_of(service: &ReplicationService, record: &Replication) -> Result<(SnapshotSet, Timestamp), ApiError> {
    let missing = || ApiError::conflict(format!("{} has no replica of {}", record.standby, record.instance));
    let (set, as_of) = SnapshotSet::read(&service.server.host, record).ok_or_else(missing)?;
    Ok((
        set,
        Timestamp(
            service.server.replica.now().0.saturating_sub_unsigned(millis(files::age(&service.server.host, as_of))),
        ),
    ))
}

/// Promotes the replica as it is, if the record has not changed.
pub async fn take_over(service: &ReplicationService, stored: &StoredReplication, by: &str) -> Result<(), ApiError> {
    let _held = service.lock_at_once(&stored.it.instance).await;
    let ((set, at), state) = (set_of(service, &stored.it)?, records::read(&service.server.replica, &ALL_KINDS)?);
    commit_once(&service.server, by, promotion::entry(stored, (&set, at), None, &state)?).await?;
    tracing::warn!(object = %stored.it.instance, member = %stored.it.active, "it has failed over from its member to this one");
    Ok(())
}

/// The failover that an operator has asked for. It ends when the instance runs here.
pub async fn run(
    service: &ReplicationService,
    stored: &StoredReplication,
    (by, is_planned): (&str, bool),
    handle: &OperationHandle,
) -> Outcome {
    let (server, Replication { instance, uid, active, standby, .. }) = (&service.server, &stored.it);
    match stored.it.phase {
        _ if is_planned => switch_over(service, &stored.it, by, handle).await?,
        ReplicationPhase::Armed | ReplicationPhase::Claimed => claim(server, stored, by).await?,
        ReplicationPhase::Seeding | ReplicationPhase::Ready => take_over(service, stored, by).await?,
    }
    let volumes = stored.it.parts.iter().skip(1).map(|part| part.key.unlocated().located(standby));
    for key in volumes.chain([instance.clone()]) {
        let text = |error: &ApiError| {
            format!("{instance} is on {standby} now, and is not ready: {}; see: seedbed status {key}", error.message)
        };
        follow(server, &key, handle).await.map_err(|error| ApiError::new(error.status, text(&error)))?;
    }
    let kept = KeptData::key(instance, *uid);
    if is_planned {
        kept::delete(server, &kept.name, by).await?;
    }
    let shown = [("from", json!(active)), ("to", json!(standby)), ("kept", json!((!is_planned).then_some(kept.name)))];
    Ok(Map::from_iter(shown.map(|(name, value)| (name.to_owned(), value))))
}

/// Claims an instance that runs under a lease, and waits for the loop of claims.
async fn claim(server: &ServerCore, stored: &StoredReplication, by: &str) -> Result<(), ApiError> {
    let Replication { instance, uid, active, phase, .. } = &stored.it;
    if *phase == ReplicationPhase::Armed {
        commit_once(server, by, [stored.in_phase(ReplicationPhase::Claimed)].into_iter().unzip()).await?;
    }
    let is_over = |now: Option<&Object>| {
        (!now.and_then(Replication::of).is_some_and(|it| it.uid == *uid && it.phase == ReplicationPhase::Claimed))
            .then_some(Ok(()))
    };
    commit::wait(&server.replica.store(), &[Replication::key(instance)], WAIT + CLAIM_MARGIN, is_over).await?;
    match stored_object(server, instance)?.uid == *uid {
        true => Err(ApiError::conflict(format!(
            "{instance} stays on {active}, which has answered in time, or failover was paused"
        ))),
        false => Ok(()),
    }
}

/// Stops the instance on a member that answers, and promotes a replica that has all its data. After a failure it runs where it was.
async fn switch_over(
    service: &ReplicationService,
    record: &Replication,
    by: &str,
    handle: &OperationHandle,
) -> Result<(), ApiError> {
    let (server, key) = (&service.server, &record.instance);
    let _held = service.lock(key).await;
    rounds::round(service, record).await?;
    let (instance, hold) = (stored_object(server, key)?, Hold::key(&hold::name_of(key)));
    let before = Some(power::wanted(&instance)).filter(|power| *power != PowerState::Stopped);
    let is_held =
        hold::held(&server.replica.store().get(&hold).map_err(store_failed)?, server.replica.now()).contains_key(key);
    let own_hold = (before.is_some() && !is_held).then_some(hold);
    if before.is_some() {
        // As part of a restart, so that an ephemeral instance is not deleted.
        let stop = StopRequest { restart: true, ..StopRequest::default() };
        let until = Timestamp(server.replica.now().0 + HOLD_MS);
        let spec = json!({"key": key.to_string(), "description": "switchover", "until": until, "config": {}});
        let changes = own_hold.iter().map(|hold| records::put(hold.clone(), &spec)).chain([with_state(
            &instance,
            PowerState::Stopped,
            Some(stop),
        )]);
        commit_once(server, by, (vec![Expect::unchanged(&instance)], changes.collect())).await?;
    }
    let end_hold = || own_hold.iter().map(|key| Change::Forget { key: key.clone() });
    let promote = async {
        follow(server, key, handle).await?;
        let state = records::read_current(&server.replica, &ALL_KINDS).await?;
        if !state
            .get(key)
            .is_some_and(|now| now.is_converged() && power::wanted(now) == PowerState::Stopped && !power::is_up(now))
        {
            return Err(ApiError::conflict("it was changed or started meanwhile"));
        }
        // The entry expects the instance as it is in this state, so it has not run since.
        rounds::round(service, record).await?;
        let stored = StoredReplication::named(key, &records::read_current(&server.replica, &ALL_KINDS).await?)?;
        let (set, at) = set_of(service, record)?;
        let (expect, changes) = promotion::entry(&stored, (&set, at), before, &state)?;
        commit_once(server, by, (expect, changes.into_iter().chain(end_hold()).collect())).await
    };
    let Err(error) = promote.await else { return Ok(()) };
    let restart = || {
        let now = stored_object(server, key)?;
        let start = before.filter(|_| now.uid == record.uid).map(|power| with_state(&now, power, None));
        Ok((vec![Expect::unchanged(&now)], start.into_iter().chain(end_hold()).collect()))
    };
    let left = match commit_changes(server, by, restart).await {
        Ok(_) => format!("it stays on {}", record.active),
        Err(_) => format!("see: seedbed status {key}"),
    };
    Err(ApiError { message: format!("the switchover of {key} has failed: {}; {left}", error.message), ..error })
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

fn stored_object(server: &ServerCore, key: &Key) -> Result<Object, ApiError> {
    seedbed_service::machine::stored(&server.replica.store(), key, &format!("{key} was deleted"))
}
