//! Keys that are stored and do nothing to a container. They are told: when a manifest is checked, and in the instance's condition.
//!
//! What is listed here is what works, so that a key that is new in the key table is never ignored silently.

use std::collections::BTreeMap;

use crate::kinds::registry::Problem;
use crate::kinds::tables::key_table;
use crate::kinds::tables::value::read_bool;
use crate::model::Config;

/// So many keys are told.
const REPORTED_MAX: usize = 100;

/// Keys of instances that work, or are only notes. A final dot stands for all that begin so.
const OF_INSTANCES: &[&str] = &[
    "boot.autostart",
    "boot.autostart.",
    "boot.host_shutdown_timeout",
    "boot.stop.priority",
    "cloud-init.network-config",
    "cloud-init.user-data",
    "cloud-init.vendor-data",
    "cluster.evacuate",
    "environment.",
    "image.",
    "limits.cpu",
    "limits.memory",
    "limits.processes",
    "security.devlxd",
    "security.guestapi",
    "security.idmap.isolated",
    "security.nesting",
    "security.protection.delete",
    "snapshots.expiry",
    "snapshots.pattern",
    "snapshots.schedule",
    "snapshots.schedule.stopped",
    "user.",
    "volatile.",
];
/// Those of them that do not work with this in their value.
const EXCEPTIONS: [(&str, &str); 2] = [("snapshots.pattern", "{"), ("snapshots.schedule", "@startup")];
const OF_DEVICES: &[&str] = &["attached", "connected", "type", "user."];
const OF_ROOTS: &[&str] = &["path", "pool", "size"];
const OF_DISKS: &[&str] = &["optional", "path", "pool", "readonly", "required", "shift", "source"];
const OF_INTERFACES: &[&str] = &[
    "host_name",
    "hwaddr",
    "ipv4.address",
    "ipv6.address",
    "limits.egress",
    "limits.ingress",
    "limits.max",
    "mtu",
    "name",
    "network",
    "nictype",
    "parent",
];

/// A warning for each such key.
pub fn warnings(config: &Config, devices: &BTreeMap<String, Config>) -> Vec<Problem> {
    let excepted = EXCEPTIONS.into_iter().filter(|(key, part)| config.value(key).is_some_and(|it| it.contains(part)));
    let own = idle(config, "instance", OF_INSTANCES).chain(excepted.map(|(key, _)| key)).map(|key| vec!["config", key]);
    let of_devices = devices.iter().flat_map(|(name, device)| {
        let working = match device.value("type") {
            Some("disk") if device.value("path") == Some("/") => Some(("device-disk", OF_ROOTS)),
            Some("disk") => Some(("device-disk", OF_DISKS)),
            Some("nic") => Some(("device-nic-bridged", OF_INTERFACES)),
            Some(_) | None => None,
        };
        let keys = working.into_iter().flat_map(move |(entity, working)| idle(device, entity, working));
        keys.filter(|key| !is_listed(key, OF_DEVICES)).map(move |key| vec!["devices", name.as_str(), key])
    });
    let warn = |path: Vec<&str>| {
        let text = format!("`{}` is kept and has no effect on containers", path[1..].join("."));
        Problem::at_key("SB032", &path, text).as_warning()
    };
    own.chain(of_devices).take(REPORTED_MAX).map(warn).collect()
}

/// Unknown keys are errors elsewhere. What is not there is off, except for the use of swap.
fn idle<'a>(
    config: &'a Config,
    entity: &'static str,
    working: &'static [&'static str],
) -> impl Iterator<Item = &'a str> {
    let is_set = move |key: &&str| {
        config.value(key).is_some_and(|value| read_bool(value) != Some(false) || key.starts_with("limits."))
    };
    let is_idle = move |key: &&str| !is_listed(key, working) && key_table::lookup(entity, key).is_some();
    config.keys().map(String::as_str).filter(is_set).filter(is_idle)
}

fn is_listed(key: &str, list: &[&str]) -> bool {
    list.iter().any(|listed| if listed.ends_with('.') { key.starts_with(listed) } else { key == *listed })
}
