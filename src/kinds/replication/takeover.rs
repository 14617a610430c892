//! Instances and volumes that a member has made of its replica.

use std::collections::BTreeSet;

use seedbed_model::{MemberName, Revision};
use serde::{Deserialize, Serialize};

use seedbed_host::VolumeId;
use seedbed_host::replication::ReplicaContent;

/// The replica that an object begins with. Its files never come from anywhere else.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Takeover {
    /// The member with the replica.
    pub member: MemberName,
    /// The members that the object has failed over from. A manifest that still names one does not move it back.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub came_from: BTreeSet<MemberName>,
    /// The replica.
    pub replica: VolumeId,
    /// Its pieces.
    pub content: ReplicaContent,
    /// Only after a switchover, which loses nothing: the revision of the last failover before it, or 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier_failover: Option<Revision>,
}

/// Who wants a switchover.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SwitchoverCause {
    /// `seedbed failover`. Only this never kills the instance.
    Operator,
    /// An evacuation or its restore. It leaves an instance running whose `after` would keep it from starting.
    Evacuation,
    /// A halt of the machine.
    Halt,
}
