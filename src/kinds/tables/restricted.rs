//! The restrictions of a project with `restricted: true`. The rules and messages are those of LXD 5.0.2, verified
//! against a running server.

use std::collections::{BTreeMap, BTreeSet};

use crate::registry::{Problem, Provenance};
use crate::tables::value;
use seedbed_host::{IdMap, IdMapping};
use seedbed_model::{Code, Config};

/// Low-level keys that can harm the host. A profile applies to containers and virtual machines, so both must be allowed
/// before a profile may use them.
const LOW_LEVEL: [&str; 15] = [
    "boot.host_shutdown_timeout",
    "limits.memory.hugepages",
    "linux.kernel_modules",
    "raw.apparmor",
    "raw.idmap",
    "raw.lxc",
    "raw.qemu",
    "raw.seccomp",
    "security.devlxd.images",
    "security.idmap.base",
    "security.idmap.size",
    "security.syscalls.intercept.mount.allowed",
    "security.syscalls.intercept.mount.shift",
    "security.syscalls.intercept.sched_setscheduler",
    "security.syscalls.intercept.sysinfo",
];
/// System calls that the host handles for a container, if the project allows it.
const INTERCEPTIONS: &str = "security.syscalls.intercept.";

/// Devices that are forbidden unless the project allows their type, with LXD's names for them.
const DEVICES: [(&str, &str); 8] = [
    ("gpu", "GPU"),
    ("infiniband", "Infiniband"),
    ("pci", "PCI"),
    ("proxy", "Proxy"),
    ("unix-block", "Unix block"),
    ("unix-char", "Unix character"),
    ("unix-hotplug", "Unix hotplug"),
    ("usb", "USB"),
];

/// The key with the groups of members that a project may use.
pub const GROUPS: &str = "restricted.cluster.groups";

/// The key with the storage pools that a project may use.
pub const POOLS: &str = "restricted.storage-pools.access";

/// The key with the networks that a project may use.
const NETWORKS: &str = "restricted.networks.access";

/// The key that says which interfaces the instances of a project may have.
const NICS: &str = "restricted.devices.nic";

/// The key with the paths of the machine that the disks of a project may show.
pub const DISK_PATHS: &str = "restricted.devices.disk.paths";

/// Whether the `restricted.*` keys of a project apply.
pub fn is_restricted(project: &Config) -> bool {
    project.value("restricted").and_then(value::read_bool) == Some(true)
}

/// The names that a key of a restricted project lists; `None` when all are allowed.
pub fn allowed_names(project: &Config, key: &str) -> Option<BTreeSet<String>> {
    let names = project.value(key).filter(|_| is_restricted(project))?;
    Some(names.split(',').map(|name| name.trim().to_owned()).collect())
}

/// Whether a project sees a network or an interface of the machine: a restricted one sees what its instances may use.
pub fn sees_network(project: &Config, name: &str, provenance: Provenance) -> bool {
    let is_usable = match project.value(NICS).unwrap_or("managed") {
        "block" => false,
        "managed" => provenance == Provenance::Managed,
        _ => true,
    };
    !is_restricted(project) || (is_usable && allowed_names(project, NETWORKS).is_none_or(|names| names.contains(name)))
}

/// All violations in the configuration and the devices of a profile or a virtual machine. Paths are relative to that object.
pub fn forbidden(project: &Config, config: &Config, devices: &BTreeMap<String, Config>) -> Vec<Problem> {
    violations(project, &["containers.lowlevel", "virtual-machines.lowlevel"], config, devices)
}

/// The same for an instance of this type. A container needs no permission that is about virtual machines.
pub fn forbidden_in_instance(
    project: &Config,
    instance_type: &str,
    config: &Config,
    devices: &BTreeMap<String, Config>,
) -> Vec<Problem> {
    match instance_type {
        "" | "container" => violations(project, &["containers.lowlevel"], config, devices),
        _ => forbidden(project, config, devices),
    }
}

