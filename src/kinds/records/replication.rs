//! The record of a replication: the roles of an instance's two members.

use crate::instance::PowerState;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use seedbed_host::DesiredVolume;
use seedbed_model::{Key, MemberName, Object, Revision, ShellWords, words};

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
    /// Why the standby could not start the instance, as it has reported itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub standby_fault: Option<String>,
    /// Whether the standby has reported that a failover would lose more than `max_loss`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_stale: bool,
    /// Whether an operator has made a claim that the active member must not withdraw.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_forced: bool,
    /// During the last steps of a switchover: the state that the instance had. Clients cannot write to its files meanwhile.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resumes_as: Option<PowerState>,
    /// The member of the instance before its last move.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moved_from: Option<MemberName>,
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
    /// Automatic failover needs so many voters.
    pub const VOTERS_MIN: usize = 3;

    /// The key of the record of an instance.
    pub fn key(instance: &Key) -> Key {
        Key::new(Self::KIND, &crate::data::machine_name(instance))
    }

    /// The content of a record; `None` for any other object.
    pub fn of(record: &Object) -> Option<Self> {
        (record.key.kind.as_str() == Self::KIND).then(|| record.spec.read().ok()).flatten()
    }

    /// Whether the instance may run only under a lease.
    pub fn needs_lease(&self) -> bool {
        matches!(self.phase, ReplicationPhase::Armed | ReplicationPhase::Claimed)
    }

    /// Why a failover would not bring the instance up with recent data. Arming, claims, lists, metrics and webhooks go by this.
    pub fn hindrance(&self) -> Option<String> {
        let stale =
            || self.is_stale.then(|| format!("its replica on {} is older than `failover.max_loss`", self.standby));
        self.obstacle.clone().or_else(|| self.standby_fault.clone()).or_else(stale)
    }

    /// Why it cannot be armed in a cluster with so many voters. Without its member, the others must still be a quorum.
    pub fn lack_of_voters(&self, voters: usize) -> Option<String> {
        (self.is_to_be_armed() && voters < Self::VOTERS_MIN).then(|| {
            format!(
                "{} does not fail over by itself: that needs {} voters, and the cluster has {voters}",
                self.instance,
                Self::VOTERS_MIN
            )
        })
    }

    /// The record in another phase.
    #[must_use]
    pub fn in_phase(&self, phase: ReplicationPhase) -> Self {
        Self { phase, is_forced: self.is_forced && phase == ReplicationPhase::Claimed, ..self.clone() }
    }

    /// Whether the standby is to take over by itself.
    pub fn is_to_be_armed(&self) -> bool {
        self.is_automatic && !self.is_paused && self.obstacle.is_none()
    }

    /// The arguments with which commands name the instance.
    pub fn argument_words(&self) -> ShellWords {
        words!("{} {}", self.instance.name, self.instance.project.option_words())
    }
}
