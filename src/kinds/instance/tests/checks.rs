//! What is refused, and how images are found.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::spec;
use crate::instance::{Instance, InstanceSpec};
use crate::registry::seeded_rng::SeededRng;
use crate::registry::{Completion, Kind, Problem, Resource};
use seedbed_model::{ClusterState, Key, Object, Severity, Spec};

fn typed(value: Value) -> InstanceSpec {
    spec(value).read().expect("a spec")
}

fn key() -> Key {
    Key::new("instance", "c1")
}

fn shown(problems: &[Problem]) -> Vec<String> {
    let word = |severity| if severity == Severity::Error { "error" } else { "warning" };
    problems.iter().map(|it| format!("{} {} {}", word(it.severity), it.code, it.path.join("/"))).collect()
}

fn checked(name: &str, value: Value) -> Vec<String> {
    shown(&Resource::check(&Instance, &Key::new("instance", name), &typed(value), &BTreeMap::new()))
}

#[test]
fn names_are_host_names() {
    for name in ["web1", "a-b"] {
        assert_eq!(checked(name, json!({})), [""; 0], "{name}");
    }
    for name in ["", "a_b", "12", "-a", "a.b"] {
        assert_eq!(checked(name, json!({})), ["error SB018 name"], "{name}");
    }
}

#[test]
fn what_this_version_does_not_have_is_refused_or_told() {
    let device = |device: Value| json!({"devices": {"d": device}});
    for (value, expected) in [
        (json!({"config": {"security.privileged": "false", "volatile.eth0.hwaddr": "x"}}), ""),
        (json!({"config": {"security.privileged": "true", "raw.lxc": "lxc.cap.drop ="}}), ""),
        (json!({"config": {"raw.idmap": "both 1000"}}), "error SB032 config/raw.idmap"),
        (json!({"config": {"limits.cpu.allowance": "10%"}}), "warning SB032 config/limits.cpu.allowance"),
        (json!({"config": {"limits.cpu.priority": "3"}}), "warning SB032 config/limits.cpu.priority"),
        (json!({"config": {"security.syscalls.deny": "ptrace"}}), "error SB032 config/security.syscalls.deny"),
        (
            device(json!({"type": "nic", "network": "lan", "queue.tx.length": "9"})),
            "warning SB032 devices/d/queue.tx.length",
        ),
        (
            device(json!({"type": "disk", "source": "/v", "path": "/v", "raw.mount.options": "ro"})),
            "error SB032 devices/d/raw.mount.options",
        ),
        (device(json!({"type": "tpm", "path": "/dev/tpm0"})), "error SB032 devices/d/type"),
        (device(json!({"type": "gpu", "gputype": "sriov"})), "error SB032 devices/d/gputype"),
        (device(json!({"type": "nic", "nictype": "macvlan", "parent": "eth0", "vlan": "7"})), ""),
        (device(json!({"type": "nic", "nictype": "sriov", "parent": "eth0"})), "error SB032 devices/d/nictype"),
        (device(json!({"type": "nic", "network": "lan", "ipv4.address": "10.0.0.9"})), ""),
        (device(json!({"type": "nic", "network": "lan", "vlan": "7"})), "error SB032 devices/d/vlan"),
        (device(json!({"type": "disk", "pool": "data", "path": "/v"})), "error SB032 devices/d/pool"),
        (device(json!({"type": "disk", "pool": "data", "source": "v", "path": "/v"})), ""),
    ] {
        let words = value.to_string();
        assert_eq!(checked("c1", value).join("; "), expected, "{words}");
    }
}

/// A cluster with these objects of the default project.
fn cluster(objects: &[(&str, &str, Value)]) -> ClusterState {
    let object = |(kind, name, value): &(&str, &str, Value)| {
        let key = Key::new(kind, name);
        (key.clone(), Object { spec: spec(value.clone()), ..Object::blank(key) })
    };
    ClusterState { objects: objects.iter().map(object).collect(), ..ClusterState::default() }
}

#[test]
fn a_root_disk_is_needed_once_the_profiles_are_known() {
    let root = json!({"devices": {"root": {"type": "disk", "path": "/", "pool": "data"}}});
    let check = |state: &ClusterState, value: Value| {
        shown(&Kind::check_with_others(&Instance, &key(), &spec(value), &mut &*state))
    };
    let (without, with) = (cluster(&[]), cluster(&[("profile", "default", root.clone())]));
    assert_eq!(check(&without, json!({})), ["error SB076 devices"]);
    assert_eq!(check(&with, json!({})), [""; 0]);
    assert_eq!(check(&without, root), [""; 0]);
    let other = json!({"devices": {"disk0": {"type": "disk", "path": "/", "pool": "data"}}});
    assert_eq!(check(&with, other), ["error SB076 devices"], "two roots");
}