/// `low_level` has the permissions that a low-level key needs.
fn violations(
    project: &Config,
    low_level: &[&str],
    config: &Config,
    devices: &BTreeMap<String, Config>,
) -> Vec<Problem> {
    if !is_restricted(project) {
        return Vec::new();
    }
    let project = Restrictions(project);
    let goes_low = low_level.iter().all(|name| project.allows(name));
    let keys = config.iter().filter(|(_, value)| !value.is_empty());
    let of_keys =
        keys.filter_map(|(key, value)| Some(problem(&["config", key], project.of_key(key, value, goes_low)?)));
    let of_devices = devices.iter().filter_map(|(name, device)| {
        Some(problem(&["devices", name], format!("Invalid device {name:?}: {}", project.of_device(device)?)))
    });
    of_keys.chain(of_devices).collect()
}

/// The key with which a device takes what is the machine's: the name of an interface, a port that is in use, a socket of root. LXD
/// allows these.
fn low_level_key(device: &Config) -> Option<&'static str> {
    let keys = [
        ("host_name", device.value("host_name").is_some()),
        ("bind", device.value("bind").is_some_and(|side| side != "host")),
        ("listen", device.value("listen").is_some_and(|address| address.starts_with("unix:"))),
        ("nat", device.value("nat").and_then(value::read_bool) == Some(true)),
    ];
    keys.into_iter().find_map(|(key, is_used)| is_used.then_some(key))
}

fn problem(path: &[&str], text: String) -> Problem {
    Problem::in_value(Code::ProjectRestriction, path, format!("{text} in this project"))
        .helping("the project is restricted: see its restricted.* keys")
}

/// The first and the last number of `1000` or `1000-1999`.
fn id_range(text: &str) -> Option<(u32, u32)> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    first.trim().parse().ok().zip(last.trim().parse().ok())
}

struct Restrictions<'a>(&'a Config);

