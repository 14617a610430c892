//! What a machine does for replication and failover: replicas of volumes, and the guard of leased containers.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::transfer::Transfer;
use crate::{ByteStream, DesiredVolume, Host, HostError, HostFuture, NoSource, StepContext, VolumeId};
use seedbed_model::{Key, ReasonCode, Revision, Version, suggest};

/// The replicas on one machine. A replica consists of pieces, which never change and have the same ids on all members. The
/// sender and the receiver both keep them, as the base of the next increment.
pub trait VolumeReplicas: Send + Sync {
    /// The format of a pool's increments, if it has any.
    fn format(&self, pool: &str) -> Option<IncrementFormat>;

    /// Whether a pool can send and receive increments.
    fn supports(&self, pool: &str) -> bool {
        self.format(pool).is_some()
    }

    /// The volumes of a pool that have pieces on this machine.
    fn list<'a>(&'a self, pool: &'a str) -> HostFuture<'a, Vec<VolumeId>>;

    /// The ids of the complete pieces of a volume that this machine need not receive again.
    fn pieces<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, BTreeSet<String>>;

    /// Captures volumes at one moment, and streams the pieces that the receiver lacks. `container` is frozen for the capture
    /// if that takes several snapshots. Nothing is captured for a receiver with another format.
    fn send<'a>(&'a self, volumes: &'a [WantedVolume], container: Option<&'a str>) -> HostFuture<'a, ByteStream>;

    /// Reads such a stream into the replicas of `volumes`, and returns their contents once they are on the disk.
    fn receive<'a>(
        &'a self,
        volumes: &'a [VolumeId],
        stream: ByteStream,
        context: &'a StepContext,
    ) -> HostFuture<'a, Vec<ReplicaContent>>;

    /// Gives the pieces of a volume to its new name in the same pool. Where that is not done, they are sent again.
    fn rename<'a>(&'a self, _from: &'a VolumeId, _to: &'a VolumeId) -> HostFuture<'a, ()> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Deletes all other pieces of a volume.
    fn retain<'a>(&'a self, volume: &'a VolumeId, pieces: &'a BTreeSet<String>) -> HostFuture<'a, ()>;

    /// Makes a volume of the `replica` in the same pool. It appears complete or not at all. The replica stays, except that
    /// on ZFS a volume of the same name takes over its pieces.
    fn promote<'a>(
        &'a self,
        replica: &'a VolumeId,
        content: &'a ReplicaContent,
        volume: &'a DesiredVolume,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()>;
}

/// What the stream of a piece is. Sender and receiver must have the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum IncrementFormat {
    /// That of `btrfs send`.
    Btrfs,
    /// That of `zfs send`.
    Zfs,
}

/// A volume that a member asks another one for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WantedVolume {
    /// The volume on the sender.
    pub volume: DesiredVolume,
    /// The pieces that the receiver has.
    pub pieces: BTreeSet<String>,
    /// The format of the receiver's pool.
    pub format: Option<IncrementFormat>,
    /// What the sender knows about the receiver.
    #[serde(skip)]
    pub receiver: PieceReceiver,
}

/// Who gets an increment. That decides which pieces the sender deletes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PieceReceiver {
    /// The standby. Only its pieces stay.
    #[default]
    Standby,
    /// The standby of an instance that moves. The pieces of its next member stay too.
    StandbyDuringMove,
    /// That next member. The standby does not wait for its stream.
    NextMember,
    /// The receiver of any other move or copy. All pieces stay.
    Other,
}

/// The id of the piece for each directory of one tree of files: the empty path for its top, and one for each inner subvolume.
pub type PieceTree = BTreeMap<String, String>;

/// A volume with its snapshots, at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaContent {
    /// The volume itself.
    pub volume: PieceTree,
    /// Its snapshots by their names on the machine.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub snapshots: BTreeMap<String, PieceTree>,
}

impl ReplicaContent {
    /// The ids of all its pieces.
    pub fn pieces(&self) -> BTreeSet<String> {
        self.snapshots.values().chain([&self.volume]).flat_map(|tree| tree.values().cloned()).collect()
    }
}

/// Freezes each container whose lease has ended, and cuts its network. It does so without the daemon.
pub trait LeaseGuard: Send + Sync {
    /// The time since the machine has booted, including the time in which it was suspended.
    fn now(&self) -> Duration;

    /// The leases by the names of their containers. Those of an earlier boot have ended.
    fn leases(&self) -> BTreeMap<String, ContainerLease>;

