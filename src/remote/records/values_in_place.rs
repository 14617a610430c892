//! What an apply records of the declared objects once they need no change, whether it has written them or not. Pure.
//!
//! The digests of secrets are missing after an apply of an earlier release, and useless after one with another key. A merge
//! stores no declaration, so drift needs the digests of its values.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};

use super::inventory::{Inventory, InventoryEntry, declarations, effective_key};
use super::secret_digests::{ObjectSecrets, SecretDigests, declared_secrets};
use crate::mapping;
use seedbed_api::PlanRequest;
use seedbed_kinds::hold::{self, Hold};
use seedbed_kinds::instance::service::FILES;
use seedbed_kinds::{Resource as _, secrets};
use seedbed_model::{ApplyMode, ClusterState, Declared, Key, Object, Spec, Timestamp, own_of};
use seedbed_plan::Plan;

/// The objects that are as a request declares them.
#[derive(Clone, Default)]
pub struct ValuesInPlace(BTreeMap<Key, ObjectValues>);

#[derive(Clone)]
struct ObjectValues {
    secrets: ObjectSecrets,
    /// The stored values of the keys that a merge names; `None` for a declaration.
    merged: Option<Spec>,
}

impl ValuesInPlace {
    /// `plan` is that of the request, and was made on `state` at the time `at`.
    pub fn of(request: &PlanRequest, plan: &Plan, state: &ClusterState, at: Timestamp) -> Self {
        let mut open: BTreeSet<Key> = plan.changes.iter().map(|change| change.key.unlocated()).collect();
        open.extend(plan.left_out.iter().map(|key| effective_key(key, state).unlocated()));
        if request.sync_policy.source.is_some() {
            open.extend(hold::held(state.of_kind(Hold::KIND), at).keys().map(Key::unlocated));
        }
        let declarations = declarations(&request.desired, state);
        let mut found = BTreeMap::new();
        for (key, object) in state.objects.iter().filter(|(key, _)| !open.contains(&key.unlocated())) {
            let Some(declared) = declarations.get(key).or_else(|| declarations.get(&key.unlocated())) else { continue };
            let is_merged = match declared.policy.apply.unwrap_or_default() {
                ApplyMode::Override => request.merge,
                ApplyMode::Merge => true,
                ApplyMode::IfNotPresent | ApplyMode::Ignore => continue,
            };
            let secrets = declared_secrets(key, &object.spec, &declared.spec, object.applied.as_ref());
            let merged = is_merged.then(|| merged_values(object, declared));
            found.insert(key.clone(), ObjectValues { secrets, merged });
        }
        Self(found)
    }

    pub fn has_secrets(&self) -> bool {
        self.0.values().any(|values| !values.secrets.is_empty())
    }
}

/// What an object has under the keys of a merged declaration, in the form of a recorded one.
fn merged_values(object: &Object, declared: &Declared) -> Spec {
    let fields = mapping::of(&object.key).map(|api| api.fields).unwrap_or_default();
    let mut merged = Spec(named_in(&object.spec.0, &declared.spec.0));
    merged.0.retain(|field, _| fields.contains(&field.as_str()) || field == FILES);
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

/// Puts the entries of `upper` over those of `lower`, at every depth. A file is replaced as a whole.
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

impl InventoryEntry {
    /// The digests of what was last applied: the declaration, with the values of a later merge.
    pub fn last_applied(&self) -> Option<Spec> {
        let Some(merged) = &self.merged else { return self.digests.clone() };
        let mut all = self.digests.clone().unwrap_or_default();
        overlay(&mut all.0, &merged.0);
        secrets::mark(&mut all, self.digests.iter().flat_map(secrets::marked).map(str::to_owned));
        Some(all)
    }
}

/// What [`Inventory::record`] has done.
#[derive(Default)]
pub struct RecordedValues {
    pub has_changed: bool,
    /// Whether it has replaced digests of secrets that were made with another key.
    pub has_replaced_key: bool,
}

impl Inventory {
    /// Records the digests of these values, for the objects that have an entry.
    pub fn record(&mut self, in_place: &ValuesInPlace) -> RecordedValues {
        let mut recorded = RecordedValues::default();
        for (key, values) in &in_place.0 {
            let Some(held) = self.get(key) else { continue };
            let merged = values.merged.as_ref().map(|merged| self.digests(key, merged));
            let mut secrets = held.secrets.clone();
            if let Some(digest_key) = self.digest_key.as_ref().filter(|_| !values.secrets.is_empty()) {
                recorded.has_replaced_key |= secrets.as_ref().is_some_and(|held| !held.is_made_with(digest_key));
                secrets = SecretDigests::extended(secrets.as_ref(), digest_key, key, &values.secrets);
            }
            if merged != held.merged || secrets != held.secrets {
                let entry = self.entry(key);
                entry.merged = merged;
                entry.secrets = secrets;
                recorded.has_changed = true;
            }
        }
        recorded
    }
}
