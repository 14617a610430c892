//! Validation of instances: what is wrong by itself, what only their profiles show, and what this version does not have.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::InstanceSpec;
use super::complete::{effective, image_of, is_fingerprint, is_to_be_pulled};
use super::expand::{Expanded, expand_with};
use super::{traffic, volumes, without_effect};
use crate::host::{Cidr, RemoteImage};
use crate::kinds::device;
use crate::kinds::registry::Problem;
use crate::kinds::tables::value;
use crate::model::{ClusterState, Config, Key};

/// Keys without which a container would not be what its owner relies on.
const RELIED_UPON: [&str; 11] = [
    "raw.apparmor",
    "raw.idmap",
    "raw.lxc",
    "raw.seccomp",
    "security.protection.start",
    "security.syscalls.allow",
    "security.syscalls.blacklist",
    "security.syscalls.blacklist_compat",
    "security.syscalls.deny",
    "security.syscalls.deny_compat",
    "security.syscalls.whitelist",
];

/// The same for disks.
const OF_DISKS: [&str; 3] = ["raw.mount.options", "recursive", "source.snapshot"];

/// The same for interfaces.
const OF_INTERFACES: [&str; 7] = [
    "security.acls",
    "security.ipv4_filtering",
    "security.ipv6_filtering",
    "security.mac_filtering",
    "security.port_isolation",
    "vlan",
    "vlan.tagged",
];

/// All problems of an instance that are visible without the cluster.
pub fn check(key: &Key, spec: &InstanceSpec) -> Vec<Problem> {
    let fault = value::hostname_fault(&key.name);
    let name =
        |fault| Problem::at_value("SB018", &["name"], format!("`{}` cannot name an instance: {fault}", key.name));
    let mut problems: Vec<Problem> = fault.map(name).into_iter().collect();
    if RemoteImage::is_meant_by(&spec.image)
        && let Err(cause) = spec.image.parse::<RemoteImage>()
    {
        problems.push(Problem::at_value("SB018", &["image"], cause.to_string()));
    }
    problems.extend(device::check(&spec.devices));
    problems.extend(unsupported(&spec.config, &spec.devices));
    let mut warnings = without_effect::warnings(&spec.config, &spec.devices);
    warnings.retain(|warning| problems.iter().all(|refused| refused.path != warning.path));
    problems.extend(warnings);
    problems
}

/// The keys and devices of an instance together with those that its profiles have now.
pub fn expanded(key: &Key, spec: &InstanceSpec, state: &ClusterState) -> Expanded {
    let profile = |name: &String| {
        let profile = Key::in_project("profile", &key.project, name);
        state.get(&effective(&profile, state)).map(|profile| &profile.spec)
    };
    expand_with(spec, spec.profiles.iter().filter_map(profile))
}

/// The problems that only the objects show from which an instance inherits, and those that it uses.
pub fn check_with_others(key: &Key, spec: &InstanceSpec, state: &ClusterState) -> Vec<Problem> {
    let all = expanded(key, spec, state);
    let mut problems = volumes::check(key, &volumes::used(key, &all, state), state);
    match all.roots().count() {
        0 => problems.push(without_root("No root device could be found")),
        1 => {}
        _ => problems.push(without_root("It would have several root devices: give them one name")),
    }
    problems.extend(traffic::check(&all));
    problems.extend(impossible_addresses(key, &spec.devices, state));
    if !spec.image.is_empty()
        && !is_fingerprint(&spec.image)
        && !is_to_be_pulled(key, &spec.image, state)
        && let Err(missing) = image_of(key, &spec.image, state)
    {
        let problem = Problem::at_value("SB062", &["image"], missing.to_string()).as_warning();
        problems.push(problem.helping(format!("import it first: lxc image import FILE --alias {}", spec.image)));
    }
    problems
}

