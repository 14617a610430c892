//! The removal of a member by the leader. One log entry commits it; the steps after that are idempotent.

use std::sync::Arc;
use std::time::Duration;

use super::quorum::{demote_if_even, require_quorum_without};
use super::{member_list, shared_certificate};
use crate::state::Membership;
use seedbed_api::{ApiError, Reset, internal};
use seedbed_client::Client;
use seedbed_kinds::Resource as _;
use seedbed_kinds::data::{KeptData, KeptStage};
use seedbed_kinds::member::id_of;
use seedbed_kinds::remote_image::DeclaredImage;
use seedbed_kinds::replication::{MEMBERS, Replication, ReplicationPhase};
use seedbed_model::{Change, Key, MemberId, MemberName, Object, OrderBy as _, PlacementPolicy, ReadSet, Spec, suggest};
use seedbed_plan::AcceptedLosses;
use seedbed_service::access::caller::Caller;
use seedbed_service::commit::{commit_once_losing, default_retention};
use seedbed_service::error::store_failed;
use seedbed_service::failpoints::Failpoint;
use seedbed_service::objects::records;
use seedbed_service::peers::connections::Channel;
use seedbed_service::replica::Replica;
use seedbed_service::server::ServerCore;
use seedbed_store::{PeerStatus, Role, Store};

const HAND_OVER_LIMIT: Duration = Duration::from_secs(5);

/// A member whose last heartbeat is older than this is offline.
const SILENT_MS_MAX: u64 = 2_000;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

const RESET_LIMIT: Duration = Duration::from_secs(120);
/// A member that was lost a moment ago still counts as reachable. If it lives, it finds out about its removal by itself.
const FORCED_RESET_LIMIT: Duration = Duration::from_secs(5);

/// Whether the member takes part in its removal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Force {
    /// It must be online, and takes its objects down.
    No,
    /// It is lost, and the removal goes on without it.
    Yes,
}

/// Removes a member; on the leader only.
pub async fn remove(
    membership: &Arc<Membership>,
    caller: &Caller,
    name: &MemberName,
    force: Force,
) -> Result<(), ApiError> {
    let server = &membership.server;
    let record = server.replica.member(name)?;
    records::not_protected(&record)?;
    refuse_last(&server.replica)?;
    if *name == server.replica.node().name {
        return Err(ApiError::bad_request(format!(
            "{name} leads the cluster: stop it first, or transfer the leadership, then remove it from another member"
        )));
    }
    let is_reachable = server.replica.liveness().is_reachable(name);
    if force == Force::No {
        refuse_if_in_use(&server.replica.store(), name)?;
        if !is_reachable {
            return Err(unreachable_member(&server.replica, name));
        }
    }
    refuse_before_failover(&server.replica, name)?;
    refuse_with_kept_data(&server.replica, name)?;
    let one_at_a_time = membership.removals.lock().await;
    require_quorum_without(server, name).await?;
    if force == Force::No {
        default_retention::give_up(server, &caller.audit(), &|kept| kept.member == *name).await?;
    }
    demote_if_even(&server.replica.store(), id_of(&record)).await?;
    let address = record.spec.text("address").to_owned();
    let state = server.replica.store().part(&|_| placed()).map_err(store_failed)?;
    let held: Vec<Object> = match force {
        Force::No => state.objects.into_values().filter(|object| object.placements.contains_key(name)).collect(),
        // After a forced removal the objects stay on the machine for inspection.
        Force::Yes => Vec::new(),
    };
    let limit = if force == Force::Yes { FORCED_RESET_LIMIT } else { RESET_LIMIT };
    // The certificate of the member is unknown once it is removed.
    let client = server.peers.client(&address, Channel::Calls).map(|client| client.with_timeout(limit));
    match force {
        Force::No => forget(membership, caller, &record).await?,
        // The member still has the private key of the shared certificate.
        Force::Yes => forget_and_renew_certificate(membership, caller, &record, Vec::new()).await?,
    }
    drop(one_at_a_time);
    if is_reachable && let Err(error) = reset(client, id_of(&record), held).await {
        tracing::warn!(member = %name, error = %error.message, "the removed member has not confirmed its reset: it leaves by itself when it next reaches a member; check with `seedbed cluster list` there");
    }
    server.peers.close_address(&address);
    Ok(())
}

/// A member that is not OFFLINE yet may only be restarting, so force is not advised.
fn unreachable_member(replica: &Replica, name: &MemberName) -> ApiError {
    ApiError::unavailable(match replica.offline_members().contains(name) {
        true => {
            format!("member {name} is offline: `{}` removes it anyway", suggest!("cluster remove {} --force", name))
        }
        false => format!("member {name} does not answer: try again when it is back"),
    })
}

