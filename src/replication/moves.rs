//! Moves that stop an instance only for the last increment. The new member copies all that moves with the instance while it
//! runs, and repeats that until little is left.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use seedbed_host::replication::{IncrementFormat, ReplicaContent, ReplicationServices};
use seedbed_host::transfer::{RemoteVolume, Transfer, VolumePart};
use seedbed_host::{DesiredVolume, Held, Host, HostError, HostFuture, Locks, StepContext, VolumeId};
use seedbed_kinds::data;
use seedbed_kinds::holders;
use seedbed_kinds::replication::{ReplicatedPart, Replication, ReplicationPhase};
use tokio::sync::Notify;

use crate::fetch::{IncrementRequest, fetch};
use crate::records::{self, ALL_KINDS, StoredReplication, member_of};
use seedbed_kinds::follow_up::FollowUp;
use seedbed_kinds::standby::{InstanceFiles, part_of_volume};
use seedbed_model::{Assignment, ClusterState, Generation, Key, MemberName, Object, ReasonCode, Revision};
use seedbed_service::{Peers, Replica};

/// The most passes while the instance runs.
const PASSES_MAX: usize = 4;
/// After a pass that was quicker than this, the next one is the last.
const QUICK_PASS: Duration = Duration::from_secs(2);

/// What replication does for the actuators of this member.
pub struct MemberReplication {
    replica: Arc<Replica>,
    peers: Arc<Peers>,
    /// Tells that this member may have new pieces.
    pub(crate) new_pieces: Arc<Notify>,
    /// One transfer at a time for each volume.
    locks: Locks,
}

/// A volume or a root that is on its way here.
#[derive(Clone, PartialEq, Eq)]
struct IncomingVolume {
    from: MemberName,
    /// The object and its files there.
    source: ReplicatedPart,
    own: VolumeId,
}

impl IncomingVolume {
    fn of(object: &Object, me: &MemberName, state: &ClusterState) -> Option<Self> {
        object.assigned().find(|(member, it)| *member == me && it.applied_generation == Generation(0))?;
        if let Some(FollowUp::Replaces { key, uid, terms: None }) = FollowUp::of(&object.spec) {
            let earlier = state.get(&key).filter(|it| it.uid == uid)?;
            let from = member_of(earlier).filter(|member| *member != me)?.clone();
            return Some(Self { from, source: part_of_volume(earlier)?, own: part_of_volume(object)?.volume.id });
        }
        // After a move that was redirected, the plain transfer finds out who has the files.
        let earlier = object.placements.iter().filter(|(_, it)| it.assignment == Assignment::Withdrawn);
        let [(from, _)] = <[_; 1]>::try_from(earlier.collect::<Vec<_>>()).ok().filter(|_| object.is_moving())?;
        let source = InstanceFiles::of(object, state)?.root()?;
        Some(Self { from: from.clone(), own: source.volume.id.clone(), source })
    }

    /// A copy with all snapshots is one increment from nothing.
    fn of_copy(of: &RemoteVolume, own: &VolumeId, state: &ClusterState) -> Option<Self> {
        let original = state.get(&of.of).filter(|it| it.uid == of.uid && of.part == VolumePart::WithSnapshots)?;
        // The archive of a volume that moves stops its users, so that no write is lost.
        let from =
            member_of(original).filter(|_| !original.is_moving() && data::copy_of(original, state).is_none())?.clone();
        let source = ReplicatedPart { key: of.of.clone(), volume: holders::volume_of(original, state)? };
        // The sender locks the pieces until the end, so the rounds of a standby would wait.
        let is_replicated = StoredReplication::all(state).flat_map(|it| it.it.parts).any(|part| part.key == of.of);
        (!is_replicated).then(|| Self { from, source, own: own.clone() })
    }

    /// That of `key`, and all that arrive together with it.
    fn with_companions(key: &Key, me: &MemberName, state: &ClusterState) -> Option<(Self, Vec<Self>)> {
        let own = Self::of(state.get(key)?, me, state)?;
        let mut keys = BTreeSet::from([key]);
        for files in InstanceFiles::all(state) {
            let together: Vec<&Key> = files.volumes.iter().chain([&files.instance]).map(|it| &it.key).collect();
            if together.contains(&key) {
                keys.extend(together);
            }
        }
        let all: Vec<Self> = keys.into_iter().filter_map(|key| Self::of(state.get(key)?, me, state)).collect();
        let is_taken =
            replicas_on(me, state).any(|part| all.iter().any(|it| it.own == part.volume.id && it.source != part));
        (!is_taken).then_some((own, all))
    }
}

/// The replicas on a member. One of them may have the name of a volume that arrives.
fn replicas_on(member: &MemberName, state: &ClusterState) -> impl Iterator<Item = ReplicatedPart> {
    StoredReplication::all(state).filter(move |it| it.it.standby == *member).flat_map(|it| it.it.parts)
}

