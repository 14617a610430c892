//! Keys and devices with which a container cannot start in this version, because leaving them out silently would make it less
//! safe or break it.

use std::collections::BTreeMap;

use super::without_effect;
use crate::kinds::registry::Problem;
use crate::kinds::tables::value::read_bool;
use crate::model::Config;

/// What every variable of a container is called: `environment.LANG`.
pub const ENVIRONMENT: &str = "environment.";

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

/// All of them. No message contains the value of a variable, which may be secret.
pub fn unsupported(config: &Config, devices: &BTreeMap<String, Config>) -> Vec<Problem> {
    let at = |name: &str, text: String| Problem::at_value("SB032", &["config", name], text);
    let mut problems = Vec::new();
    if config.value("security.privileged").and_then(read_bool) == Some(true) {
        let text = "privileged containers are not supported: their root would be that of the machine";
        problems.push(at("security.privileged", text.to_owned()));
    }
    let is_set = |name: &&str| config.value(name).is_some_and(|value| read_bool(value) != Some(false));
    problems.extend(RELIED_UPON.into_iter().filter(is_set).map(|name| at(name, format!("`{name}` is not supported"))));
    for (name, value) in config.iter() {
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
    let mut warnings = without_effect::warnings(config, devices);
    warnings.retain(|warning| problems.iter().all(|refused| refused.path != warning.path));
    problems.extend(warnings);
}

fn of_device(name: &str, device: &Config) -> Vec<Problem> {
    let has = |key: &&str| device.value(key).is_some_and(|value| value != "none" && read_bool(value) != Some(false));
    let is_off = |key: &&str| device.value(key).and_then(read_bool) == Some(false);
    let detached = ["attached", "connected"].into_iter().filter(is_off);
    let mut faults: Vec<(&str, String)> =
        detached.map(|key| (key, format!("`{key}: false` is not supported: remove the device"))).collect();
    faults.extend(OF_DISKS.into_iter().filter(has).map(|key| (key, format!("`{key}` is not supported for disks"))));
    match device.value("type") {
        None | Some("none" | "proxy") => {}
        Some("nic") => match device.value("nictype").filter(|kind| *kind != "bridged") {
            Some(kind) => {
                faults.push(("nictype", format!("interfaces of the type {kind} are not supported: use bridged")))
            }
            None => {
                let keys = OF_INTERFACES.into_iter().filter(has);
                faults.extend(keys.map(|key| (key, format!("`{key}` is not supported for interfaces"))));
            }
        },
        Some("disk") => faults.extend(of_disk(device)),
        Some(kind) => faults.push(("type", format!("devices of the type {kind} are not supported"))),
    }
    let problem = |(key, text)| Problem::at_value("SB032", &["devices", name, key], format!("device `{name}`: {text}"));
    faults.into_iter().map(problem).collect()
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