impl Restrictions<'_> {
    fn allows(&self, name: &str) -> bool {
        self.0.value(&format!("restricted.{name}")) == Some("allow")
    }

    fn of_key(&self, key: &str, value: &str, goes_low: bool) -> Option<String> {
        let is_on = value::read_bool(value) == Some(true);
        let forbidden = |what: &str| Some(format!("Invalid value {value:?} for config {key:?}: {what}"));
        let privilege = self.0.value("restricted.containers.privilege").unwrap_or("unprivileged");
        let names_interface = key.starts_with("volatile.") && key.ends_with(".host_name");
        if (LOW_LEVEL.contains(&key) || names_interface) && !goes_low && !(key == "raw.idmap" && self.grants_ids(value))
        {
            return Some(format!("Use of low-level config {key:?} is forbidden"));
        }
        match key {
            "security.nesting" if is_on && !self.allows("containers.nesting") => {
                forbidden("Container nesting is forbidden")
            }
            crate::replication::MEMBERS if !self.allows("cluster.target") => {
                forbidden("Replication is forbidden unless restricted.cluster.target is allow")
            }
            crate::backups::TARGET if !self.allows("backups") => forbidden("Backups are forbidden"),
            "security.privileged" if is_on && privilege != "allow" => forbidden("Privileged containers are forbidden"),
            "security.idmap.isolated" if !is_on && privilege == "isolated" => {
                forbidden("Non-isolated containers are forbidden")
            }
            _ if key.starts_with(INTERCEPTIONS) && is_on && !self.intercepts() => {
                forbidden("Container syscall interception is forbidden")
            }
            _ => None,
        }
    }

    /// Whether `restricted.idmap.uid` and `restricted.idmap.gid` list every ID of the host that a `raw.idmap` maps.
    fn grants_ids(&self, raw_idmap: &str) -> bool {
        let lists = |key: &str, mappings: &[IdMapping]| {
            let ranges: Vec<(u32, u32)> =
                self.0.value(key).unwrap_or_default().split(',').filter_map(id_range).collect();
            mappings.iter().all(|it| {
                ranges.iter().any(|(first, last)| *first <= it.outside && it.outside + (it.count - 1) <= *last)
            })
        };
        IdMap::read(raw_idmap)
            .is_ok_and(|map| lists("restricted.idmap.uid", &map.users) && lists("restricted.idmap.gid", &map.groups))
    }

    fn intercepts(&self) -> bool {
        matches!(self.0.value("restricted.containers.interception"), Some("allow" | "full"))
    }

    fn of_device(&self, device: &Config) -> Option<String> {
        self.of_type(device).or_else(|| {
            let key = low_level_key(device).filter(|_| !self.allows("containers.lowlevel"))?;
            Some(format!("Use of low-level option {key:?} is forbidden"))
        })
    }

    fn of_type(&self, device: &Config) -> Option<String> {
        match device.value("type").unwrap_or_default() {
            "disk" => self.of_disk(device),
            "nic" => self.of_nic(device),
            other => {
                let (name, spoken) = DEVICES.iter().find(|(name, _)| *name == other)?;
                (!self.allows(&format!("devices.{name}"))).then(|| format!("{spoken} devices are forbidden"))
            }
        }
    }

    fn of_disk(&self, device: &Config) -> Option<String> {
        let source = device.value("source").unwrap_or_default();
        let is_root = device.value("path") == Some("/") && device.value("pool").is_some() && source.is_empty();
        // The daemon itself provides these for an instance.
        if is_root || source == "cloud-init:config" {
            return None;
        }
        // It would lead out of the allowed paths, or to a volume of another project.
        if source.split('/').any(|part| part == "..") {
            return Some(format!("Disk source path {source:?} not allowed"));
        }
        match self.0.value("restricted.devices.disk").unwrap_or("managed") {
            "block" => Some("Disk devices are forbidden".to_owned()),
            "managed" if device.value("pool").is_none() => {
                Some("Attaching disks not backed by a pool is forbidden".to_owned())
            }
            // LXD 5.0 compares the name of a volume with the paths too. Later versions and Incus do not.
            "allow" if device.value("pool").is_none() => {
                let paths = self.0.value(DISK_PATHS)?;
                let is_below =
                    |path: &str| source == path || source.starts_with(&format!("{}/", path.trim_end_matches('/')));
                let is_allowed = paths.split(',').map(str::trim).any(is_below);
                (!is_allowed).then(|| format!("Disk source path {source:?} not allowed"))
            }
            _ => None,
        }
    }

    fn of_nic(&self, device: &Config) -> Option<String> {
        let network = device.value("network");
        match self.0.value(NICS).unwrap_or("managed") {
            "block" => return Some("Network devices are forbidden".to_owned()),
            "managed" if network.is_none() => return Some("Only managed network devices are allowed".to_owned()),
            _ => {}
        }
        let used = network.or(device.value("parent"))?;
        let access = self.0.value(NETWORKS)?;
        let is_allowed = access.split(',').any(|name| name.trim() == used);
        (!is_allowed).then(|| "Network not allowed".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(project: &[(&str, &str)], config: &[(&str, &str)], device: &[(&str, &str)]) -> Vec<String> {
        let mut restricted: Config = project.iter().copied().collect();
        restricted.insert("restricted".to_owned(), "true".to_owned());
        let devices: BTreeMap<String, Config> = match device {
            [] => BTreeMap::new(),
            keys => [("d".to_owned(), keys.iter().copied().collect())].into_iter().collect(),
        };
        forbidden(&restricted, &config.iter().copied().collect(), &devices).into_iter().map(|it| it.message).collect()
    }

    /// The answers of LXD 5.0.2 to the same profile in a project of its own.
    #[test]
    fn keys_are_forbidden_as_lxd_forbids_them() {
        let both = [("restricted.containers.lowlevel", "allow"), ("restricted.virtual-machines.lowlevel", "allow")];
        let allowed =
            |project: &[(&str, &str)], key: &str, value: &str| found(project, &[(key, value)], &[]).is_empty();
        for key in ["linux.kernel_modules", "raw.apparmor", "raw.idmap", "raw.lxc", "raw.seccomp", "raw.qemu"] {
            assert!(!allowed(&[], key, "x") && allowed(&both, key, "x"), "{key}");
            assert!(!allowed(&both[1..], key, "x") && !allowed(&both[..1], key, "x"), "{key}");
        }
        for key in ["limits.cpu", "user.x", "boot.autostart", "limits.memory.swap", "nvidia.runtime", "security.devlxd"]
        {
            assert!(allowed(&[], key, "true"), "{key}");
        }
        let privilege = "restricted.containers.privilege";
        for (project, key, value, expected) in [
            (None, "security.privileged", "true", false),
            (None, "security.privileged", "false", true),
            (Some((privilege, "allow")), "security.privileged", "true", true),
            (Some((privilege, "isolated")), "security.idmap.isolated", "false", false),
            (Some((privilege, "isolated")), "security.idmap.isolated", "true", true),
            (None, "security.nesting", "true", false),
            (Some(("restricted.containers.nesting", "allow")), "security.nesting", "true", true),
            (None, "security.syscalls.intercept.mknod", "true", false),
            (Some(("restricted.containers.interception", "allow")), "security.syscalls.intercept.mount", "true", true),
            (
                Some(("restricted.containers.interception", "allow")),
                "security.syscalls.intercept.mount.allowed",
                "ext4",
                false,
            ),
        ] {
            let project: Vec<_> = project.into_iter().collect();
            assert_eq!(allowed(&project, key, value), expected, "{project:?} {key}={value}");
        }
    }

    #[test]
    fn raw_idmap_may_map_the_ids_that_the_project_lists() {
        let project = [("restricted.idmap.uid", "1000, 2000-2009"), ("restricted.idmap.gid", "1000")];
        for (map, expected) in [
            ("both 1000 0", true),
            ("uid 2000-2009 0-9\ngid 1000 0", true),
            ("uid 2000-2010 0-10", false),
            ("both 2000 0", false),
            ("uid 1000 0\ngid 0 0", false),
            ("uid 1000", false),
        ] {
            assert_eq!(found(&project, &[("raw.idmap", map)], &[]).is_empty(), expected, "{map}");
        }
    }

    #[test]
    fn a_container_needs_no_permission_for_virtual_machines() {
        let config: Config = [("raw.lxc", "x")].into_iter().collect();
        for (key, expected) in [("restricted.containers.lowlevel", 0), ("restricted.virtual-machines.lowlevel", 1)] {
            let project: Config = [("restricted", "true"), (key, "allow")].into_iter().collect();
            assert_eq!(forbidden_in_instance(&project, "", &config, &BTreeMap::new()).len(), expected, "{key}");
        }
    }

    #[test]
    fn devices_are_forbidden_as_lxd_forbids_them() {
        let (disk, nic) = ("restricted.devices.disk", "restricted.devices.nic");
        let root: &[(&str, &str)] = &[("type", "disk"), ("path", "/"), ("pool", "pp")];
        let volume: &[(&str, &str)] = &[("type", "disk"), ("path", "/data"), ("pool", "pp"), ("source", "vol")];
        let of_host: &[(&str, &str)] = &[("type", "disk"), ("path", "/h"), ("source", "/srv/x")];
        let etc: &[(&str, &str)] = &[("type", "disk"), ("path", "/h"), ("source", "/etc")];
        let made: &[(&str, &str)] = &[("type", "disk"), ("source", "cloud-init:config")];
        let managed: &[(&str, &str)] = &[("type", "nic"), ("network", "rb")];
        let bridged: &[(&str, &str)] = &[("type", "nic"), ("nictype", "bridged"), ("parent", "rb")];
        let p2p: &[(&str, &str)] = &[("type", "nic"), ("nictype", "p2p")];
        let paths: &[(&str, &str)] = &[(disk, "allow"), ("restricted.devices.disk.paths", "/srv,/opt/a")];
        let access = ("restricted.networks.access", "rc");
        for (project, device, expected) in [
            (&[][..], root, true),
            (&[], volume, true),
            (&[], of_host, false),
            (&[], made, true),
            (&[(disk, "block")], root, true),
            (&[(disk, "block")], volume, false),
            (&[(disk, "allow")], etc, true),
            (paths, root, true),
            (paths, volume, true),
            (paths, of_host, true),
            (paths, etc, false),
            (&[], managed, true),
            (&[], bridged, false),
            (&[], p2p, false),
            (&[(nic, "block")], managed, false),
            (&[(nic, "allow")], bridged, true),
            (&[access], managed, false),
            (&[(nic, "allow"), access], bridged, false),
            (&[(nic, "allow"), access], p2p, true),
        ] {
            assert_eq!(found(project, &[], device).is_empty(), expected, "{project:?} {device:?}");
        }
        for (device, _) in DEVICES {
            assert!(!found(&[], &[], &[("type", device)]).is_empty(), "{device}");
            let allow = format!("restricted.devices.{device}");
            assert!(found(&[(&allow, "allow")], &[], &[("type", device)]).is_empty(), "{device}");
        }
        assert!(found(&[], &[], &[("type", "none")]).is_empty() && found(&[], &[], &[("type", "tpm")]).is_empty());
    }
}