impl MemberReplication {
    /// The services of the member with this replica of the state.
    pub fn new(replica: Arc<Replica>, peers: Arc<Peers>) -> Self {
        Self { replica, peers, new_pieces: Arc::default(), locks: Locks::default() }
    }

    /// Waits until no other transfer changes the pieces of a volume on this member.
    pub(crate) async fn lock(&self, volume: &VolumeId) -> Held {
        self.locks.hold(&volume.to_string()).await
    }

    /// Decides between a move and a failover, which would both make a volume of these pieces.
    pub(crate) async fn lock_promotion(&self, volume: &VolumeId) -> Held {
        self.locks.hold(&format!("promote {volume}")).await
    }

    async fn pass(
        &self,
        host: &Host,
        arrival: &IncomingVolume,
        is_last: bool,
        context: &StepContext,
    ) -> Result<ReplicaContent, HostError> {
        let own = std::slice::from_ref(&arrival.own);
        let request = IncrementRequest::new(host, std::slice::from_ref(&arrival.source.volume), own).await?;
        let request = IncrementRequest { leaving: is_last.then(|| arrival.source.key.clone()), ..request };
        let fetched = fetch((host, &self.replica, &self.peers), (&arrival.from, &request), own, context).await;
        self.new_pieces.notify_one();
        Ok(fetched?.pop().unwrap_or_default())
    }

    /// `all` are the volumes that move together. A copy has none.
    async fn receive(
        &self,
        host: &Host,
        (own, all): (&IncomingVolume, &[IncomingVolume]),
        volume: &DesiredVolume,
        context: &StepContext,
    ) -> Result<(), HostError> {
        for _ in 0..PASSES_MAX {
            let begun = Instant::now();
            for arrival in all.iter().filter(|it| host.replicas.supports(&it.own.pool)) {
                let _held = self.lock(&arrival.own).await;
                let passed = self.pass(host, arrival, false, context).await;
                // The actuator of a companion reports its own failure.
                if arrival == own {
                    passed?;
                }
            }
            if begun.elapsed() < QUICK_PASS {
                break;
            }
        }
        let _held = self.lock(&own.own).await;
        let content = self.pass(host, own, !all.is_empty(), context).await?;
        let _no_failover = self.lock_promotion(&own.own).await;
        let source = self.replica.store().get(&own.source.key).ok().flatten();
        if !all.is_empty() && source.is_none_or(|it| it.uid != own.source.volume.uid) {
            return Err(HostError::transient(
                "receive the files",
                ReasonCode::Cancelled,
                "a failover has cancelled the move",
            ));
        }
        host.replicas.promote(&own.own, &content, volume, context).await
    }
}

impl ReplicationServices for MemberReplication {
    fn needs_lease(&self, instance: &Key, uid: Revision) -> Result<bool, HostError> {
        let unreadable = |cause| HostError::transient("read its replication", ReasonCode::NoLease, cause);
        let record = self.replica.store().get(&Replication::key(instance)).map_err(unreadable)?;
        // After a move, the record still names the earlier member. A later claim sees that the move has ended.
        let binds = |it: &Replication| it.active == self.replica.node().name || it.phase == ReplicationPhase::Claimed;
        Ok(record.as_ref().and_then(Replication::of).is_some_and(|it| it.uid == uid && it.needs_lease() && binds(&it)))
    }

    fn move_in<'a>(
        &'a self,
        host: &'a Host,
        (key, transfer): (&'a Key, &'a Transfer),
        volume: &'a DesiredVolume,
        context: &'a StepContext,
    ) -> HostFuture<'a, bool> {
        Box::pin(async move {
            if matches!(transfer, Transfer::Backup { .. }) || !host.replicas.supports(&volume.id.pool) {
                return Ok(false);
            }
            let Ok(state) = records::read(&self.replica, &ALL_KINDS) else { return Ok(false) };
            let me = self.replica.node().name.clone();
            let arrivals = IncomingVolume::with_companions(key, &me, &state).or_else(|| match transfer {
                // On btrfs, only an archive keeps the holes of files.
                Transfer::Copy(of) if host.replicas.format(&volume.id.pool) == Some(IncrementFormat::Zfs) => {
                    let own = IncomingVolume::of_copy(of, &volume.id, &state)?;
                    replicas_on(&me, &state).all(|it| it.volume.id != own.own).then_some((own, Vec::new()))
                }
                _ => None,
            });
            let Some((own, all)) = arrivals.filter(|(own, _)| own.own == volume.id) else { return Ok(false) };
            let received = tokio::select! {
                received = self.receive(host, (&own, &all), volume, context) => received,
                () = context.cancelled() => return Err(HostError::transient("receive the files", ReasonCode::Cancelled, "it was cancelled")),
            };
            // The other pool may have another driver.
            Ok(received.inspect_err(|error| tracing::info!(object = %key, %error, "it moves in one piece")).is_ok())
        })
    }
}
