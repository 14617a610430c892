//! The record in the history for what a restore of the database keeps of the applies that it forgets.
//!
//! A restore leaves instances and volumes with their present names, members and images. Without a record of that, a rollback
//! to a revision before the restore would miss these changes.

use std::collections::{BTreeMap, BTreeSet};

use super::history::{forget_outdated, record, rename_rows, renames, spec_of};
use crate::change::Action;
use seedbed_kinds::data::{self, DataId};
use seedbed_kinds::directives::IMAGE;
use seedbed_kinds::instance::is_fingerprint;
use seedbed_kinds::instance::service::AFTER;
use seedbed_kinds::records::history::{ApplyRecord, NAMED_MAX, PriorObject, PriorObjects};
use seedbed_model::{Change, ClusterState, CollectMap as _, Key, Object, PriorAction, Timestamp, json_len};

/// The three states of a restore. All have the present names of the members.
#[derive(Clone, Copy)]
pub struct RestoreStates<'a> {
    /// That of the backup.
    pub backup: &'a ClusterState,
    /// The one that the restore replaces.
    pub replaced: &'a ClusterState,
    /// The result.
    pub restored: &'a ClusterState,
}

/// The objects that forgotten applies have changed, and that the restore does not return to the state of the backup.
#[derive(Debug, Default)]
pub struct RestoreRecord {
    /// Their keys after those applies.
    changed: Vec<Key>,
    before: PriorObjects,
}

impl RestoreRecord {
    /// Compares the states.
    pub fn of(states: RestoreStates<'_>) -> Self {
        let forgotten = ForgottenApplies::of(states);
        let holders = data::holders(states.restored);
        let mut changed = BTreeSet::new();
        let mut links = Vec::new();
        for (id, old) in data::holders(states.backup) {
            let Some(now) = holders.get(&id) else { continue };
            if let Some(new) = forgotten.last_key(&id, &now.key).filter(|new| **new != old.key) {
                changed.insert(new.clone());
                links.extend(rename_rows(old.key.clone(), new));
            } else if (is_moved(old, now) || is_rebuilt(old, now)) && forgotten.has_changed(&id) {
                changed.insert(old.key.clone());
            }
        }
        if !links.is_empty() {
            let users = states.backup.objects.values().filter(|old| refers_to_other_names(old, states.restored));
            changed.extend(users.map(|user| user.key.clone()));
        }
        let updates = changed.iter().map(|key| (key.clone(), PriorAction::Update));
        let row = |(key, action)| PriorObject { object: states.backup.get(&key).cloned(), key, action };
        let objects = updates.chain(links).map(row).collect();
        Self { changed: changed.into_iter().collect(), before: PriorObjects { objects } }
    }

    /// Whether the restore keeps no change of an apply.
    pub fn is_empty(&self) -> bool {
        self.changed.is_empty()
    }

    /// The changes that add the record to the history of `state`.
    pub fn changes(&self, state: &ClusterState, at: Timestamp, by: &str) -> Vec<Change> {
        let bytes = json_len(&self.before);
        let summary = ApplyRecord {
            at,
            by: by.to_owned(),
            why: "kept by a restore of the database".to_owned(),
            reason: String::new(),
            counts: BTreeMap::from([(Action::Update.word(), self.changed.len())]),
            named: self.changed.iter().take(NAMED_MAX).cloned().collect(),
            bytes,
        };
        let name = ApplyRecord::name(at, "restore");
        let mut changes = forget_outdated(state.of_kind(ApplyRecord::KIND), bytes);
        changes.push(record(ApplyRecord::key(&name), spec_of(&summary)));
        changes.push(record(PriorObjects::key(&name), spec_of(&self.before)));
        changes
    }
}

/// What the applies since the backup have done. A rollback undoes no rename by hand, so the record leaves those out.
struct ForgottenApplies {
    /// Whether the history reaches back to the backup. Otherwise an apply may have changed any object.
    are_known: bool,
    changed: BTreeSet<DataId>,
    /// The key that the last rename or move has given to each.
    renamed: BTreeMap<DataId, Key>,
}

impl ForgottenApplies {
    fn of(RestoreStates { backup, replaced, .. }: RestoreStates<'_>) -> Self {
        let are_known = replaced.of_kind(ApplyRecord::KIND).any(|apply| apply.uid <= backup.revision);
        let mut applies = Self { are_known, changed: BTreeSet::new(), renamed: BTreeMap::new() };
        let mut records: Vec<&Object> = replaced.of_kind(PriorObjects::KIND).collect();
        records.retain(|record| record.uid > backup.revision);
        records.sort_by_key(|record| record.uid);
        for record in records {
            match record.spec.read() {
                Ok(apply) => applies.add(&apply),
                Err(_) => applies.are_known = false,
            }
        }
        applies
    }

    fn add(&mut self, apply: &PriorObjects) {
        let objects = apply.objects.iter().flat_map(|row| &row.object);
        let ids: BTreeMap<&Key, DataId> =
            objects.filter_map(|object| Some((&object.key, DataId::of(object)?))).collect_map();
        for (earlier, new) in renames(apply) {
            self.renamed.extend(ids.get(&earlier).map(|id| (id.clone(), new.clone())));
        }
        self.changed.extend(ids.into_values());
    }

    /// The key that the applies have given to the object that has the `present` key.
    fn last_key<'a>(&'a self, id: &DataId, present: &'a Key) -> Option<&'a Key> {
        if !self.are_known {
            return Some(present);
        }
        // The history has the earlier name of a member that was renamed since.
        self.renamed.get(id).map(|key| if key.name == present.name { present } else { key })
    }

    fn has_changed(&self, id: &DataId) -> bool {
        !self.are_known || self.changed.contains(id)
    }
}

/// Whether an instance is on another member. The member of a volume is part of its key, so its move is a rename.
fn is_moved(old: &Object, now: &Object) -> bool {
    let has_left = old.assigned().any(|(then, _)| now.assigned().all(|(member, _)| member != then));
    has_left && old.key.location.is_none()
}

/// Whether an instance has another image than in the backup.
pub fn is_rebuilt(old: &Object, now: &Object) -> bool {
    is_fingerprint(old.spec.text(IMAGE)) && old.spec.text(IMAGE) != now.spec.text(IMAGE)
}

fn refers_to_other_names(old: &Object, restored: &ClusterState) -> bool {
    let Some(now) = restored.get(&old.key).filter(|now| seedbed_kinds::of(&now.key).is_some()) else { return false };
    now.references != old.references || now.spec.0.get(AFTER) != old.spec.0.get(AFTER)
}
