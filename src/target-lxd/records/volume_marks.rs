//! LXD 5.0.2 gives a volume neither a uuid nor a time of creation. There, a volume with `delete: allow` gets a mark in its
//! configuration, so that a later volume of the same name does not inherit that permission.

use super::digests::digest;
use super::inventory::{Inventory, created_at, uuid};
use crate::mapping::VOLUME_MARK;
use crate::snapshot::ServerSnapshot;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_model::{Desired, Key, Management};

/// A mark that no other volume has. A copy may have that of its original, so none is used again.
pub fn new_mark(key: &Key, snapshot: &ServerSnapshot) -> String {
    digest(&key.to_string(), &snapshot.at.0.into())
}

impl Inventory {
    /// Whether a volume may be deleted, although nothing tells it from another one of its name.
    pub fn needs_mark(&self, key: &Key, snapshot: &ServerSnapshot) -> bool {
        VolumeName::of(key).is_some()
            && self.get(key).is_some_and(|it| it.management.may_delete && it.mark.is_none())
            && snapshot.objects.contains_key(key)
            && uuid(snapshot, key).is_none()
            // LXD 5.0.2 dates every volume to the year 1.
            && created_at(snapshot, key).is_none_or(|at| at <= 0)
    }

    /// The declared volumes that need a mark, each with a new one.
    pub fn missing_marks(&self, desired: &Desired, snapshot: &ServerSnapshot) -> Vec<(Key, String)> {
        let is_declared = |key: &Key| desired.objects.keys().any(|it| it.name == key.name);
        let unmarked = snapshot.objects.keys().filter(|key| self.needs_mark(key, snapshot) && is_declared(key));
        unmarked.map(|key| (key.clone(), new_mark(key, snapshot))).collect()
    }

    /// Takes the id, the owner and `delete: allow` from the volumes that lack their recorded mark.
    pub(super) fn check_marks(&mut self, snapshot: &ServerSnapshot) {
        for (key, answers) in snapshot.objects.iter().filter(|(key, _)| VolumeName::of(key).is_some()) {
            let recorded = self.get(key).and_then(|entry| entry.mark.as_deref());
            if recorded.is_some_and(|mark| answers.shared["config"][VOLUME_MARK] != mark) {
                let entry = self.entry(key);
                (entry.mark, entry.origin) = (None, None);
                entry.management = Management { protect: entry.management.protect, ..Management::default() };
            }
        }
    }
}
