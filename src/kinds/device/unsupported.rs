//! Keys and devices of a container that Seedbed refuses, and those that have no effect.

use std::collections::BTreeMap;

use super::low_level;
use crate::registry::Problem;
use crate::tables::capability;
use crate::unsupported::{self as table, ConfigMap};
use seedbed_model::{Code, Config, read_bool};

/// What every variable of a container is called: `environment.LANG`.
pub const ENVIRONMENT: &str = "environment.";

/// The types of the devices that are nodes of the machine.
pub const NODE_TYPES: [&str; 2] = ["unix-char", "unix-block"];

/// The types of the devices whose nodes the machine finds.
pub const QUERY_TYPES: [&str; 2] = ["gpu", "usb"];

/// So many keys without effect are reported.
const REPORTED_MAX: usize = 100;

const INSTANCE: ConfigMap<'_> = ("instance", &["instance"]);
/// The keys that devices of all types have.
const DEVICE: ConfigMap<'_> = ("device", &[]);

/// All that is refused. No message contains the value of a variable, which may be secret.
pub fn unsupported(config: &Config, devices: &BTreeMap<String, Config>) -> Vec<Problem> {
    let at = |name: &str, text: String| Problem::in_value(Code::UnsupportedInInstance, &["config", name], text);
    let mut problems = table::refused(INSTANCE, config, &["config"]);
    for (name, value) in config.iter() {
        problems
            .extend(low_level::fault(name, value).map(|fault| at(name, format!("`{}`: {fault}", name.escape_debug()))));
        let Some(variable) = name.strip_prefix(ENVIRONMENT) else { continue };
        let fault = if variable.is_empty() || variable.contains('=') || variable.contains(char::is_control) {
            "the name of a variable is not empty, and has no `=` and no control character"
        } else if value.contains(char::is_control) {
            "a variable cannot have a line break, a tab or another control character"
        } else {
            continue;
        };
        problems.push(at(name, format!("`{}`: {fault}", name.escape_debug())));
    }
    problems.extend(devices.iter().flat_map(|(name, device)| of_device(name, device)));
    problems
}

/// A warning for each key that is stored and does nothing to a container.
pub fn without_effect(config: &Config, devices: &BTreeMap<String, Config>) -> Vec<Problem> {
    let of_device = |(name, device): (&String, &Config)| {
        let mut found = map_of(device).map(|map| table::without_effect(map, device, &["devices", name]))?;
        let is_common = |key: &String| capability::of(DEVICE.0, key, device.value(key).unwrap_or_default()).is_some();
        found.retain(|warning| !warning.path.last().is_some_and(is_common));
        Some(found)
    };
    let own = table::without_effect(INSTANCE, config, &["config"]);
    own.into_iter().chain(devices.iter().filter_map(of_device).flatten()).take(REPORTED_MAX).collect()
}

/// Adds warnings about what a profile cannot give to containers. It is an error only once an instance inherits it.
pub fn add_profile_warnings(problems: &mut Vec<Problem>, config: &Config, devices: &BTreeMap<String, Config>) {
    let mut found = unsupported(config, devices);
    found.retain(|warning| problems.iter().all(|refused| refused.path != warning.path));
    let warning = |problem: Problem| problem.as_warning().helping("an instance that inherits this is refused");
    problems.extend(found.into_iter().map(warning));
    add_without_effect(problems, config, devices);
}

/// Adds warnings about keys that do nothing, unless they have a problem already.
pub fn add_without_effect(problems: &mut Vec<Problem>, config: &Config, devices: &BTreeMap<String, Config>) {
    let mut warnings = without_effect(config, devices);
    warnings.retain(|warning| problems.iter().all(|refused| refused.path != warning.path));
    problems.extend(warnings);
}

fn map_of(device: &Config) -> Option<ConfigMap<'static>> {
    match device.value("type")? {
        "disk" if device.value("path") == Some("/") => Some(("root-disk", &["device-disk"])),
        "disk" => Some(("disk", &["device-disk"])),
        "nic" if device.value("nictype").is_none_or(|kind| kind == "bridged") => Some(("nic", &["device-nic-bridged"])),
        "nic" if device.value("nictype") == Some("p2p") => Some(("nic", &["device-nic-p2p"])),
        "nic" => Some(("direct-nic", &["device-nic-macvlan", "device-nic-physical", "device-nic-routed"])),
        kind if NODE_TYPES.contains(&kind) => Some(("node", &["device-unix-char-block"])),
        _ => None,
    }
}

fn of_device(name: &str, device: &Config) -> Vec<Problem> {
    let maps = [DEVICE].into_iter().chain(map_of(device));
    let refused = maps.flat_map(|map| table::refused(map, device, &["devices", name]));
    let fault = match device.value("type") {
        Some("disk") => of_disk(device),
        Some("nic") => of_filters(device),
        _ => None,
    };
    let fault = fault.map(|(key, text)| Problem::in_value(Code::UnsupportedInInstance, &["devices", name, key], text));
    refused.chain(fault).map(|it| Problem { message: format!("device `{name}`: {}", it.message), ..it }).collect()
}

/// The keys of an interface that ask for a filter.
const FILTER_KEYS: [&str; 4] =
    ["security.acls", "security.ipv4_filtering", "security.ipv6_filtering", "security.mac_filtering"];

/// The first of the [`FILTER_KEYS`] that is in effect.
pub fn filter_key(nic: &Config) -> Option<&'static str> {
    FILTER_KEYS.into_iter().find(|key| nic.value(key).is_some_and(|value| read_bool(value) != Some(false)))
}

fn of_filters(nic: &Config) -> Option<(&'static str, String)> {
    const IPV4: &str = FILTER_KEYS[1];
    const ACTIONS: [&str; 2] = ["security.acls.default.egress.action", "security.acls.default.ingress.action"];
    let key = filter_key(nic)?;
    if nic.value("nictype") == Some("p2p") {
        return Some((key, format!("`{key}` is only for bridged interfaces")));
    }
    if nic.value(IPV4).and_then(read_bool) == Some(true) && nic.value("ipv4.address").is_none() {
        return Some((IPV4, format!("`{IPV4}` needs a fixed `ipv4.address`")));
    }
    let stateless = ACTIONS.into_iter().find(|key| nic.value(key) == Some("allow-stateless"));
    stateless.map(|key| (key, "interfaces are stateful: use allow".to_owned()))
}

fn of_disk(disk: &Config) -> Option<(&'static str, String)> {
    match (disk.value("path"), disk.value("pool"), disk.value("source")) {
        (Some("/"), ..) => None,
        (Some(path), ..) if path.split('/').any(|step| step == "..") => {
            Some(("path", "`path` cannot have `..`".to_owned()))
        }
        (_, Some(_), None) => Some(("pool", "`source` has to name a volume of the storage pool".to_owned())),
        (_, None, Some(source)) if !source.starts_with('/') => {
            Some(("source", format!("the source `{source}` is not supported: name a file or directory of the machine")))
        }
        _ => None,
    }
}
