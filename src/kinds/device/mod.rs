//! Devices of instances and profiles: the keys of each type, and the combinations that LXD refuses.

pub mod hazards;
mod lint;
mod low_level;
pub mod products;
mod proxy;
mod rules;
pub mod unsupported;

use std::collections::BTreeMap;

use crate::acl_rule::ACLS;
use crate::custom_volume::VolumeName;
use crate::registry::check::wrong_value;
use crate::registry::{Need, Problem};
use crate::tables::key_table;
use seedbed_model::{Code, Config, Key, ProjectName};

pub use lint::lint;

/// The keys of an interface that cannot change while it exists.
pub const FIXED_OF_INTERFACES: [&str; 7] = ["host_name", "hwaddr", "mtu", "name", "network", "parent", "type"];

/// The types of devices.
pub const TYPES: [&str; 12] = [
    "none",
    "nic",
    "disk",
    "unix-char",
    "unix-block",
    "usb",
    "gpu",
    "infiniband",
    "proxy",
    "unix-hotplug",
    "tpm",
    "pci",
];
const NIC_TYPES: [&str; 8] = ["bridged", "macvlan", "sriov", "physical", "p2p", "ipvlan", "routed", "ovn"];
const GPU_TYPES: [&str; 5] = ["physical", "mdev", "mig", "sriov", "native-context"];

/// Keys of every type, in addition to those of the key table.
pub const COMMON: [&str; 6] = ["type", "nictype", "gputype", "maas.subnet.ipv4", "maas.subnet.ipv6", "optional"];

/// Keys that the managed network determines when a device refers to one.
const OF_THE_NETWORK: [&str; 5] = ["nictype", "parent", "mtu", "maas.subnet.ipv4", "maas.subnet.ipv6"];

/// The keys of devices with certain field values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shape {
    /// The deciding fields, `type` first; an empty value stands for an absent field.
    pub when: Vec<(&'static str, &'static str)>,
    /// The entities of the key table with the keys of the device; empty when they are unknown.
    pub entities: Vec<&'static str>,
}

/// The shapes of all devices.
pub fn shapes() -> Vec<Shape> {
    let shape = |kind: &'static str, field: &'static str, variant: &'static str| {
        let config = Config::from([("type", kind), (field, variant)]);
        let when = if field == "type" { vec![("type", kind)] } else { vec![("type", kind), (field, variant)] };
        Shape { when, entities: entities(kind, &config) }
    };
    let plain = TYPES.into_iter().filter(|kind| !matches!(*kind, "nic" | "gpu")).map(|kind| shape(kind, "type", kind));
    let nics = NIC_TYPES.into_iter().chain([""]).map(|variant| shape("nic", "nictype", variant));
    let gpus = GPU_TYPES.into_iter().chain([""]).map(|variant| shape("gpu", "gputype", variant));
    plain.chain(nics).chain(gpus).collect()
}

/// Problems beyond this number are not reported.
const PROBLEMS_MAX: usize = 1_000;

/// All problems of the devices of one object: of each of them, and between them.
pub fn check(devices: &BTreeMap<String, Config>) -> Vec<Problem> {
    let mut problems: Vec<Problem> =
        devices.iter().flat_map(|(name, config)| check_one(name, config)).take(PROBLEMS_MAX).collect();
    problems.extend(check_paths(devices).into_iter().take(PROBLEMS_MAX));
    problems.extend(rules::interface_names(devices).into_iter().take(PROBLEMS_MAX));
    problems
}

fn check_one(name: &str, config: &Config) -> Vec<Problem> {
    let Some(kind) = config.value("type") else {
        let help = "a device replaces that of a profile as a whole: repeat `type` and the other keys, such as `network` or `pool`";
        return missing(name, config, &["type"]).into_iter().map(|problem| problem.helping(help)).collect();
    };
    if !TYPES.contains(&kind) {
        let text = format!("device `{name}` has the unknown type `{kind}`");
        let problem = Problem::in_value(Code::InvalidDevice, &["devices", name, "type"], text);
        return vec![match key_table::nearest(kind, TYPES.into_iter()) {
            Some(meant) => problem.suggesting(meant),
            None => problem.helping(format!("types are: {}", TYPES.join(", "))),
        }];
    }
    let mut problems: Vec<Problem> = rules::name(name).into_iter().chain(keys(name, kind, config)).collect();
    problems.extend(match kind {
        "nic" => nic(name, config),
        "disk" => disk(name, config),
        "proxy" => [missing(name, config, &["listen", "connect"]), proxy::check(name, config)].concat(),
        "unix-char" | "unix-block" => rules::unix(name, config).into_iter().collect(),
        "infiniband" => missing(name, config, &["nictype", "parent"]),
        "pci" => missing(name, config, &["address"]),
        "gpu" => gpu(name, config),
        _ => Vec::new(),
    });
    problems
}