/// Only `seedbed kept delete` gives up the data that a member keeps, unless it is only kept by default.
fn refuse_with_kept_data(replica: &Replica, name: &MemberName) -> Result<(), ApiError> {
    let records = replica.store().list(KeptData::KIND).map_err(store_failed)?;
    let mut all = records.iter().filter_map(|record| Some((&record.key.name, KeptData::of(record)?)));
    let is_wanted = |kept: &KeptData| kept.stage != KeptStage::Deleting && !kept.is_kept_by_default();
    let Some((id, kept)) = all.find(|(_, kept)| kept.member == *name && is_wanted(kept)) else {
        return Ok(());
    };
    Err(ApiError::conflict(format!(
        "{} are only on {name}; to give them up, first: {}",
        kept.description(),
        suggest!("kept delete {}", id)
    )))
}

/// Refuses to give up a member whose instances have replicas: an empty instance would take their place, and overwrite them.
pub fn refuse_before_failover(replica: &Replica, name: &MemberName) -> Result<(), ApiError> {
    let records = replica.store().list(Replication::KIND).map_err(store_failed)?;
    let mut replicated = records.iter().filter_map(Replication::of);
    let Some(it) = replicated.find(|it| it.active == *name && it.phase != ReplicationPhase::Seeding) else {
        return Ok(());
    };
    Err(ApiError::conflict(format!(
        "{} is on {name}, and has a replica on {}; first: {} (to give the replica up, apply a manifest without \
         `{MEMBERS}`)",
        it.instance,
        it.standby,
        suggest!("failover {}", it.argument_words())
    )))
}

/// Refuses to remove the last member.
pub fn refuse_last(replica: &Replica) -> Result<(), ApiError> {
    if replica.members()?.len() == 1 {
        return Err(ApiError::bad_request("Member is the only member in the cluster"));
    }
    Ok(())
}

/// Commits a removal without contacting the member.
pub async fn forget(membership: &Arc<Membership>, caller: &Caller, record: &Object) -> Result<(), ApiError> {
    let server = &membership.server;
    let list = member_list::record(&server.replica.store())?;
    commit(server, caller, record, (&list, list.spec.clone()), Vec::new(), &AcceptedLosses::Nothing).await?;
    leave_raft_group(membership, record).await;
    Ok(())
}

/// The same for a member that is lost. The same entry gives the cluster a new certificate, and has the `further` changes.
pub async fn forget_and_renew_certificate(
    membership: &Arc<Membership>,
    caller: &Caller,
    record: &Object,
    further: Vec<Change>,
) -> Result<(), ApiError> {
    let server = &membership.server;
    let store = server.replica.store();
    let (list, pair) = (member_list::record(&store)?, shared_certificate::new_pair()?);
    server.credentials.set_next(pair.clone());
    let (spec, also) = shared_certificate::renewal(&store, &list, &pair)?;
    let losses = AcceptedLosses::Requested(vec![record.key.clone()]);
    commit(server, caller, record, (&list, spec), [also, further].concat(), &losses).await?;
    leave_raft_group(membership, record).await;
    shared_certificate::adopt(membership, pair)
}

async fn leave_raft_group(membership: &Arc<Membership>, record: &Object) {
    let server = &membership.server;
    server.crash.at(Failpoint::RemovalCommitted);
    if let Err(error) = server.replica.store().remove(id_of(record)).await {
        tracing::warn!(member = %record.key.name, %error, "it is still in the Raft group; the leader's loop removes it");
    }
    server.trust.refresh(&server.replica.store());
    membership.members_changed.notify_one();
}

/// Waits some seconds for this member to leave its cluster. Returns whether it has.
pub async fn leaves_soon(replica: &Replica) -> bool {
    holds_soon(|| replica.is_clustered().is_ok_and(|is_clustered| !is_clustered)).await
}

/// Waits some seconds for the removal of another member to arrive here. Returns whether it has.
pub async fn is_removed_soon(replica: &Replica, name: &MemberName) -> bool {
    holds_soon(|| replica.store().get(&Key::member(name)).is_ok_and(|record| record.is_none())).await
}

