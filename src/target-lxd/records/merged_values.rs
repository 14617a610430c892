//! A merge stores no declaration, so an entry has the digests of merged values beside it. Only drift is compared with them. Pure.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::digests::digest;
use super::entry::InventoryEntry;
use super::history;
use super::inventory::Inventory;
use super::undo::UndoRecord;
use crate::mapping;
use crate::planned::AUTO;
use seedbed_kinds::directives::SECRETS;
use seedbed_kinds::instance::service::FILES;
use seedbed_kinds::secrets;
use seedbed_model::{Declared, Key, Object, Revision, Spec, own_of};

/// What an object has under the keys of a merged declaration, in the form of a recorded one. Null stands for a key that it unsets.
pub fn of(object: &Object, declared: &Declared) -> Spec {
    let fields = mapping::of(&object.key).map(|api| api.fields).unwrap_or_default();
    let mut merged = Spec(named_in(&object.spec.0, &declared.spec.0));
    merged.0.retain(|field, _| fields.contains(&field.as_str()) || field == FILES);
    if let Some(Value::Object(config)) = merged.0.get_mut("config") {
        for (name, wanted) in declared.spec.config_entries() {
            if wanted.is_empty() {
                config.entry(name).or_insert(Value::Null);
            } else if wanted == AUTO {
                config.insert(name.to_owned(), AUTO.into());
            }
        }
    }
    let mut own = Map::new();
    for (member, placement) in &object.placements {
        let named = own_of(&declared.members, member).overlaid(&declared.here);
        let mut config = placement.config.clone();
        config.retain(|name, _| named.contains_key(name));
        if !config.is_empty() {
            own.insert(member.to_string(), json!(config));
        }
    }
    if !own.is_empty() {
        merged.0.insert("here".to_owned(), own.into());
    }
    let marked = object.applied.iter().chain([&declared.spec]).flat_map(secrets::marked);
    secrets::mark(&mut merged, marked.map(str::to_owned));
    merged
}

/// The entries of `stored` that `declared` has too, at every depth.
fn named_in(stored: &Map<String, Value>, declared: &Map<String, Value>) -> Map<String, Value> {
    let mut found = Map::new();
    for (name, wanted) in declared {
        let value = match (stored.get(name), wanted) {
            (None, _) => continue,
            (Some(Value::Object(stored)), Value::Object(declared)) => named_in(stored, declared).into(),
            (Some(value), _) => value.clone(),
        };
        found.insert(name.clone(), value);
    }
    found
}

/// The digests of `upper` over those of `lower`, with the secret marks of both.
pub fn overlaid(lower: Option<&Spec>, upper: &Spec) -> Spec {
    let mut all = lower.cloned().unwrap_or_default();
    overlay(&mut all.0, &upper.0);
    secrets::mark(&mut all, lower.into_iter().flat_map(secrets::marked).map(str::to_owned));
    all
}

/// A file is replaced as a whole.
fn overlay(lower: &mut Map<String, Value>, upper: &Map<String, Value>) {
    for (name, value) in upper {
        match (lower.get_mut(name), value) {
            (Some(Value::Object(lower)), Value::Object(upper)) if name == FILES => lower.extend(upper.clone()),
            (Some(Value::Object(lower)), Value::Object(upper)) => overlay(lower, upper),
            _ => {
                lower.insert(name.clone(), value.clone());
            }
        }
    }
}

/// The digests of keys that no manifest names any more. Each is that of an empty value, with which nothing is compared.
/// They stay, because they hide the older values of the declaration.
pub fn released(merged: &Spec) -> Spec {
    fn blank(name: &str, value: &mut Value) {
        match value {
            Value::Object(inner) => inner.iter_mut().for_each(|(name, value)| blank(name, value)),
            leaf => *leaf = digest(name, &json!("")).into(),
        }
    }
    let mut released = merged.clone();
    released.0.remove(FILES);
    for (field, value) in released.0.iter_mut().filter(|(field, _)| *field != SECRETS) {
        blank(field, value);
    }
    released
}

/// The merged values that some objects had at an earlier time.
pub type EarlierMerges = BTreeMap<Key, Option<Spec>>;

impl Inventory {
    /// The merged values at a revision, of the objects that later applies have changed.
    pub fn merged_at(&self, revision: Revision) -> EarlierMerges {
        let mut earlier = EarlierMerges::new();
        for apply in history::since(&self.history, revision).unwrap_or_default() {
            let Some(UndoRecord { objects, mut merged, .. }) = apply.undo_record(&self.keys) else { continue };
            for object in objects {
                let values = merged.remove(&object.key.to_string());
                earlier.entry(object.key).or_insert(values);
            }
        }
        earlier
    }

    /// Gives them back to the entries after a rollback. Returns whether that has changed any.
    pub fn restore_merged(&mut self, earlier: EarlierMerges) -> bool {
        let mut has_changed = false;
        for (key, merged) in earlier {
            if self.get(&key).is_some_and(|entry| entry.merged != merged) {
                self.entry(&key).merged = merged;
                has_changed = true;
            }
        }
        has_changed
    }
}

impl InventoryEntry {
    /// The digests of what was last applied: the declaration, with the values of later merges.
    pub fn last_applied(&self) -> Option<Spec> {
        match &self.merged {
            Some(merged) => Some(overlaid(self.digests.as_ref(), merged)),
            None => self.digests.clone(),
        }
    }
}
