//! The records of replication: the roles of an instance's two members, and the data that a failover has left behind.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use seedbed_host::{DesiredVolume, VolumeId};
use seedbed_model::{Key, MemberName, Object, Revision, Timestamp};

/// The replication of one instance. The leader derives it from the keys, and its two members change the phase. A round does
/// not write it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replication {
    /// The instance.
    pub instance: Key,
    /// Its uid. A failover gives it a new one, so this names one tenure of one member.
    pub uid: Revision,
    /// The member that runs it.
    pub active: MemberName,
    /// The member with the replica.
    pub standby: MemberName,
    /// How far the standby is.
    pub phase: ReplicationPhase,
    /// The root, then the attached volumes.
    pub parts: Vec<ReplicatedPart>,
    /// See [`INTERVAL`](crate::replication::INTERVAL).
    pub interval: Duration,
    /// See [`MAX_LOSS`](crate::replication::MAX_LOSS).
    pub max_loss: Duration,
    /// See [`MODE`](crate::replication::MODE).
    pub is_automatic: bool,
    /// Whether an operator has paused automatic failover.
    pub is_paused: bool,
    /// Why the standby cannot take over.
    pub obstacle: Option<String>,
}

/// An instance or a volume, with its files on both members.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicatedPart {
    /// The object.
    pub key: Key,
    /// Its files.
    pub volume: DesiredVolume,
}

/// How far a standby is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReplicationPhase {
    /// It has no complete replica.
    Seeding,
    /// It has one, and takes over when an operator says so.
    Ready,
    /// The instance runs under a lease. Only its own member enters this phase from `Ready`.
    Armed,
    /// The standby waits for the end of the lease, and then takes over.
    Claimed,
}

impl Replication {
    /// The kind of these records.
    pub const KIND: &'static str = "replication";

    /// The key of the record of an instance.
    pub fn key(instance: &Key) -> Key {
        Key::new(Self::KIND, &crate::instance::machine_name(instance))
    }

    /// The content of a record; `None` for any other object.
    pub fn of(record: &Object) -> Option<Self> {
        (record.key.kind.as_str() == Self::KIND).then(|| record.spec.read().ok()).flatten()
    }

    /// Whether the instance may run only under a lease.
    pub fn needs_lease(&self) -> bool {
        matches!(self.phase, ReplicationPhase::Armed | ReplicationPhase::Claimed)
    }

    /// Whether the standby is to take over by itself.
    pub fn is_to_be_armed(&self) -> bool {
        self.is_automatic && !self.is_paused && self.obstacle.is_none()
    }

    /// The arguments with which commands name the instance.
    pub fn arguments(&self) -> String {
        format!("{}{}", self.instance.name, self.instance.project.option())
    }
}

/// The files that an instance had on a member before a failover. They may be newer than the replica that took their place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptData {
    /// The instance.
    pub instance: Key,
    /// The uid that it had there.
    pub uid: Revision,
    /// The member.
    pub member: MemberName,
    /// The root, then the volumes, under the names that they had in use.
    pub parts: Vec<ReplicatedPart>,
    /// When the replica was taken. Later writes are only here.
    pub replica_at: Timestamp,
    /// How far the member is.
    pub stage: KeptStage,
    /// The size of the files, once the member has measured it.
    pub bytes: Option<u64>,
}

/// How far a member is with data that it keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KeptStage {
    /// It has yet to end the container and to rename the volumes.
    Pending,
    /// It has done so.
    Kept,
    /// It is to delete them.
    Deleting,
}

impl KeptData {
    /// The kind of these records.
    pub const KIND: &'static str = "kept-data";

    /// The key of the record for one tenure of an instance.
    pub fn key(instance: &Key, uid: Revision) -> Key {
        Key::new(Self::KIND, &format!("{}-{uid}", crate::instance::machine_name(instance)))
    }

    /// The content of a record; `None` for any other object.
    pub fn of(record: &Object) -> Option<Self> {
        (record.key.kind.as_str() == Self::KIND).then(|| record.spec.read().ok()).flatten()
    }

    /// The volume of a part after it was renamed.
    pub fn volume(&self, part: &ReplicatedPart) -> DesiredVolume {
        const NAME_BYTES_MAX: usize = 200;
        let mut name = format!("kept.{}.{}", self.uid, part.volume.id.name);
        while name.len() > NAME_BYTES_MAX {
            name.pop();
        }
        DesiredVolume { id: VolumeId { name, ..part.volume.id.clone() }, ..part.volume.clone() }
    }
}
