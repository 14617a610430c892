//! Exclusive ownership: what an object has beyond its declaration, and that no server has set by itself.

use serde_json::{Value, json};

use crate::custom_volume::VolumeName;
use crate::directives::{EXCLUSIVE, OWNERSHIP};
use crate::storage_pool::StoragePool;
use crate::tables::key_table::is_secret_key;
use crate::tables::treatment::KeyTreatment;
use crate::{Resource as _, directives, secrets};
use seedbed_model::{ClusterState, Config, Object, Spec};

const PROFILES: &str = "profiles";
const DEVICES: &str = "devices";

/// The lists that count as empty when a declaration leaves them out.
const LISTS: [&str; 6] = ["ingress", "egress", "ports", "backends", "entries", "addresses"];

/// Whether a declaration says `ownership: exclusive`.
pub fn is_exclusive(declared: &Spec) -> bool {
    declared.text(OWNERSHIP) == EXCLUSIVE
}

/// Removes from `spec` what the object has beyond a declaration with exclusive ownership. An instance gets the default profile.
pub fn remove_undeclared(spec: &mut Spec, stored: &Object, declared: &Spec, state: &ClusterState) {
    let Some(kind) = crate::of(&stored.key).filter(|_| is_exclusive(declared)) else { return };
    let chosen = kind.filled_in(&stored.key, declared, &stored.spec);
    let declared_keys = declared.config();
    for (name, value) in stored.spec.config().iter() {
        let is_declared = declared_keys.contains_key(name) || secrets::marked(declared).any(|marked| marked == name);
        // Without `none`, a bridge would get a subnet.
        let is_subnet = kind.handling().subnets.contains(&name.as_str());
        let stays = is_declared || is_subnet || chosen.contains(name) || is_inherited(stored, name, value, state);
        if !stays && is_removable(stored, name) {
            secrets::take(spec, name);
        }
    }
    if let Some(Value::Object(devices)) = spec.0.get_mut(DEVICES) {
        devices.retain(|name, _| declared.0.get(DEVICES).is_some_and(|all| all.get(name).is_some()));
    }
    let is_declared =
        |field: &str| declared.0.get(field).and_then(Value::as_array).is_some_and(|list| !list.is_empty());
    spec.0.retain(|field, _| !LISTS.contains(&field.as_str()) || is_declared(field));
    if let Some(profiles) = spec.0.get_mut(PROFILES) {
        // A stored declaration has no empty list, so it does not tell whether an instance was declared without profiles.
        let usual = if *profiles == json!([]) { json!([]) } else { json!(["default"]) };
        *profiles = declared.0.get(PROFILES).cloned().unwrap_or(usual);
    }
}

/// The keys of a member that a declaration with exclusive ownership removes, unless it has them.
pub fn removable_keys(stored: &Object, own: &Config) -> Config {
    let mut removable = own.clone();
    removable.retain(|name, _| is_removable(stored, name));
    removable
}

fn is_removable(stored: &Object, name: &str) -> bool {
    let entities = crate::of(&stored.key).map(|kind| kind.entities(&stored.spec)).unwrap_or_default();
    // An export of these kinds leaves a secret out without listing it, so one that was declared is unset only by an empty value.
    let was_declared_secret = is_secret_key(name)
        && !directives::has(&stored.key, directives::SECRETS)
        && stored.applied.as_ref().is_some_and(|applied| applied.config().contains_key(name));
    !KeyTreatment::of(&entities, name).may_be_set_by_server() && !was_declared_secret
}

/// Whether a server has copied a key into a new object: from the defaults of its pool, or from its OCI image.
fn is_inherited(stored: &Object, name: &str, value: &str, state: &ClusterState) -> bool {
    if name.starts_with("environment.") {
        return stored.spec.config_entries().any(|entry| entry == ("image.type", "oci"));
    }
    if name == "ipv4.nat" || name == "ipv6.nat" {
        return stored.spec.text("type") == "ovn" && value == "true";
    }
    let pool = VolumeName::of(&stored.key).and_then(|volume| state.get(&StoragePool::key(volume.pool)));
    pool.is_some_and(|pool| pool.spec.config().value(&format!("volume.{name}")) == Some(value))
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::Key;

    fn left(kind: &str, stored: Value, declared: Value) -> Value {
        let spec = |value: Value| Spec::of(&value).expect("a spec");
        let stored = Object { spec: spec(stored), ..Object::blank(Key::new(kind, "a")) };
        let mut left = stored.spec.clone();
        remove_undeclared(&mut left, &stored, &spec(declared), &ClusterState::default());
        Value::Object(left.0)
    }

    #[test]
    fn what_users_have_added_goes_and_what_the_server_has_set_stays() {
        let stored = json!({
            "profiles": ["default", "root-access"],
            "config": {"limits.cpu": "1", "security.privileged": "true", "image.os": "debian", "volatile.uuid": "1"},
            "devices": {"host": {"type": "disk", "source": "/", "path": "/host"}},
        });
        let declared = json!({"ownership": "exclusive", "config": {"limits.cpu": "1"}});
        let expected = json!({
            "profiles": ["default"], "config": {"limits.cpu": "1", "image.os": "debian", "volatile.uuid": "1"}, "devices": {},
        });
        assert_eq!(left("instance", stored.clone(), declared), expected);
        assert_eq!(left("instance", stored.clone(), json!({"ownership": "shared"})), stored);
    }

    #[test]
    fn a_chosen_subnet_stays_and_an_undeclared_rule_goes() {
        let exclusive = json!({"ownership": "exclusive"});
        let bridge = json!({"config": {"ipv4.address": "10.1.0.1/24", "ipv4.nat": "true", "dns.mode": "none"}});
        let expected = json!({"config": {"ipv4.address": "10.1.0.1/24", "ipv4.nat": "true"}});
        assert_eq!(left("network", bridge, exclusive.clone()), expected);
        let isolated = json!({"config": {"ipv4.address": "none", "ipv6.address": "none"}});
        assert_eq!(left("network", isolated.clone(), exclusive.clone()), isolated);
        assert_eq!(left("network-acl", json!({"ingress": [{"action": "allow"}]}), exclusive), json!({}));
    }
}
