//! The settings of an instance on its way into kept data and back, as the bodies of requests. Pure.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use super::instance::{CLOUD_INIT_ID, KEPT_SETTINGS, is_declarable};
use seedbed_kinds::data::DELETE_PROTECTION;
use seedbed_model::{Config, decode};

/// The templates that the next start renders. A rename would replace those of the first start.
const APPLY_TEMPLATE: &str = "volatile.apply_template";
/// What an instance has of its image, and what describes its files.
const OF_ROOT: [&str; 3] = ["volatile.", "image.", "oci."];
/// The inherited keys that the rules of a project ask for, or that decide who owns the files.
const INHERITED: [&str; 3] = ["limits.", "security.", "raw.idmap"];
/// The fields of an answer that are its settings.
const FIELDS: [&str; 6] = ["architecture", "description", "ephemeral", "profiles", "devices", "config"];

fn config(answer: &Value, field: &str) -> Config {
    decode::value(&answer[field]).unwrap_or_default()
}

fn settings(answer: &Value) -> Value {
    let fields = FIELDS.iter().filter_map(|field| Some(((*field).to_owned(), answer.get(field)?.clone())));
    Value::Object(fields.collect())
}

/// The keys that a rename changes.
pub fn changed_by_rename(instance: &Value) -> Config {
    let mut keys = config(instance, "config");
    keys.retain(|name, _| [CLOUD_INIT_ID, APPLY_TEMPLATE].contains(&name.as_str()));
    keys
}

pub fn is_detached(instance: &Value) -> bool {
    instance["config"].get(KEPT_SETTINGS).is_some()
}

/// An instance that uses nothing but its pool, holds no address, and does nothing by itself.
pub fn detached(instance: &Value) -> Value {
    let mut keys = config(instance, "expanded_config");
    keys.retain(|name, _| INHERITED.iter().any(|start| name.starts_with(start)));
    let mut keys = keys.overlaid(&config(instance, "config"));
    keys.retain(|name, _| !name.starts_with("snapshots.schedule") && name != DELETE_PROTECTION);
    keys.insert("boot.autostart".to_owned(), "false".to_owned());
    keys.insert(KEPT_SETTINGS.to_owned(), settings(instance).to_string());

    let mut root: Map<String, Value> = instance["expanded_devices"].as_object().cloned().unwrap_or_default();
    root.retain(|_, device| device["type"] == "disk" && device["path"] == "/");
    let mut body = settings(instance);
    body["profiles"] = json!([]);
    body["devices"] = Value::Object(root);
    body["config"] = json!(keys);
    body
}

/// The answer about a kept object, with the settings that it had.
pub fn former(kept: &Value, before_rename: &Config) -> Value {
    let mut answer = kept.clone();
    let saved = kept["config"][KEPT_SETTINGS].as_str().and_then(|text| decode::text::<Map<String, Value>>(text).ok());
    let Some((saved, fields)) = saved.zip(answer.as_object_mut()) else { return answer };
    fields.extend(saved);
    // Somebody may have started it meanwhile, so only the server knows the state of its files.
    let is_state = |name: &str| name.starts_with("volatile.") && !is_declarable(name);
    let mut keys = config(&answer, "config");
    keys.retain(|name, _| !is_state(name) && name != CLOUD_INIT_ID);
    keys.extend(config(kept, "config").0.into_iter().filter(|(name, _)| is_state(name) && name != APPLY_TEMPLATE));
    answer["config"] = json!(keys.overlaid(before_rename));
    answer
}

/// The settings of an instance for another root: a kept one as [`former`] gives it, or else a new one. `declared` has the keys
/// of its manifest, which stay whatever their names are.
pub fn with_root(instance: &Value, root: Option<&Value>, declared: &BTreeSet<String>) -> Value {
    let is_of_root = |name: &String| {
        let stays = declared.contains(name) || is_declarable(name) && name != CLOUD_INIT_ID;
        !stays && OF_ROOT.iter().any(|start| name.starts_with(start))
    };
    let mut keys = config(instance, "config");
    keys.retain(|name, _| !is_of_root(name));
    let of_root = root.map(|root| config(root, "config")).unwrap_or_default();
    keys.extend(of_root.0.into_iter().filter(|(name, _)| is_of_root(name)));
    let mut body = settings(instance);
    body["config"] = json!(keys);
    body
}

/// Whether cloud-init reads other data from the second settings, so that the server gives the instance a new id.
pub fn has_other_seed(before: &Value, after: &Value) -> bool {
    let seed = |settings: &Value| {
        let mut keys = config(settings, "config");
        keys.retain(|name, _| ["user-data", "vendor-data", "network-config"].iter().any(|end| name.ends_with(end)));
        keys
    };
    seed(before) != seed(after)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn instance() -> Value {
        json!({
            "profiles": ["web"], "description": "shop", "devices": {"eth0": {"type": "nic", "network": "br0"}},
            "expanded_devices": {"eth0": {"type": "nic"}, "root": {"type": "disk", "path": "/", "pool": "main"}},
            "config": {
                "boot.autostart": "true", "snapshots.schedule": "@daily", "image.os": "one", "oci.cwd": "/srv",
                "volatile.eth0.hwaddr": "00:16:3e:00:00:01", "volatile.uuid": "u1", CLOUD_INIT_ID: "c1",
            },
            "expanded_config": {"limits.memory": "1GiB", "user.inherited": "1"},
        })
    }

    #[test]
    fn a_detached_instance_has_only_its_root_and_gets_all_settings_back() {
        let mut kept = detached(&instance());
        assert_eq!(kept["profiles"], json!([]));
        assert_eq!(kept["devices"], json!({"root": {"type": "disk", "path": "/", "pool": "main"}}));
        let keys = config(&kept, "config");
        let values =
            ["boot.autostart", "snapshots.schedule", "limits.memory", "user.inherited"].map(|key| keys.value(key));
        assert_eq!(values, [Some("false"), None, Some("1GiB"), None]);

        // What the server does for the rename, and for the removed interface.
        kept["config"][CLOUD_INIT_ID] = json!("c2");
        kept["config"][APPLY_TEMPLATE] = json!("rename");
        kept["config"].as_object_mut().expect("keys").remove("volatile.eth0.hwaddr");
        assert_eq!(former(&kept, &changed_by_rename(&instance())), settings(&instance()));
    }

    #[test]
    fn another_root_brings_its_own_keys_and_gets_the_mac_address() {
        let declared = BTreeSet::from(["oci.cwd".to_owned()]);
        let mut expected = json!({
            "boot.autostart": "true", "snapshots.schedule": "@daily", "oci.cwd": "/srv",
            "volatile.eth0.hwaddr": "00:16:3e:00:00:01",
        });
        assert_eq!(with_root(&instance(), None, &declared)["config"], expected);

        let root = json!({"config": {"image.os": "zero", "oci.cwd": "/", "volatile.uuid": "u0", "user.old": "1"}});
        expected["image.os"] = json!("zero");
        expected["volatile.uuid"] = json!("u0");
        assert_eq!(with_root(&instance(), Some(&root), &declared)["config"], expected);
    }
}