    /// Replaces all leases, and starts the guard if it does not run. A container without a lease runs freely.
    fn set_leases<'a>(&'a self, leases: &'a BTreeMap<String, ContainerLease>) -> HostFuture<'a, ()>;

    /// Gives the machine exactly these addresses besides its own, and announces the new ones. The kernel removes an address
    /// at its time, if it has one.
    fn set_addresses<'a>(&'a self, addresses: &'a BTreeMap<IpAddr, Option<Duration>>) -> HostFuture<'a, ()>;
}

/// The permission of a container to run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContainerLease {
    /// The instance.
    pub instance: Key,
    /// Its uid, which every failover changes.
    pub uid: Revision,
    /// The version of the replication record that this member has asked to arm.
    pub arming: Option<Version>,
    /// Its end, by [`LeaseGuard::now`].
    pub until: Duration,
}

/// What replication does for the actuators of a member.
pub trait ReplicationServices: Send + Sync {
    /// Whether an instance may start only under a lease.
    fn needs_lease(&self, instance: &Key, uid: Revision) -> Result<bool, HostError>;

    /// Makes a volume of another member from increments, so that a moving instance runs until the last one. Returns `false`
    /// where that is not possible.
    fn move_in<'a>(
        &'a self,
        host: &'a Host,
        object: (&'a Key, &'a Transfer),
        volume: &'a DesiredVolume,
        context: &'a StepContext,
    ) -> HostFuture<'a, bool>;
}

impl ReplicationServices for NoSource {
    fn needs_lease(&self, _: &Key, _: Revision) -> Result<bool, HostError> {
        Ok(false)
    }

    fn move_in<'a>(
        &'a self,
        _: &'a Host,
        _: (&'a Key, &'a Transfer),
        _: &'a DesiredVolume,
        _: &'a StepContext,
    ) -> HostFuture<'a, bool> {
        Box::pin(async { Ok(false) })
    }
}

/// The error of a container that would run without a lease.
pub fn no_lease(doing: impl Into<String>) -> HostError {
    HostError::transient(doing, ReasonCode::NoLease, "its lease has ended, so its standby may take over")
        .hinting(format!("to see why: {}", suggest!("failover list")))
}

/// A machine without replication, such as a simulated one.
pub struct NoReplicas;

fn unsupported<'a, T: Send + 'a>() -> HostFuture<'a, T> {
    let error = HostError::permanent("replicate", ReasonCode::Unsupported, "a simulated host has no replicas");
    Box::pin(std::future::ready(Err(error)))
}

impl VolumeReplicas for NoReplicas {
    fn format(&self, _: &str) -> Option<IncrementFormat> {
        None
    }

    fn list<'a>(&'a self, _: &'a str) -> HostFuture<'a, Vec<VolumeId>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    fn pieces<'a>(&'a self, _: &'a VolumeId) -> HostFuture<'a, BTreeSet<String>> {
        Box::pin(async { Ok(BTreeSet::new()) })
    }

    fn send<'a>(&'a self, _: &'a [WantedVolume], _: Option<&'a str>) -> HostFuture<'a, ByteStream> {
        unsupported()
    }

    fn receive<'a>(
        &'a self,
        _: &'a [VolumeId],
        _: ByteStream,
        _: &'a StepContext,
    ) -> HostFuture<'a, Vec<ReplicaContent>> {
        unsupported()
    }

    fn retain<'a>(&'a self, _: &'a VolumeId, _: &'a BTreeSet<String>) -> HostFuture<'a, ()> {
        Box::pin(async { Ok(()) })
    }

    fn promote<'a>(
        &'a self,
        _: &'a VolumeId,
        _: &'a ReplicaContent,
        _: &'a DesiredVolume,
        _: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        unsupported()
    }
}

impl LeaseGuard for NoReplicas {
    fn now(&self) -> Duration {
        Duration::ZERO
    }

    fn leases(&self) -> BTreeMap<String, ContainerLease> {
        BTreeMap::new()
    }

    fn set_leases<'a>(&'a self, _: &'a BTreeMap<String, ContainerLease>) -> HostFuture<'a, ()> {
        unsupported()
    }

    fn set_addresses<'a>(&'a self, _: &'a BTreeMap<IpAddr, Option<Duration>>) -> HostFuture<'a, ()> {
        Box::pin(async { Ok(()) })
    }
}