/// Reports disks with the same path; `/` is the path of the root disk.
fn check_paths(devices: &BTreeMap<String, Config>) -> Vec<Problem> {
    let mut seen: BTreeMap<&str, &String> = BTreeMap::new();
    let mut problems = Vec::new();
    for (name, config) in devices.iter().filter(|(_, config)| config.value("type") == Some("disk")) {
        let Some(path) = config.value("path") else { continue };
        let Some(first) = seen.get(path) else {
            seen.insert(path, name);
            continue;
        };
        let two = if path == "/" { "two root disks" } else { "two disks in one place" };
        let text = format!("{two}: `{first}` and `{name}` both have the path `{path}`");
        problems.push(Problem::in_value(Code::InvalidDevice, &["devices", name, "path"], text));
    }
    problems
}

/// The references of devices: to pools, to volumes, to managed networks, to ACLs, and to bridges that may be managed.
pub fn needs(project: &ProjectName, devices: &BTreeMap<String, Config>) -> Vec<Need> {
    let of_one = |(name, config): (&String, &Config)| [need(project, name, config), volume(project, name, config)];
    // Stored profiles may name ACLs that only LXD or Incus has. An instance is checked for them.
    let of_acls = devices.iter().flat_map(|(name, config)| {
        acls(project, config).into_iter().map(move |acl| Need::if_managed(acl, &["devices", name, ACLS]))
    });
    devices.iter().flat_map(of_one).flatten().chain(of_acls).collect()
}

/// The ACLs that an interface names.
pub fn acls(project: &ProjectName, device: &Config) -> Vec<Key> {
    let names = device.value(ACLS).filter(|_| device.value("type") == Some("nic")).unwrap_or_default().split(',');
    names
        .map(str::trim)
        .filter(|name| !name.is_empty())
        .map(|name| Key::in_project("network-acl", project, name))
        .collect()
}

/// Whether there is such a volume depends on the member that an instance is on.
fn volume(project: &ProjectName, name: &str, config: &Config) -> Option<Need> {
    let volume = VolumeName::attached(|key| config.value(key))?;
    Some(Need::if_managed(volume.key(project), &["devices", name, "source"]))
}

fn need(project: &ProjectName, name: &str, config: &Config) -> Option<Need> {
    let network = |text: &str| Key::in_project("network", project, text);
    match config.value("type")? {
        "disk" => {
            let pool = config.value("pool")?;
            Some(Need::required(Key::new("storage-pool", pool), &["devices", name, "pool"]))
        }
        "nic" => match (config.value("network"), config.value("parent")) {
            (Some(managed), _) => Some(Need::required(network(managed), &["devices", name, "network"])),
            (None, Some(parent)) => Some(Need::if_managed(network(parent), &["devices", name, "parent"])),
            (None, None) => None,
        },
        _ => None,
    }
}

fn keys(name: &str, kind: &str, config: &Config) -> Vec<Problem> {
    let entities = entities(kind, config);
    if entities.is_empty() {
        return Vec::new();
    }
    let of_table = config.iter().filter(|(key, _)| !COMMON.contains(&key.as_str()) && !key.starts_with("user."));
    let found = of_table.filter_map(|(key, text)| key_problem(name, kind, &entities, (key, text), config));
    found.take(PROBLEMS_MAX).collect()
}

fn key_problem(
    name: &str,
    kind: &str,
    entities: &[&str],
    (key, text): (&str, &str),
    config: &Config,
) -> Option<Problem> {
    let path = ["devices", name, key];
    let Some(info) = key_table::lookup_any(entities, key) else {
        let variant = config.value("nictype").or_else(|| config.value("gputype"));
        let spoken = variant.map_or_else(|| kind.to_owned(), |variant| format!("{variant} {kind}"));
        let problem = Problem::in_key(
            Code::UnknownKey,
            &path,
            format!("unknown key `{key}` for {} device", seedbed_model::with_article(&spoken)),
        );
        return Some(match key_table::suggest(entities, key) {
            Some(meant) => problem.suggesting(meant),
            None => problem,
        });
    };
    wrong_value(info, key, text, &path)
}

/// The entities of the key table with the keys of a device. For an interface without a type these are the entities of
/// every type.
pub fn entities_of(config: &Config) -> Vec<&'static str> {
    entities(config.value("type").unwrap_or("none"), config)
}

