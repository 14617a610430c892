//! Objects as the store keeps them, with the placement on each member.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::codes::ReasonCode;
use super::condition::Condition;
use super::config::Config;
use super::key::Key;
use super::management::Management;
use super::name::MemberName;
use super::number::{Generation, Revision, Timestamp, Version};
use super::prior_action::PriorAction;
use super::spec::Spec;
use super::text::masked_debug;
use crate::CollectMap as _;
use crate::suggest;

/// An object that a manifest declared or a client created, with its placements.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Object {
    /// Its identity.
    pub key: Key,
    /// The revision that created it. It distinguishes objects of the same name.
    pub uid: Revision,
    /// Grows with every change of the spec or of a placement's configuration.
    pub generation: Generation,
    /// The phase of the two-phase creation.
    pub phase: Phase,
    /// The members on which the object is realised.
    pub placement_policy: PlacementPolicy,
    /// The part that all members share.
    pub spec: Spec,
    /// The declaration of the last applied manifest. Keys that have left the manifest since then are unset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied: Option<Spec>,
    /// The owner of the object and what may be done with it.
    #[serde(default, skip_serializing_if = "Management::is_default")]
    pub management: Management,
    /// The last entry that may have made another object refer to this one, or be created inside it; 0 when there is
    /// none. It is no change of this object. A removal expects it unchanged, so that no reference is left dangling.
    #[serde(default, skip_serializing_if = "Revision::is_zero")]
    pub referred: Revision,
    /// The objects that the spec refers to, under the keys as written: in the project of this object, whatever project
    /// they belong to. The users of an object are found through this field.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub references: BTreeSet<Key>,
    /// When the object was created.
    pub created_at: Timestamp,
    /// When the object was last changed.
    pub updated_at: Timestamp,
    /// The placement on each member.
    #[serde(default)]
    pub placements: BTreeMap<MemberName, Placement>,
}

impl fmt::Debug for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        masked_debug::write(serde_json::json!(self), f)
    }
}

impl Object {
    /// An object with nothing but a key, as it is before its creation.
    pub fn blank(key: Key) -> Self {
        Self {
            key,
            uid: Revision::default(),
            generation: Generation::default(),
            phase: Phase::Pending,
            placement_policy: PlacementPolicy::Record,
            spec: Spec::default(),
            applied: None,
            management: Management::default(),
            referred: Revision::default(),
            references: BTreeSet::new(),
            created_at: Timestamp::default(),
            updated_at: Timestamp::default(),
            placements: BTreeMap::new(),
        }
    }
}

/// An object as it was before an entry: the content of [`Change::Remember`](super::Change::Remember).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PriorObject {
    /// The object.
    pub key: Key,
    /// What the entry did with it.
    pub action: PriorAction,
    /// The stored object; `None` when it did not exist.
    pub object: Option<Object>,
}

/// An object's state on one member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Placement {
    /// The member-specific keys.
    pub config: Config,
    /// Whether the member is to have it.
    #[serde(default, skip_serializing_if = "Assignment::is_default")]
    pub assignment: Assignment,
    /// The phase of the placement, in LXD's terms.
    pub phase: PlacementPhase,
    /// The generation that the condition is about; 0 before the first report.
    pub observed: Generation,
    /// The last generation that the member reported as Created; 0 when it never did. Failures do not reset it: when a
    /// host has lost something that the member once created, it must not be created again over data that may still
    /// exist.
    #[serde(default, rename = "realised")]
    pub applied_generation: Generation,
    /// The digest of what the member took from other objects when it last reported this one as Created; empty when it
    /// took nothing. Such an input changes without a new generation of this object, and the digest reveals the change.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub inputs: String,
    /// The last reported condition.
    pub condition: Condition,
}

/// The phase of an object's two-phase creation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub enum Phase {
    /// Defined on some members; nothing exists on any host.
    Pending,
    /// The global create is committed, and members are realising the object. LXD's API shows it as Pending.
    Creating,
    /// Every member has realised the object.
    Created,
    /// At least one member has failed to realise the object. It retries.
    Errored,
    /// Members are removing the object.
    Deleting,
}

/// The phase of a placement, in LXD's terms.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub enum PlacementPhase {
    /// Nothing exists on the member's host.
    Pending,
    /// The member has realised the object.
    Created,
    /// The member has failed to realise the object.
    Errored,
}

/// Whether a member is to have an object. Only objects whose members are chosen are ever withdrawn from one or lost with one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Assignment {
    /// It is.
    #[default]
    Assigned,
    /// Others are to have it instead. The member removes its own as soon as they do.
    Withdrawn,
    /// The member has left the cluster, and what it had is gone with it.
    Lost,
}

impl Assignment {
    // serde hands out references.
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "the signature is serde's")]
    fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// The members on which an object is realised. It is stored, so that the store can apply the log without knowing the
/// kinds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub enum PlacementPolicy {
    /// A record only: Created as soon as it is committed, and realised on no member.
    Record,
    /// Realised on every member.
    Everywhere,
    /// Realised on exactly one member, which the scheduler chooses. It may move.
    One,
    /// Realised permanently on the member that its key names as its location.
    Fixed,
    /// Realised on at least this many members, which the scheduler chooses; other members may have it too.
    Replicas(u32),
}

