//! Instances and volumes that a member has made of its replica.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use seedbed_host::VolumeId;
use seedbed_host::replication::ReplicaContent;
use seedbed_model::{MemberName, Object};

/// The field of the stored spec. No manifest or request can write it.
pub const TAKEOVER: &str = "takeover";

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
}

impl Takeover {
    /// The takeover of an object that is still on that member.
    pub fn of(object: &Object) -> Option<Self> {
        let takeover = Self::deserialize(object.spec.0.get(TAKEOVER)?).ok()?;
        object.assigned().any(|(member, _)| *member == takeover.member).then_some(takeover)
    }
}
