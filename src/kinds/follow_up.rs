//! Follow-ups: what an apply leaves for the member of an object to do later, with further entries of the log.
//!
//! A follow-up is a field of the stored spec that no manifest or request can write. Releases that do not know it keep it
//! and do nothing.

use crate::data::{Predecessor, replaced_instance};

use seedbed_model::{Generation, Key, Revision, Spec};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::borrow::Cow;

/// The field of the spec.
pub const FOLLOW_UP: &str = "follow_up";

/// What is left to do for an object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FollowUp {
    /// The instance is restarted or rebuilt, or gets its files, in its wave.
    Turn(InstanceTurn),
    /// The volume or instance is a copy of this one, which is deleted once the copy is whole.
    Replaces {
        /// The original.
        key: Key,
        /// Tells it from a later one of the name.
        uid: Revision,
        /// Only an instance has them.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        terms: Option<ReplacementTerms>,
    },
    /// The volume is being copied to the one with this key.
    ReplacedBy(Key),
}

/// How a copy takes the place of an instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplacementTerms {
    /// The generation of the original when the copy was requested. It is deleted only while it has this one.
    pub generation: Generation,
    /// The name that the copy gets once the original is gone.
    pub name: String,
    /// The lineage that the copy gets in the end, so that it continues the backups of the original.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lineage: Vec<Predecessor>,
}

/// The place of an instance in a rollout of restarts and rebuilds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct InstanceTurn {
    /// The revision that the apply was planned on, the same for all its instances; 0 while the plan is being made.
    pub rollout: Revision,
    /// Its wave, counted from 0.
    pub wave: usize,
    /// The name of the image to rebuild it from, until that is resolved.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rebuild: Option<String>,
    /// The kept root that this rebuild restores, instead of unpacking the image.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept: Option<String>,
    /// How long the plan has promised to keep the root that this rebuild replaces.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept_for: Option<String>,
    /// The name that the image of that root was declared with.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub earlier_image: Option<String>,
    /// Whether all earlier waves are done.
    pub is_due: bool,
    /// Whether it ran when its turn began. It has then not passed while it is stopped.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub was_up: bool,
    /// Whether it had an address before. It is not ready until it has one again.
    pub needs_address: bool,
    /// The interfaces that had one. It needs none once all of them are removed. Empty stands for any interface.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub addressed_interfaces: Vec<String>,
    /// Whether only its files change, without a restart.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keeps_running: bool,
    /// The digest of the keys that it has read at its start, if they are known. A change back to them cancels the restart.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub started_with: Option<String>,
    /// The values that it keeps until it is due. They may be secret.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub earlier: Vec<EarlierValue>,
    /// The rollouts and waves of the unfinished turns that this one has replaced. Their later waves wait for it too.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub replaced: Vec<(Revision, usize)>,
    /// The instances of earlier waves that were deleted before they had passed. It waits until each exists again, and is ready.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub awaits: Vec<Key>,
}

/// A value of an instance that an apply has changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EarlierValue {
    /// The field of the spec.
    pub field: String,
    /// The key or the device in it, unless the field changes as a whole.
    pub name: Option<String>,
    /// The value before the apply.
    pub was: Option<Value>,
    /// The value of the apply. Any other one is a change by hand, which waits for no turn.
    pub wrote: Option<Value>,
}

impl FollowUp {
    /// The follow-up in a stored spec.
    pub fn of(spec: &Spec) -> Option<Self> {
        if let Some(stored) = spec.0.get(FOLLOW_UP) {
            return Self::deserialize(stored).ok();
        }
        let ReplacedInstance { original, terms } = ReplacedInstance::deserialize(replaced_instance(spec)?).ok()?;
        Some(Self::Replaces { key: original.key, uid: original.uid, terms: Some(terms) })
    }

    /// Stores it in a spec.
    pub fn write(&self, spec: &mut Spec) {
        spec.0.insert(FOLLOW_UP.to_owned(), json!(self));
    }

    /// The turn, if this is one.
    pub fn turn(self) -> Option<InstanceTurn> {
        if let Self::Turn(turn) = self { Some(turn) } else { None }
    }

    /// Whether an object with this spec is not yet as it was applied, whatever its member has reported.
    pub fn is_open(spec: &Spec) -> bool {
        matches!(Self::of(spec), Some(Self::Turn(_) | Self::Replaces { .. }))
    }
}

impl InstanceTurn {
    /// The turn in a stored spec.
    pub fn of(spec: &Spec) -> Option<Self> {
        FollowUp::of(spec)?.turn()
    }

    /// Its own rollout and wave, and those that it has [replaced](Self::replaced).
    pub fn places(&self) -> impl Iterator<Item = (Revision, usize)> {
        self.replaced.iter().copied().chain([(self.rollout, self.wave)])
    }

    /// The spec that a member acts on: until its turn, an instance has its [earlier values](Self::earlier).
    pub fn in_force(stored: &Spec) -> Cow<'_, Spec> {
        let mut spec = Cow::Borrowed(stored);
        for EarlierValue { field, name, was, wrote } in
            Self::of(stored).filter(|it| !it.is_due).map(|it| it.earlier).unwrap_or_default()
        {
            let fields = &mut spec.to_mut().0;
            let (map, name) = match name {
                Some(name) => (fields.entry(field).or_insert_with(|| json!({})).as_object_mut(), name),
                None => (Some(fields), field),
            };
            if let Some(map) = map.filter(|map| map.get(&name) == wrote.as_ref()) {
                map.remove(&name);
                map.extend(was.map(|value| (name, value)));
            }
        }
        spec
    }

    /// Removes from the turn in a spec what repeats the values of its instance.
    pub fn hide_values(spec: &mut Spec) {
        Self::of(spec)
            .into_iter()
            .for_each(|turn| Self { started_with: None, earlier: Vec::new(), ..turn }.write(spec));
    }

    /// The image of the rebuild that waits in a stored spec.
    pub fn rebuild_in(spec: &Spec) -> Option<String> {
        Self::of(spec)?.rebuild
    }

    /// Whether an instance has a turn that has not begun. Its health is then that of its earlier declaration.
    pub fn waits(spec: &Spec) -> bool {
        Self::of(spec).is_some_and(|turn| !turn.is_due)
    }

    /// Stores it in a spec.
    pub fn write(self, spec: &mut Spec) {
        FollowUp::Turn(self).write(spec);
    }
}

/// The instance whose place a copy takes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplacedInstance {
    /// The instance.
    pub original: Predecessor,
    /// How.
    #[serde(flatten)]
    pub terms: ReplacementTerms,
}

impl ReplacedInstance {
    /// The instance that one with this spec is to replace.
    pub fn of(spec: &Spec) -> Option<Self> {
        let FollowUp::Replaces { key, uid, terms } = FollowUp::of(spec)? else { return None };
        Some(Self { original: Predecessor { key, uid }, terms: terms? })
    }
}