impl PlacementPolicy {
    /// On how many chosen members an object is to be; 0 where members are not chosen.
    pub fn copies_min(self) -> usize {
        match self {
            Self::Record | Self::Everywhere => 0,
            Self::One | Self::Fixed => 1,
            Self::Replicas(copies) => usize::try_from(copies).unwrap_or(usize::MAX).max(1),
        }
    }

    /// Whether members are chosen for the object, rather than all or none.
    pub fn is_chosen(self) -> bool {
        self.copies_min() > 0
    }
}

impl Placement {
    /// Stands for the [`inputs`](Self::inputs) of a member that has made an object while another one still had it.
    pub const MOVING: &str = "moving";

    /// Whether the member has made this generation.
    pub fn has_made(&self, generation: Generation) -> bool {
        self.observed == generation && self.phase == PlacementPhase::Created
    }

    /// Whether its health check has not passed yet, or fails.
    pub fn lacks_health(&self) -> bool {
        ReasonCode::is_any(&self.condition.reason, &[ReasonCode::Starting, ReasonCode::Unhealthy])
    }
}

impl Object {
    /// The member-specific keys of the members that are to have the object, for a [`Put`](super::Put) that leaves it
    /// where it is. A lost object has none.
    pub fn member_configs(&self) -> BTreeMap<MemberName, Config> {
        self.assigned().map(|(member, placement)| (member.clone(), placement.config.clone())).collect_map()
    }

    /// Whether the object was lost together with its members: nothing is left of it until somebody places it anew.
    pub fn is_lost(&self) -> bool {
        let is_lost = |placement: &Placement| placement.assignment == Assignment::Lost;
        self.placement_policy.is_chosen() && self.assigned().next().is_none() && self.placements.values().any(is_lost)
    }

    /// The placements on members that are to have it.
    pub fn assigned(&self) -> impl Iterator<Item = (&MemberName, &Placement)> {
        self.placements.iter().filter(|(_, placement)| placement.assignment == Assignment::Assigned)
    }

    /// Whether all that are to have it have made it as it is asked for: only then do others remove theirs.
    pub fn has_arrived(&self) -> bool {
        let mut assigned = self.assigned().peekable();
        assigned.peek().is_some() && assigned.all(|(_, placement)| placement.has_made(self.generation))
    }

    /// Whether it may be on one member only, and an earlier member has not removed its own yet.
    pub fn is_moving(&self) -> bool {
        let is_left = self.placements.values().any(|placement| placement.assignment == Assignment::Withdrawn);
        is_left && self.placement_policy == PlacementPolicy::One && self.phase != Phase::Deleting
    }

    /// Whether a member has ever made it. After a move that was sent back, no placement says so for a while.
    pub fn may_hold_data(&self) -> bool {
        let was_created = self.placement_policy.is_chosen() && self.phase == Phase::Created;
        was_created
            || self.is_moving()
            || self.placements.values().any(|placement| placement.applied_generation > Generation(0))
    }

    /// What to do when it was lost with a member that it was only moving to; `None` for any other object.
    pub fn recovery_hint(&self) -> Option<String> {
        let (member, _) =
            self.placements.iter().find(|(_, placement)| placement.assignment == Assignment::Withdrawn)?;
        let (key, name) = (&self.key, &self.key.name);
        let project = key.project.option_words();
        (self.is_lost() && self.is_moving()).then(|| {
            format!(
                "{key} was moving to a member that has left; {member} may still have it: {}",
                suggest!("move {} --target {} {}", name, member, project)
            )
        })
    }

    /// Whether its move is over, and its member has not acted on that yet.
    pub fn awaits_takeover(&self) -> bool {
        self.assigned().any(|(_, placement)| placement.inputs == Placement::MOVING) && !self.is_moving()
    }

    /// The current version of the object, for preconditions.
    pub fn version(&self) -> Version {
        Version { uid: self.uid, generation: self.generation }
    }

    /// Whether every member has realised the newest generation. True for objects that are realised nowhere.
    pub fn is_converged(&self) -> bool {
        let is_settled =
            |placement: &Placement| placement.assignment == Assignment::Assigned && placement.has_made(self.generation);
        self.phase == Phase::Created && self.placements.values().all(is_settled) && !self.awaits_takeover()
    }
}

impl Phase {
    /// The status in LXD's API.
    pub fn status(self) -> &'static str {
        match self {
            Self::Pending | Self::Creating => "Pending",
            Self::Created => "Created",
            Self::Errored => "Errored",
            Self::Deleting => "Deleting",
        }
    }
}

impl fmt::Display for Phase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.status())
    }
}

impl PlacementPhase {
    /// The status of one member in LXD's API.
    pub fn status(self) -> &'static str {
        match self {
            Self::Pending => "Pending",
            Self::Created => "Created",
            Self::Errored => "Errored",
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn debug_output_has_no_marked_value() {
        let spec =
            Spec::of(&json!({"config": {"user.a": "hush", "user.b": "open"}, "files": {"/key": {"secret": "hush"}}}))
                .expect("a spec");
        let applied = Spec::of(&json!({"secrets": ["user.a"]})).ok();
        let text = format!("{:?}", Object { spec, applied, ..Object::blank(Key::new("instance", "web")) });
        assert!(text.contains("open") && !text.contains("hush"), "{text}");
    }
}
