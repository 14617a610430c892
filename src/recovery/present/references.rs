//! Makes restored objects refer to instances and volumes by the names that these keep. Pure.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::instance::service::order;
use seedbed_kinds::secrets::edit_snapshots;
use seedbed_model::{ClusterState, CollectMap as _, Key, Object, Spec};
use serde_json::Value;

/// Follows the `renamed` keys in disks, also those of snapshots, and in `after`. The backup had the `earlier_keys`.
pub fn rename_in_users(state: &mut ClusterState, renamed: &[(Key, Key)], earlier_keys: &BTreeSet<Key>) {
    if renamed.is_empty() {
        return;
    }
    let renames: BTreeMap<&Key, &Key> = renamed.iter().map(|(old, new)| (old, new)).collect_map();
    for user in state.objects.values_mut().filter(|object| seedbed_kinds::of(&object.key).is_some()) {
        let reordered = order::renamed((&user.key, &user.spec), &renames, &|key| earlier_keys.contains(key));
        let mut spec = reordered.unwrap_or_else(|| user.spec.clone());
        rename_volumes(&mut spec, user, renamed);
        edit_snapshots(&mut spec, &mut |copy| rename_volumes(copy, user, renamed));
        if spec != user.spec {
            user.references = seedbed_kinds::references(&user.key, &spec);
            user.spec = spec;
        }
    }
}

/// Gives the disks in a spec of `user` the present names of their volumes.
fn rename_volumes(spec: &mut Spec, user: &Object, renamed: &[(Key, Key)]) {
    let Some(Value::Object(devices)) = spec.0.get_mut("devices") else { return };
    for device in devices.values_mut() {
        let Some(attached) = VolumeName::attached(|key| device.get(key)?.as_str()) else { continue };
        let is_there =
            |new: &Key| user.placements.is_empty() || new.location.iter().all(|it| user.placements.contains_key(it));
        let found =
            renamed.iter().find(|(old, new)| old.unlocated() == attached.key(&user.key.project) && is_there(new));
        if let Some(VolumeName { pool, name }) = found.and_then(|(_, new)| VolumeName::of(new)) {
            device["pool"] = pool.into();
            device["source"] = name.into();
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn disks_snapshots_and_start_orders_follow_the_names() {
        let web = |volume: &str, after: &str| {
            let devices = json!({"data": {"type": "disk", "pool": "one", "source": volume, "path": "/srv"}});
            let spec =
                json!({"after": [after], "devices": devices, "snapshots": {"s": {"instance": {"devices": devices}}}});
            Spec::of(&spec).expect("a spec")
        };
        let instance = |name: &str| Key::new("instance", name);
        let volume = |name: &str| Key::new("storage-volume", &format!("one/custom/{name}"));
        let mut state = ClusterState::default();
        state.objects.insert(instance("web"), Object { spec: web("old", "db:1"), ..Object::blank(instance("web")) });
        let renamed = [(volume("old"), volume("new")), (instance("db"), instance("store"))];
        rename_in_users(&mut state, &renamed, &[instance("web"), instance("db"), volume("old")].into());
        assert_eq!(state.objects[&instance("web")].spec, web("new", "store:1"));
    }
}
