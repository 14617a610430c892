//! The ids of roots and volumes on a server. The inventory stores the origin of each, and the uuid of the server finds it again
//! after a rename by hand.

use super::entry::InventoryEntry;
use super::inventory::{Inventory, uuid};
use crate::snapshot::ServerSnapshot;
use seedbed_kinds::data::{self, DataId, Predecessor};
use seedbed_kinds::secrets;
use seedbed_model::{ClusterState, Key, Management, Revision};

/// The uuid in the entry that a rename by hand has left behind. No object has it.
const RENAMED: &str = "renamed";

impl InventoryEntry {
    /// The earlier holders of its data.
    pub fn lineage(&self) -> Vec<Predecessor> {
        let keys = self.earlier_keys.iter().filter_map(|key| key.parse().ok());
        keys.map(|key| Predecessor { key, uid: Revision(0) }).collect()
    }
}

impl Inventory {
    /// The origin of an object's data. That of new data is the one that the next apply stores.
    pub fn origin(&self, key: &Key) -> Option<Predecessor> {
        self.get(key).and_then(|entry| entry.origin.clone()).or_else(|| self.new_origin(key))
    }

    /// The uids 0 and 1 are those in the records of earlier releases.
    pub(super) fn new_origin(&self, key: &Key) -> Option<Predecessor> {
        DataId::applies_to(key).then(|| Predecessor { key: key.clone(), uid: Revision(self.revision.0 + 2) })
    }

    /// Passes the id, the protection and the secret marks on to the objects that were renamed by hand.
    pub(super) fn follow_renames(&mut self, snapshot: &ServerSnapshot) {
        let is_bound =
            |key: &Key, found: &str| self.get(key).is_some_and(|it| it.uuid.as_ref().is_none_or(|it| it == found));
        let found = snapshot.objects.keys().filter_map(|key| Some((uuid(snapshot, key)?, key)));
        let unknown: Vec<(&str, &Key)> = found.filter(|(found, key)| !is_bound(key, found)).collect();
        let follow = |(old, entry): (Key, &InventoryEntry)| {
            let own = entry.uuid.as_deref().filter(|own| uuid(snapshot, &old) != Some(own))?;
            // An imported copy has the uuid of its original.
            let mut alike = unknown.iter().filter(|(found, new)| *found == own && new.kind == old.kind);
            let &(_, new) = alike.next().filter(|_| alike.next().is_none() && snapshot.unread_list(&old).is_none())?;
            let own_earlier = self
                .get(new)
                .filter(|it| it.uuid.as_deref() == Some(RENAMED) && entry.earlier_keys.contains(&new.to_string()));
            let InventoryEntry { digests, management, .. } = own_earlier.cloned().unwrap_or_default();
            let renamed = InventoryEntry {
                digests: digests.or_else(|| secrets::only_marks(entry.digests.as_ref())),
                merged: None,
                management: Management { protect: entry.management.protect, ..management },
                earlier_keys: entry
                    .earlier_keys
                    .iter()
                    .cloned()
                    .chain([old.to_string()])
                    .filter(|it| *it != new.to_string())
                    .collect(),
                ..entry.clone()
            };
            Some((old, new, renamed))
        };
        let renames: Vec<_> = self.entries().filter_map(follow).collect();
        for (old, ..) in &renames {
            // A declaration stays, so that `drift` reports its name as missing.
            let entry = self.entry(old);
            (entry.origin, entry.uuid) = (None, Some(RENAMED.to_owned()));
            if entry.digests == secrets::only_marks(entry.digests.as_ref()) {
                self.remove(old);
            }
        }
        renames.into_iter().for_each(|(_, new, entry)| *self.entry(new) = entry);
    }

    /// Gives the objects of a plan their ids, and their earlier names.
    pub fn add_ids(&self, state: &mut ClusterState) {
        for (key, object) in &mut state.objects {
            let Some(origin) = self.origin(key) else { continue };
            let lineage = self.get(key).map(InventoryEntry::lineage).unwrap_or_default();
            data::set_origin(object, &origin, &lineage);
        }
    }
}