#[test]
fn an_address_is_one_that_its_network_gives_out() {
    let network = |config: Value| cluster(&[("network", "lan", json!({ "config": config }))]);
    let both = json!({"ipv4.address": "10.0.0.1/24", "ipv6.address": "fd42::1/64", "ipv6.dhcp.stateful": "true"});
    let check = |state: &ClusterState, family: &str, address: &str| {
        let root = json!({"type": "disk", "path": "/", "pool": "data"});
        let nic = json!({"type": "nic", "network": "lan", (format!("{family}.address")): address});
        let value = json!({"devices": {"root": root, "eth0": nic}});
        shown(&Kind::check_with_others(&Instance, &key(), &spec(value), &mut &*state)).join("; ")
    };
    for (family, address, expected) in [
        ("ipv4", "10.0.0.9", ""),
        ("ipv4", "none", ""),
        ("ipv4", "10.0.1.9", "error SB115 devices/eth0/ipv4.address"),
        ("ipv6", "fd42::9", ""),
        ("ipv6", "fd43::9", "error SB115 devices/eth0/ipv6.address"),
    ] {
        assert_eq!(check(&network(both.clone()), family, address), expected, "{address}");
    }
    let without = network(json!({"ipv4.address": "10.0.0.1/24", "ipv4.dhcp": "false", "ipv6.address": "fd42::1/64"}));
    assert_eq!(check(&without, "ipv4", "10.0.0.9"), "error SB022 devices/eth0/ipv4.address");
    assert_eq!(check(&without, "ipv6", "fd42::9"), "error SB022 devices/eth0/ipv6.address", "clients choose their own");
    assert_eq!(check(&cluster(&[]), "ipv4", "10.0.0.9"), "", "a bridge that the cluster does not manage");
}

fn completed(value: Value, held: Option<&Spec>, applied: Option<&Spec>, state: &ClusterState) -> InstanceSpec {
    let mut typed = typed(value);
    let (key, mut rng) = (key(), SeededRng::new(1));
    Resource::complete(
        &Instance,
        &mut typed,
        &mut Completion { key: &key, held, applied, around: &mut &*state, rng: &mut rng },
    );
    typed
}

#[test]
fn an_alias_becomes_the_fingerprint_that_it_stands_for_and_stays_that() {
    let (old, new) = ("a".repeat(64), "b".repeat(64));
    let image = |aliases: Value| json!({"architecture": "x86_64", "aliases": aliases});
    let before = cluster(&[("image", &old, image(json!({"busybox": ""})))]);
    let asked = json!({"image": "busybox"});
    let made = completed(asked.clone(), None, None, &before);
    assert_eq!((&made.image, made.architecture.as_str()), (&old, "x86_64"));
    let after = cluster(&[("image", &old, image(json!({}))), ("image", &new, image(json!({"busybox": ""})))]);
    let (held, applied) = (Spec::of(&made).expect("a spec"), spec(asked.clone()));
    assert_eq!(completed(asked.clone(), Some(&held), Some(&applied), &after).image, old, "the alias has moved on");
    assert_eq!(completed(asked, None, None, &after).image, new);
    let unknown = json!({"image": "debian"});
    let waits = completed(unknown.clone(), None, None, &after);
    assert_eq!(waits.image, "debian");
    let told = Kind::check_with_others(&Instance, &key(), &spec(unknown), &mut &after);
    assert!(shown(&told).contains(&"warning SB062 image".to_owned()), "{told:?}");
    let other = completed(json!({"image": new}), Some(&held), Some(&applied), &after);
    assert_eq!(shown(&Resource::edit(&Instance, &made, &other)), ["error SB061 image"]);
}

#[test]
fn the_keys_of_the_image_come_once_and_declared_ones_win() {
    let fingerprint = "a".repeat(64);
    let image =
        json!({"architecture": "x86_64", "aliases": {"base": ""}, "properties": {"os": "Debian", "release": "12"}});
    let state = cluster(&[("image", &fingerprint, image)]);
    let declared = json!({"image": "base", "config": {"image.os": "Mine"}});
    let made = completed(declared.clone(), None, None, &state);
    assert_eq!(json!(made.config), json!({"image.os": "Mine", "image.release": "12"}));
    let (held, applied) = (Spec::of(&made).expect("a spec"), spec(declared));
    assert!(completed(json!({"image": "base"}), Some(&held), Some(&applied), &state).config.is_empty(), "unset since");
    let pinned = completed(json!({"image": fingerprint, "architecture": "x86_64"}), None, None, &state);
    assert_eq!(pinned.config.value("image.os"), Some("Debian"));
}
