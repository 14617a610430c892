//! The evacuation of a member, from the request until the member is restored.

use serde::{Deserialize, Serialize};

use crate::Resource as _;
use crate::instance::{Instance, PowerState};
use crate::member::id_of;
use seedbed_model::{ClusterState, Key, MemberId, MemberName, Object, Phase, Revision, Timestamp};

/// The record of one member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Evacuation {
    /// The member.
    pub member: MemberId,
    /// How far it is.
    pub phase: EvacuationPhase,
    /// What the request wants done with all instances; empty when their own keys decide.
    pub mode: String,
    /// Who has asked.
    pub by: String,
    /// The instance whose turn it is. There is one at a time, so that replicas of a service are not down together.
    pub current: Option<Relocation>,
    /// The number of instances that come after it.
    pub remaining: usize,
    /// The instances that a restore brings back.
    pub displaced: Vec<Displaced>,
    /// Why no further instance is touched until somebody asks again.
    pub error: Option<String>,
}

/// How far an evacuation is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum EvacuationPhase {
    /// Instances are leaving the member.
    #[default]
    Evacuating,
    /// Nothing runs on it.
    Evacuated,
    /// Instances are coming back.
    Restoring,
}

/// An instance that was moved or stopped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Displaced {
    /// The instance.
    pub key: Key,
    /// Tells it from a later one of the same name.
    pub uid: Revision,
    /// Its power before.
    pub power: PowerState,
    /// Why it has stayed on the member; `None` when it has moved.
    pub stays: Option<String>,
}

/// An instance on its way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Relocation {
    /// The instance.
    pub key: Key,
    /// Tells it from a later one of the same name.
    pub uid: Revision,
    /// The power that it is to have in the end.
    pub power: PowerState,
    /// What it was last asked to do.
    pub stage: RelocationStage,
    /// When that was.
    pub since: Timestamp,
}

/// What an instance was last asked to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RelocationStage {
    /// Nothing yet.
    Preparing,
    /// To shut down.
    Stopping,
    /// To end at once.
    Killing,
    /// To move.
    Moving,
    /// To go back, after a move that has failed or was cancelled.
    Returning,
    /// To run again.
    Starting,
}

impl Evacuation {
    /// The kind in its key.
    pub const KIND: &str = "evacuation";
    /// The mode of a restore that leaves moved instances where they are.
    pub const SKIP: &str = "skip";

    /// The key of a member's record.
    pub fn key(member: MemberId) -> Key {
        Key::new(Self::KIND, &member.to_string())
    }

    /// The evacuation of a member.
    pub fn of(state: &ClusterState, member: &MemberName) -> Option<Self> {
        state.get(&Self::key(id_of(state.get(&Key::member(member))?)))?.spec.read().ok()
    }

    /// All evacuations.
    pub fn all(state: &ClusterState) -> Vec<Self> {
        let from_first = state.objects.range(Key::in_project(Self::KIND, &"".into(), "")..);
        let records = from_first.take_while(|(key, _)| key.kind.as_str() == Self::KIND);
        records.filter_map(|(_, record)| record.spec.read().ok()).collect()
    }

    /// Whether the member takes and starts no instances.
    pub fn is_cordoned(&self) -> bool {
        self.phase != EvacuationPhase::Restoring
    }

    /// Why it has come to a halt, once the last instance is taken care of.
    pub fn failure(&self) -> Option<&str> {
        self.error.as_deref().filter(|_| self.current.is_none())
    }

    /// Whether it is the turn of this instance.
    pub fn is_relocating(&self, instance: &Object) -> bool {
        self.current.as_ref().is_some_and(|it| it.key == instance.key && it.uid == instance.uid)
    }

    /// What was done with an instance.
    pub fn entry(&self, instance: &Object) -> Option<&Displaced> {
        self.displaced.iter().find(|it| it.key == instance.key && it.uid == instance.uid)
    }

    /// Whether an object is an instance on the member, which is called `name`, that has not had its turn.
    pub fn is_due(&self, object: &Object, name: &MemberName) -> bool {
        object.key.kind.as_str() == Instance::KIND
            && !matches!(object.phase, Phase::Pending | Phase::Deleting)
            && object.assigned().any(|(member, _)| member == name)
            && self.entry(object).is_none_or(|it| it.stays.is_none())
    }

    /// The status of the member in the API.
    pub fn status(&self) -> &'static str {
        match self.phase {
            EvacuationPhase::Evacuating => "Evacuating",
            EvacuationPhase::Evacuated => "Evacuated",
            EvacuationPhase::Restoring => "Restoring",
        }
    }

    /// What is going on, for people.
    pub fn progress(&self) -> String {
        match (&self.current, &self.error) {
            (Some(Relocation { key, stage, .. }), _) if self.remaining == 0 => format!("{stage:?} {key}"),
            (Some(Relocation { key, stage, .. }), _) => format!("{stage:?} {key}, {} more to go", self.remaining),
            (None, Some(error)) => format!("Halted: {error}"),
            (None, None) if self.phase == EvacuationPhase::Evacuated => "Unavailable due to maintenance".to_owned(),
            (None, None) => "In progress".to_owned(),
        }
    }
}
