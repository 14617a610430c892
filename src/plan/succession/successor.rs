//! The stored form of an object that takes the place of another one. Manifests, rollbacks and commands all get it here.
//!
//! A rename is one entry. A move stores the copy beside the original, and the member of the copy
//! [ends it](crate::requests::end_move), whoever has begun it.

use seedbed_kinds::data::DataState;
use seedbed_kinds::holders;
use serde_json::json;

use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data::InstanceIdentity;
use seedbed_kinds::directives::prunes_strictly;
use seedbed_kinds::follow_up::{FOLLOW_UP, FollowUp};
use seedbed_kinds::instance::RootOrigin;
use seedbed_kinds::storage_volume::{OtherVolume, VolumeOrigin};
use seedbed_kinds::{self as kinds, RemoteVolume, Transfer, VolumePart};
use seedbed_model::{Change, CollectMap as _, Key, Management, Object, PlacementPolicy, Put};

use super::failover::forget_earlier_members;
use crate::change::unchanged;
use crate::rules::ownership::with_management;

/// A stored object, and the key of the one that takes its place.
pub struct Succession<'a> {
    pub old: &'a Object,
    pub new: Key,
}

impl Succession<'_> {
    /// Whether a volume goes to another pool, project or member, which takes a copy.
    pub fn is_copied(&self) -> bool {
        let pool = |key| VolumeName::of(key).map(|volume| volume.pool);
        pool(&self.old.key) != pool(&self.new)
            || self.old.key.location != self.new.location
            || self.old.key.project != self.new.project
    }

    /// Whether the member hands a root or a volume over to the new object. Anything else is removed and made again.
    pub fn has_files(&self) -> bool {
        self.old.placement_policy == PlacementPolicy::One || VolumeName::of(&self.old.key).is_some()
    }

    /// The earlier object under the new key, with the fields that tell its member where the data is.
    pub fn successor(&self, mut object: Object) -> Object {
        let (old, spec) = (self.old, &mut object.spec);
        let origin = match old.placement_policy {
            _ if !self.has_files() => None,
            PlacementPolicy::One => old.spec.read().ok().map(|typed| json!(RootOrigin::renamed(old, &typed))),
            PlacementPolicy::Fixed if !self.is_copied() => {
                Some(json!(VolumeOrigin::Renamed { from: OtherVolume::of(old) }))
            }
            PlacementPolicy::Fixed => Some(json!(VolumeOrigin::Copy { of: OtherVolume::of(old), snapshot: None })),
            PlacementPolicy::Record | PlacementPolicy::Everywhere | PlacementPolicy::Replicas(_) => None,
        };
        // The copy of an earlier move may have been deleted.
        if matches!(FollowUp::of(spec), Some(FollowUp::ReplacedBy(_))) {
            spec.0.remove(FOLLOW_UP);
        }
        DataState::edit(spec, |data| {
            data.transfer = None;
            data.origin = origin.or(data.origin.take());
        });
        if self.has_files() {
            holders::inherit(spec, old);
        }

        if self.is_copied() {
            FollowUp::Replaces { key: old.key.clone(), uid: old.uid, terms: None }.write(spec);
        }
        if let Some(member) = self.new.location.as_ref().filter(|member| old.key.location.as_ref() != Some(member)) {
            let remote = RemoteVolume { of: old.key.clone(), uid: old.uid, part: VolumePart::WithSnapshots };
            forget_earlier_members(old, spec);
            DataState::edit(spec, |data| {
                data.origin = None;
                data.transfer = Some(Transfer::Copy(remote));
            });
            object.placements = object.placements.into_values().map(|it| (member.clone(), it)).collect_map();
        }
        object.management.waves = None;
        Object { key: self.new.clone(), references: kinds::references(&self.new, &object.spec), ..object }
    }

    /// The successor that a command creates.
    pub fn by_hand(&self) -> Put {
        let mut new = self.successor(self.old.clone());
        if new.placement_policy == PlacementPolicy::One {
            InstanceIdentity::keep_trigger(self.old, &mut new.spec);
        }
        // The declaration was for the earlier name. `delete: allow` does not outlast the `prune` that has limited it.
        new.management.may_delete &= !prunes_strictly(self.old.applied.as_ref());
        Put { applied: None, management: Some(new.management.clone()), ..unchanged(&new) }
    }

    /// The change of the earlier object.
    pub fn departure(&self) -> Change {
        let key = self.old.key.clone();
        if !self.is_copied() {
            return if self.has_files() { Change::Forget { key } } else { Change::Delete { key } };
        }
        // Its copy has the protection.
        let mut put =
            with_management(self.old, Management { protect: false, waves: None, ..self.old.management.clone() });
        FollowUp::ReplacedBy(self.new.clone()).write(&mut put.spec);
        Change::Put(put)
    }
}

/// How `renamed_from` names an object.
pub fn earlier_name(key: &Key) -> String {
    let name = VolumeName::of(key).map_or_else(|| key.name.clone(), |it| format!("{}/{}", it.pool, it.name));
    key.location.as_ref().map_or_else(|| name.clone(), |member| format!("{name}@{member}"))
}