/// The entities of the key table that have the keys of a device of this type.
pub fn entities(kind: &str, config: &Config) -> Vec<&'static str> {
    let of = |prefix: &str, variant: &str| {
        let wanted = format!("{prefix}{variant}");
        key_table::entities().filter(|entity| *entity == wanted).collect()
    };
    match kind {
        "nic" => match config.value("nictype") {
            Some(variant) => of("device-nic-", variant),
            None => key_table::entities().filter(|entity| entity.starts_with("device-nic-")).collect(),
        },
        "gpu" => of("device-gpu-", config.value("gputype").unwrap_or("physical")),
        "unix-char" => vec!["device-unix-char", "device-unix-char-block"],
        "unix-block" => vec!["device-unix-block", "device-unix-char-block"],
        "usb" => vec!["device-usb", "device-unix-usb"],
        "none" => Vec::new(),
        other => of("device-", other),
    }
}

fn nic(name: &str, config: &Config) -> Vec<Problem> {
    if config.value("network").is_some() {
        let clashing: Vec<&str> = OF_THE_NETWORK.into_iter().filter(|key| config.value(key).is_some()).collect();
        return conflict(name, &clashing).into_iter().collect();
    }
    match config.value("nictype") {
        None => {
            let text = format!("device `{name}` needs `network`, the name of a managed network, or `nictype`");
            vec![Problem::in_value(Code::InvalidDevice, &["devices", name], text).of_missing_key()]
        }
        Some(variant) if !NIC_TYPES.contains(&variant) => vec![unknown_variant(name, "nictype", variant, &NIC_TYPES)],
        Some("bridged" | "macvlan" | "sriov" | "physical" | "ipvlan") => missing(name, config, &["parent"]),
        Some("routed") => rules::routed(name, config),
        Some(_) => Vec::new(),
    }
}

fn gpu(name: &str, config: &Config) -> Vec<Problem> {
    let unknown = config.value("gputype").filter(|variant| !GPU_TYPES.contains(variant));
    let unknown = unknown.map(|variant| unknown_variant(name, "gputype", variant, &GPU_TYPES));
    unknown.into_iter().chain(rules::gpu(name, config)).collect()
}

// LXD reports only the first conflict, and the next one after that is fixed.
fn conflict(name: &str, keys: &[&str]) -> Option<Problem> {
    let key = keys.first()?;
    let text = format!("device `{name}`: Cannot use \"{key}\" property in conjunction with \"network\" property");
    let all = keys.iter().map(|key| format!("`{key}`")).collect::<Vec<_>>().join(" and ");
    let problem = Problem::in_key(Code::InvalidDevice, &["devices", name, key], text);
    Some(problem.helping(format!("the network decides: leave {all} out, or leave `network` out")))
}

fn disk(name: &str, config: &Config) -> Vec<Problem> {
    let has = |key: &str| config.value(key).is_some();
    let is_root = config.value("path") == Some("/");
    let mut problems = rules::disk(name, config);
    if is_root && has("source") {
        let text = format!("device `{name}`: a root disk (path `/`) takes `pool`, but no `source`");
        problems.push(Problem::in_key(Code::InvalidDevice, &["devices", name, "source"], text));
    }
    if is_root && !has("pool") {
        problems.extend(missing(name, config, &["pool"]));
    }
    if !is_root && !has("source") && !has("pool") {
        let text = format!("device `{name}` needs `source` or `pool`");
        problems.push(Problem::in_value(Code::InvalidDevice, &["devices", name], text).of_missing_key());
    }
    problems
}

fn missing(name: &str, config: &Config, keys: &[&str]) -> Vec<Problem> {
    let absent = keys.iter().filter(|key| config.value(key).is_none());
    let problem = |key: &&str| {
        let text = format!("device `{name}` needs `{key}`");
        let problem = Problem::in_value(Code::InvalidDevice, &["devices", name], text).of_missing_key();
        // A template has left the value empty.
        if config.contains_key(*key) { problem.noting(format!("its `{key}` has no value")) } else { problem }
    };
    absent.map(problem).collect()
}

fn unknown_variant(name: &str, key: &str, variant: &str, known: &[&'static str]) -> Problem {
    let text = format!("device `{name}` has the unknown {key} `{variant}`");
    let problem = Problem::in_value(Code::InvalidDevice, &["devices", name, key], text);
    match key_table::nearest(variant, known.iter().copied()) {
        Some(meant) => problem.suggesting(meant),
        None => problem.helping(format!("valid: {}", known.join(", "))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_variant_has_its_keys_in_the_table() {
        for variant in NIC_TYPES {
            assert!(!entities("nic", &Config::from([("nictype", variant)])).is_empty(), "{variant}");
        }
        for variant in GPU_TYPES {
            assert!(!entities("gpu", &Config::from([("gputype", variant)])).is_empty(), "{variant}");
        }
    }
}