async fn holds_soon(condition: impl Fn() -> bool) -> bool {
    let holds = async {
        while !condition() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    tokio::time::timeout(HAND_OVER_LIMIT, holds).await.is_ok()
}

/// Whether the member of this record leads, as far as this one knows.
pub fn leads(replica: &Replica, record: &Object) -> bool {
    replica.store().leadership().borrow().leader.as_ref().is_some_and(|leader| leader.id == id_of(record))
}

/// Transfers the leadership when this member leads, because a leader cannot remove itself.
pub async fn hand_over(replica: &Replica) -> Result<(), ApiError> {
    let node = replica.node();
    if !node.store.leadership().borrow().is_me {
        return Ok(());
    }
    let mut others = node.store.peers();
    // Offline members are left out, so that a shutdown does not wait for them.
    let answers = |silent_ms: Option<u64>| silent_ms.is_some_and(|silent_ms| silent_ms <= SILENT_MS_MAX);
    others.retain(|peer| peer.peer.id != node.id && answers(peer.silent_ms));
    others.retain(|peer| !node.store.stopping().contains(peer.peer.id));
    others.order_by(|peer| (peer.role != Role::Voter, peer.silent_ms));
    let Some(first) = others.first() else {
        return Err(ApiError::bad_request("no other member can lead: add one, or remove the others from this one"));
    };
    let first = first.peer.id;
    let able = others.iter().filter(|peer| peer.role == Role::Voter || peer.peer.id == first);
    let mut outcome = Ok(());
    // A member may receive requests although its responses are lost: then the next one is tried.
    for next in able {
        outcome = node.store.hand_over(next.peer.id).await.map_err(store_failed);
        if outcome.is_ok() {
            break;
        }
    }
    outcome?;
    let mut leadership = node.store.leadership();
    let handed = leadership.wait_for(|now| !now.is_me && now.leader.is_some());
    match tokio::time::timeout(HAND_OVER_LIMIT, handed).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(_)) | Err(_) => Err(ApiError::unavailable("the leadership could not be handed over in time; try again")),
    }
}

/// Prepares a clean stop. Another voter becomes the leader, which avoids an election after a timeout, and a learner
/// becomes a voter in place of this member, because an offline voter counts against the quorum.
///
/// # Errors
/// When no other member takes over in time.
pub async fn step_down(server: &ServerCore) -> Result<(), ApiError> {
    let node = server.replica.node();
    let has_others = node.store.peers().iter().any(|peer| peer.peer.id != node.id);
    if !has_others || !server.replica.is_clustered()? {
        return Ok(());
    }
    hand_over(&server.replica).await?;
    resign(server).await
}

/// Gives the vote of this member to a learner that is online, if there is one.
///
/// # Errors
/// When the leader is unreachable, or cannot change the voters.
async fn resign(server: &ServerCore) -> Result<(), ApiError> {
    let node = server.replica.node();
    let votes = |peer: &PeerStatus| peer.peer.id == node.id && peer.role == Role::Voter;
    if !node.store.peers().iter().any(votes) {
        return Ok(());
    }
    let leader = node.store.leadership().borrow().leader.clone();
    let Some(leader) = leader.filter(|leader| leader.id != node.id) else { return Ok(()) };
    let client = server.peers.client(&leader.address, Channel::Calls)?.with_timeout(HAND_OVER_LIMIT);
    client
        .post::<serde_json::Value>(internal::RESIGN, &node.id)
        .await
        .map_err(seedbed_service::peers::connections::unreachable)
        .map(|_| ())
}

async fn commit(
    server: &ServerCore,
    caller: &Caller,
    record: &Object,
    (list, spec): (&Object, Spec),
    also: Vec<Change>,
    losses: &AcceptedLosses,
) -> Result<(), ApiError> {
    let member = MemberName(record.key.name.clone());
    // The member must not have got an instance or a volume since it was checked.
    let expect = vec![records::unchanged(record).unreferred_since(Some(record)), records::unchanged(list)];
    let mut changes = vec![
        Change::ForgetMember { member },
        Change::Forget { key: record.key.clone() },
        records::revised(list, spec, Default::default()),
    ];
    changes.extend(also);
    commit_once_losing(server, &caller.audit(), (expect, changes), losses).await.map(drop)
}

/// Refuses to remove a member that holds objects which only some members have: they would be lost.
pub fn refuse_if_in_use(store: &Store, name: &MemberName) -> Result<(), ApiError> {
    let state = store.part(&|_| placed()).map_err(store_failed)?;
    let elsewhere =
        |object: &Object| object.assigned().any(|(other, it)| other != name && it.has_made(object.generation));
    let here = |object: &&Object| {
        let is_only_here = match object.placement_policy {
            PlacementPolicy::Record | PlacementPolicy::Everywhere => false,
            PlacementPolicy::One | PlacementPolicy::Fixed => true,
            // It holds no data: the leader takes it over.
            PlacementPolicy::Replicas(_) if object.key.kind.as_str() == DeclaredImage::KIND => false,
            // Another copy is enough.
            PlacementPolicy::Replicas(_) => !elsewhere(object),
        };
        is_only_here && object.placements.contains_key(name)
    };
    let kept: Vec<String> = state.objects.values().filter(here).map(|object| object.key.to_string()).collect();
    if kept.is_empty() {
        return Ok(());
    }
    Err(ApiError::bad_request(format!("member {name} still has {}: move or delete them first", kept.join(", "))))
}

/// All objects with placements.
fn placed() -> ReadSet {
    ReadSet { placed: true, ..ReadSet::default() }
}

async fn reset(client: Result<Client, ApiError>, id: MemberId, held: Vec<Object>) -> Result<(), ApiError> {
    client?
        .post::<serde_json::Value>(internal::RESET, &Reset { id, held })
        .await
        .map_err(seedbed_service::peers::connections::unreachable)
        .map(|_| ())
}
