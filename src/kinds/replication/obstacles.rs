//! The keys and devices with which an instance cannot be replicated, or cannot fail over by itself. Pure.

use std::collections::{BTreeMap, BTreeSet};

use super::{INTERVAL, MAX_LOSS, MEMBERS, MODE, ReplicationSettings};
use crate::registry::Problem;
use seedbed_model::{ClusterState, Code, Config, Key};

/// Whether the pools of a driver can send the changes since a snapshot.
pub fn sends_increments(driver: &str) -> bool {
    ["btrfs", "zfs"].contains(&driver)
}

/// The obstacles of an instance with these keys and devices, its own and inherited ones. `network_type` reads that of a
/// stored network.
pub fn obstacles<'a>(
    (config, devices): (&Config, &BTreeMap<String, Config>),
    state: &ClusterState,
    network_type: impl Fn(&str) -> Option<&'a str>,
) -> Vec<Problem> {
    let problem = |key: &str, text: String| Problem::in_value(Code::CannotStart, &["config", key], text);
    let Some(settings) = ReplicationSettings::of(config) else {
        let is_orphaned = config.value(MODE) == Some("auto") && config.value(MEMBERS).is_none();
        return Vec::from_iter(is_orphaned.then(|| problem(MODE, format!("`{MODE}: auto` needs `{MEMBERS}`"))));
    };
    let pools: BTreeSet<&str> = devices.values().filter_map(|device| device.value("pool")).collect();
    let of_pool = |pool: &str| {
        let driver = state.get(&Key::new("storage-pool", pool))?.spec.text("driver");
        let text = format!(
            "`{MEMBERS}` needs storage pools of the driver btrfs or zfs, because only these can send the changes since a snapshot; `{pool}` has the driver {driver}"
        );
        (!sends_increments(driver)).then(|| problem(MEMBERS, text))
    };
    let mut problems: Vec<Problem> = pools.into_iter().filter_map(of_pool).collect();
    if !settings.is_automatic {
        return problems;
    }
    if settings.max_loss <= settings.interval {
        problems.push(problem(MODE, format!("`{MODE}: auto` needs a `{MAX_LOSS}` that is longer than `{INTERVAL}`")));
    }
    let unguarded = devices.iter().filter_map(|(name, device)| Some((name, unguarded(device, &network_type)?)));
    problems.extend(
        unguarded.map(|(name, why)| problem(MODE, format!("`{MODE}: auto` does not allow the device `{name}`: {why}"))),
    );
    problems
}

/// Why the guard cannot cut a device off, or the standby would lack it.
fn unguarded<'a>(device: &Config, network_type: impl Fn(&str) -> Option<&'a str>) -> Option<&'static str> {
    let is_bridged = match device.value("network") {
        Some(network) => network_type(network).is_none_or(|kind| ["", "bridge"].contains(&kind)),
        None => device.value("nictype") == Some("bridged"),
    };
    match device.value("type")? {
        "nic" if !is_bridged => Some("only an interface on a bridge can be cut off when the lease ends"),
        "disk" if device.value("pool").is_none() => Some("a path of the host is not replicated"),
        "nic" | "disk" | "none" => None,
        _ => Some("it belongs to one machine"),
    }
}
