//! Commands of the Raft log and the replies to them.
//!
//! The enums are closed: no resource kind adds a variant. The encoding is self-describing JSON and pinned by golden
//! files, because members of different versions replay it. Applying a command is deterministic: the proposer stamps
//! times and ids.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use super::audit::Origin;
use super::condition::Condition;
use super::config::Config;
use super::key::Key;
use super::management::Management;
use super::name::MemberName;
use super::number::{Generation, Revision, Timestamp, Version};
use super::object::{Object, PlacementPhase, PlacementPolicy};
use super::spec::Spec;
use super::text::masked_debug;

/// One entry of the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Command {
    /// Changes objects, all of them or none.
    Write(Write),
    /// Records what members observed. A report is never refused; outdated entries in it are ignored.
    Report(Report),
}

/// Changes under preconditions. A plan is applied as one such write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Write {
    /// The idempotency key: the store answers a repeated request with the first reply.
    pub request: String,
    /// When the proposer made it.
    pub at: Timestamp,
    /// The user that made the write, for the audit log: `unix:0`, a certificate's fingerprint, `reconciler`.
    pub by: String,
    /// The origin of the write, where it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// Preconditions on the objects that the write changes or relies on.
    pub expect: Vec<Expect>,
    /// The changes, in order.
    pub changes: Vec<Change>,
}

/// A precondition on one object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expect {
    /// The object.
    pub key: Key,
    /// The expected version of the object, or `None` when the object must not exist.
    pub version: Option<Version>,
    /// Whether the write may make another object refer to this one, or be created inside it. The store then records the
    /// write in [`Object::referred`](super::Object::referred).
    #[serde(default, skip_serializing_if = "is_false")]
    pub refers: bool,
    /// The expected [`referred`](super::Object::referred) of the object. A removal sets it: the write is refused when
    /// another object has begun to refer to this one since the decision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub referred: Option<Revision>,
}

impl Expect {
    /// Expects that the object does not exist.
    pub fn absent(key: Key) -> Self {
        Self { key, version: None, refers: false, referred: None }
    }

    /// Expects this version of the object, or its absence.
    pub fn at(key: Key, version: Option<Version>) -> Self {
        Self { version, ..Self::absent(key) }
    }

    /// Expects that the object has not changed since it was read.
    pub fn unchanged(object: &Object) -> Self {
        Self::at(object.key.clone(), Some(object.version()))
    }

    /// The same precondition for a write that may make another object refer to this one.
    #[must_use]
    pub fn referring(self) -> Self {
        Self { refers: true, ..self }
    }

    /// The same precondition for a write that relies on which objects refer to this one, as they were read.
    #[must_use]
    pub fn unreferred_since(self, object: Option<&Object>) -> Self {
        Self { referred: object.map(|object| object.referred), ..self }
    }

    /// Combines two preconditions on the same version of one object.
    pub fn join(&mut self, other: Self) {
        self.refers |= other.refers;
        self.referred = self.referred.or(other.referred);
    }
}

// serde passes references.
#[expect(clippy::trivially_copy_pass_by_ref, reason = "the signature is serde's")]
fn is_false(flag: &bool) -> bool {
    !*flag
}

/// One change of one object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    /// Creates the object or replaces its spec and its placements' configuration.
    Put(Put),
    /// Starts the removal: every member removes the object from its host, and the last report drops the record. An
    /// object that was never realised is dropped at once.
    Delete {
        /// The object.
        key: Key,
    },
    /// Drops the record and its placements at once, without any action by the members.
    Forget {
        /// The object.
        key: Key,
    },
    /// Drops all placements of a member that has left the cluster.
    ForgetMember {
        /// The member.
        member: MemberName,
    },
    /// Stores the state of objects before this entry in a record. The store knows it already, so the command does not
    /// carry it.
    Remember {
        /// The record.
        key: Key,
        /// The objects, each with the action of the plan on it.
        objects: Vec<(Key, String)>,
    },
    /// Moves all placements of a member to its new name.
    RenameMember {
        /// The old name.
        from: MemberName,
        /// The new name.
        to: MemberName,
    },
}

/// The whole content of an object after a change.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Put {
    /// The object.
    pub key: Key,
    /// The members on which the object is realised.
    pub placement_policy: PlacementPolicy,
    /// Whether this is a definition for single members or the global create.
    pub stage: Stage,
    /// The part that all members share.
    pub spec: Spec,
    /// The declaration of the applied manifest; `None` keeps the stored one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied: Option<Spec>,
    /// How the object is managed from now on; `None` keeps the stored policy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub management: Option<Management>,
    /// The objects that the spec refers to, see [`Object::references`]. The proposer supplies them because the store
    /// does not know the kinds.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub references: BTreeSet<Key>,
    /// The member-specific keys of every placement. Placements of members that are not listed are dropped.
    pub placements: BTreeMap<MemberName, Config>,
}

impl fmt::Debug for Put {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        masked_debug::write(serde_json::json!(self), f)
    }
}

/// The phase of LXD's two-phase creation that a [`Put`] belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stage {
    /// A definition for single members: the object is (or stays) Pending.
    Define,
    /// The global create: members realise the object.
    Live,
}

/// What members observed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// When the reporting member made the report.
    pub at: Timestamp,
    /// One entry for each placement that changed.
    pub entries: Vec<PlacementReport>,
}

/// What one member observed of one object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacementReport {
    /// The object.
    pub key: Key,
    /// The object's [`uid`](super::Object::uid): a report on an earlier object of the same name is ignored.
    pub uid: Revision,
    /// The reporting member.
    pub member: MemberName,
    /// The generation that was observed. A report on an older generation is ignored.
    pub generation: Generation,
    /// The phase of the placement; `None` when the member has removed the object.
    pub phase: Option<PlacementPhase>,
    /// The observed condition.
    pub condition: Condition,
    /// Member-specific keys that the member determined itself, such as the source of a pool.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty", rename = "learned")]
    pub computed: BTreeMap<String, String>,
    /// The digest of what the placement takes from other objects; empty when it takes nothing.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub inputs: String,
}

/// The result of applying a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reply {
    /// The command changed the state.
    Applied {
        /// The index of its entry.
        revision: Revision,
    },
    /// A precondition did not hold, and nothing was changed.
    Refused {
        /// Every precondition that failed.
        faults: Vec<FailedPrecondition>,
    },
    /// The entry carried no command, as Raft's own entries do.
    Nothing,
}

/// A precondition that did not hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedPrecondition {
    /// The precondition.
    pub expected: Expect,
    /// The version that was found. It equals the expected one when only the objects that refer to it have changed.
    pub found: Option<Version>,
}
