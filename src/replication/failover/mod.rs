//! Failovers. They run on the standby, which has the replica.

pub mod pause;
mod promotion;
pub mod rehearsal;
pub mod switchover;

use std::sync::Arc;
use std::time::Duration;

use seedbed_api::{ApiError, internal};
use seedbed_kinds::replication::{Replication, ReplicationPhase, SwitchoverCause};
use seedbed_service::commit::{self, commit_changes};
use seedbed_service::{Channel, ServerCore};
use serde_json::json;
use tokio::time::{sleep, timeout};

use crate::fetch::client;
use crate::lease::WAIT;
use crate::overview::MemberReplicas;
use crate::records::{self, ALL_KINDS, StoredReplication};
use crate::standby::readiness;
use crate::state::ReplicationService;
use seedbed_kinds::data::KeptData;
use seedbed_model::{Object, suggest};
use seedbed_service::operations::follow::follow;
use seedbed_service::operations::handle::{OperationHandle, Outcome, with_warnings};
use seedbed_service::plans::moves::left_by_move;

pub use promotion::{promotable, without_move};
use switchover::set_of;

/// How long an operator's claim may take beyond its wait.
const CLAIM_MARGIN: Duration = Duration::from_secs(40);

/// Promotes the replica as it is.
pub async fn take_over(service: &ReplicationService, stored: &StoredReplication, by: &str) -> Result<(), ApiError> {
    let _held = service.lock_at_once(&stored.it.instance).await;
    switchover::promote(
        service,
        stored,
        &records::read_current(&service.server.replica, &ALL_KINDS).await?,
        (by, false),
    )
    .await?;
    tracing::warn!(object = %stored.it.instance, member = %stored.it.active, "it has failed over from its member to this one");
    Ok(())
}

/// How an operator lets the standby take over.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum FailoverManner {
    /// With all data, from a member that answers.
    Planned,
    /// From the replica, while the member is silent.
    AfterLoss,
    /// From the replica, although the member answers.
    Forced,
}

/// The failover that an operator has asked for. It ends when the instance runs here.
pub async fn run(
    service: &Arc<ReplicationService>,
    stored: &StoredReplication,
    (by, manner): (&str, FailoverManner),
    handle: &OperationHandle,
) -> Outcome {
    let (server, Replication { instance, uid, active, standby, .. }) = (&service.server, &stored.it);
    let is_planned = manner == FailoverManner::Planned;
    let is_fit = readiness::machine_fault(service, &stored.it).await.is_none();
    let with_way_out = |error: ApiError| {
        if !is_fit {
            return error;
        }
        let arguments = stored.it.argument_words();
        ApiError {
            message: format!(
                "{}. If {active} is broken, use the replica as it is: {}",
                error.message,
                suggest!("failover {} --force", arguments)
            ),
            ..error
        }
    };
    if manner == FailoverManner::Forced
        && let Some(fault) = readiness::examined(service, &stored.it).await.standby_fault
    {
        return Err(ApiError::conflict(format!(
            "{instance} cannot fail over: {fault}; see: {}",
            suggest!("failover list")
        )));
    }
    match manner {
        FailoverManner::Planned => switchover::run(service, (instance.clone(), *uid), (by, SwitchoverCause::Operator))
            .await
            .map_err(with_way_out)?,
        FailoverManner::AfterLoss if !stored.it.needs_lease() => take_over(service, stored, by).await?,
        FailoverManner::AfterLoss | FailoverManner::Forced => {
            claim(server, stored, manner == FailoverManner::Forced, by).await?
        }
    }
    let volumes = stored.it.parts.iter().skip(1).map(|part| part.key.unlocated().located(standby));
    for key in volumes.chain([instance.clone()]) {
        let text = |error: &ApiError| {
            format!(
                "{instance} is on {standby} now, and is not ready: {}; see: {}",
                error.message,
                suggest!("status {}", key)
            )
        };
        follow(server, &key, handle).await.map_err(|error| ApiError::new(error.status, text(&error)))?;
    }
    let kept = KeptData::key(instance, *uid);
    if is_planned {
        switchover::release(server, (instance, *uid), by).await?;
    }
    let shown = [("from", json!(active)), ("to", json!(standby)), ("kept", json!((!is_planned).then_some(kept.name)))];
    let mut result = with_warnings(left_by_move(server, std::slice::from_ref(instance), active));
    result.extend(shown.map(|(name, value)| (name.to_owned(), value)));
    Ok(result)
}

/// Claims an instance, and waits for the loop of claims. A member that sees a forced claim freezes the instance.
async fn claim(server: &ServerCore, stored: &StoredReplication, is_forced: bool, by: &str) -> Result<(), ApiError> {
    let Replication { instance, uid, active, phase, .. } = &stored.it;
    if is_forced || *phase == ReplicationPhase::Armed {
        let decide = |now: &StoredReplication| {
            let is_forced = is_forced || now.it.is_forced;
            let claimed = Replication { is_forced, ..now.it.in_phase(ReplicationPhase::Claimed) };
            Ok([now.change_to(&claimed)].into_iter().unzip())
        };
        let phases = [*phase, ReplicationPhase::Armed, ReplicationPhase::Claimed];
        records::commit_on_record(server, by, (stored, &phases), &decide).await?;
    }
    if is_forced && !stored.it.needs_lease() {
        must_freeze(server, &stored.it, by).await?;
    }
    let is_over = |now: Option<&Object>| {
        (!now.and_then(Replication::of).is_some_and(|it| it.uid == *uid && it.phase == ReplicationPhase::Claimed))
            .then_some(Ok(()))
    };
    commit::wait(&server.replica.store(), &[Replication::key(instance)], WAIT + CLAIM_MARGIN, is_over).await?;
    match switchover::stored_object(server, instance)?.uid == *uid {
        true => Err(ApiError::conflict(format!(
            "{instance} stays on {active}, which has answered in time, or failover was paused"
        ))),
        false => Ok(()),
    }
}

/// Withdraws a forced claim unless the member confirms the freeze. Without a lease, nothing else would stop the instance.
async fn must_freeze(server: &ServerCore, record: &Replication, by: &str) -> Result<(), ApiError> {
    let Replication { instance, active, .. } = record;
    let known = async || {
        client(&server.replica, &server.peers, active, Channel::Calls)
            .ok()?
            .get::<MemberReplicas>(internal::REPLICAS)
            .await
            .ok()
    };
    let frozen = async {
        while !known().await.is_some_and(|it| it.frozen.contains(instance) && it.lease_failure.is_none()) {
            sleep(Duration::from_millis(200)).await;
        }
    };
    if timeout(WAIT / 2, frozen).await.is_ok() {
        return Ok(());
    }
    let withdraw = || {
        let stored = StoredReplication::named(instance, &records::read(&server.replica, &ALL_KINDS)?)?;
        Ok(stored.it.is_forced.then(|| stored.in_phase(ReplicationPhase::Ready)).into_iter().unzip())
    };
    commit_changes(server, by, withdraw).await?;
    Err(ApiError::conflict(format!(
        "{active} has not frozen {instance}; switch that member off, then: {}",
        suggest!("failover {}", record.argument_words())
    )))
}
