//! Where the planner must see another state than the server shows: keys that it has dropped, and objects that are in nobody's way.

use crate::mapping::image::fingerprint_of;
use crate::records::inventory::{Inventory, declarations};
use seedbed_kinds::bucket_key::BucketKey;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::tables::treatment::KeyTreatment;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{ClusterState, Code, Desired, Finding, Key, Object, Phase, Severity};

/// Gives created pools the declared keys that a server drops. Returns a note for each `size` among them.
pub fn add_dropped_keys(state: &mut ClusterState, desired: &Desired) -> Vec<Finding> {
    let mut notes = Vec::new();
    for (key, declared) in desired.objects.iter().filter(|(key, _)| key.kind.as_str() == StoragePool::KIND) {
        let Some(pool) = state.objects.get_mut(key).filter(|pool| pool.phase == Phase::Created) else { continue };
        let stored = pool.clone();
        let mut ignores_size = false;
        for (member, placement) in &mut pool.placements {
            for (name, value) in declared.of(member).iter().filter(|(name, _)| is_dropped(&stored, name)) {
                if !placement.config.contains_key(name) && !value.is_empty() {
                    placement.config.insert(name.clone(), value.clone());
                    ignores_size |= name == "size";
                }
            }
        }
        if ignores_size {
            let note =
                Code::IgnoredKey.warning(format!("{key}: `size` has no effect on a pool that is not in a loop file"));
            notes.push(Finding { severity: Severity::Note, ..note.at(declared.at.clone()) });
        }
    }
    notes
}

/// Whether a server may use a key for the creation of an object, and not store it.
pub fn is_dropped(object: &Object, name: &str) -> bool {
    let entities = kinds::of(&object.key).map(|kind| kind.entities(&object.spec)).unwrap_or_default();
    KeyTreatment::of(&entities, name) == KeyTreatment::Dropped
}

/// Removes the bucket keys and the aliases of imported images that no manifest has declared. They go with their bucket or image.
pub fn remove_bystanders(state: &mut ClusterState, desired: &Desired, inventory: &Inventory) {
    let is_unrecorded = |object: &&Object| {
        let has_container = is_bucket_key(&object.key) || fingerprint_of(&object.spec).is_some();
        has_container && inventory.get(&object.key).is_none()
    };
    let mut bystanders: Vec<Key> =
        state.objects.values().filter(is_unrecorded).map(|object| object.key.clone()).collect();
    if !bystanders.is_empty() {
        let declared = declarations(desired, state);
        bystanders.retain(|key| !declared.contains_key(key));
    }
    for key in &bystanders {
        state.objects.remove(key);
    }
}

/// Counts the credentials that a server has chosen for a bucket key as applied, if its declaration has listed them without values.
pub fn add_chosen_credentials(state: &mut ClusterState) {
    for object in state.objects.values_mut().filter(|object| is_bucket_key(&object.key)) {
        let Some(applied) = &mut object.applied else { continue };
        let mut chosen = object.spec.config();
        chosen.retain(|name, _| kinds::secrets::marked(applied).any(|marked| marked == name));
        if !chosen.is_empty() {
            applied.set_config(&chosen.overlaid(&applied.config()));
        }
    }
}

fn is_bucket_key(key: &Key) -> bool {
    key.kind.as_str() == BucketKey::KIND
}