/// Addresses that the DHCP server of their network cannot give out. Only its own devices are looked at: others are checked with
/// their profile.
fn impossible_addresses(key: &Key, devices: &BTreeMap<String, Config>, state: &ClusterState) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (device, config) in devices.iter().filter(|(_, config)| config.value("type") == Some("nic")) {
        let network = config.value("network").or_else(|| config.value("parent")).unwrap_or_default();
        let stored = state.get(&effective(&Key::in_project("network", &key.project, network), state));
        let Some(given) = stored.map(|stored| stored.spec.config()) else { continue };
        let has_dhcp6 = is_on(&given, "ipv6.dhcp.stateful") && !is_off(&given, "ipv6.dhcp");
        for (field, gives) in [("ipv4.address", !is_off(&given, "ipv4.dhcp")), ("ipv6.address", has_dhcp6)] {
            let Some(address) = config.value(field).filter(|address| *address != "none") else { continue };
            let subnet: Option<Cidr> = given.value(field).and_then(|subnet| subnet.parse().ok());
            let parsed: Option<IpAddr> = address.parse().ok();
            let is_within = subnet.zip(parsed).is_some_and(|(subnet, address)| subnet.contains(address));
            let (code, text) = if !is_within {
                ("SB115", format!("Device IP address \"{address}\" not within network \"{network}\" subnet"))
            } else if !gives {
                ("SB022", format!("Cannot specify \"{field}\" when DHCP is disabled on network \"{network}\""))
            } else {
                continue;
            };
            problems.push(Problem::at_value(code, &["devices", device, field], text));
        }
    }
    problems
}

fn without_root(text: &str) -> Problem {
    let help =
        "one disk has the path /, in the profile `default` or in the instance: root: {type: disk, path: /, pool: POOL}";
    Problem::at_value("SB076", &["devices"], text).helping(help)
}

/// Why an existing instance cannot become another one.
pub fn edit(old: &InstanceSpec, new: &InstanceSpec) -> Vec<Problem> {
    let differs = |old: &str, new: &str| !old.is_empty() && old != new;
    let mut fixed = Vec::new();
    if is_fingerprint(&old.image) && old.image != new.image {
        fixed.push(("image", "its root was made from another image"));
    }
    if differs(&old.architecture, &new.architecture) {
        fixed.push(("architecture", "its programs are made for another processor"));
    }
    let problem = |(field, why): (&str, &str)| {
        Problem::at_value("SB061", &[field], format!("`{field}` cannot be changed: {why}"))
            .helping("make another instance, or delete this one and create it again")
    };
    fixed.into_iter().map(problem).collect()
}

/// Keys and devices, inherited ones included, that this version does not have and that cannot be left out silently.
pub fn unsupported(config: &Config, devices: &BTreeMap<String, Config>) -> Vec<Problem> {
    let at = |name: &str, text: String| Problem::at_value("SB032", &["config", name], text);
    let mut problems = Vec::new();
    if is_on(config, "security.privileged") {
        let text = "privileged containers are not supported: their root would be that of the machine";
        problems.push(at("security.privileged", text.to_owned()));
    }
    let relied_upon = RELIED_UPON.into_iter().filter(|name| config.value(name).is_some() && !is_off(config, name));
    problems.extend(relied_upon.map(|name| at(name, format!("`{name}` is not supported"))));
    problems.extend(devices.iter().filter_map(|(name, device)| unsupported_device(name, device)));
    problems
}

fn unsupported_device(name: &str, device: &Config) -> Option<Problem> {
    let at = |key: &str, text: String| {
        Some(Problem::at_value("SB032", &["devices", name, key], format!("device `{name}`: {text}")))
    };
    let has =
        |key: &&str| device.value(key).is_some_and(|value| value != "none" && value::read_bool(value) != Some(false));
    if let Some(key) = ["attached", "connected"].into_iter().find(|key| is_off(device, key)) {
        return at(key, format!("`{key}: false` is not supported: remove the device"));
    }
    if let Some(key) = OF_DISKS.into_iter().find(has) {
        return at(key, format!("`{key}` is not supported for disks"));
    }
    match device.value("type")? {
        "none" | "proxy" => None,
        "nic" => {
            let kind = device.value("nictype").filter(|kind| *kind != "bridged");
            if let Some(kind) = kind {
                return at("nictype", format!("interfaces of the type {kind} are not supported: use bridged"));
            }
            let key = OF_INTERFACES.into_iter().find(has)?;
            at(key, format!("`{key}` is not supported for interfaces"))
        }
        "disk" if device.value("path") == Some("/") => None,
        "disk" if device.value("pool").is_some() => match device.value("source") {
            Some(_) => None,
            None => at("pool", "`source` has to name a volume of the storage pool".to_owned()),
        },
        "disk" => {
            let source = device.value("source").filter(|source| !source.starts_with('/'))?;
            at("source", format!("the source `{source}` is not supported: name a file or directory of the machine"))
        }
        kind => at("type", format!("devices of the type {kind} are not supported")),
    }
}

/// Whether a boolean key is set and true.
pub fn is_on(config: &Config, name: &str) -> bool {
    config.value(name).and_then(value::read_bool) == Some(true)
}

/// Whether a boolean key is set and false.
pub fn is_off(config: &Config, name: &str) -> bool {
    config.value(name).and_then(value::read_bool) == Some(false)
}
