//! Validates storage pools and their changes.

use std::collections::BTreeMap;

use super::disk_filter::{DiskFilter, filter_in};
use super::{DRIVERS, StoragePoolSpec};
use crate::registry::Problem;
use crate::tables::{key_table, value};
use crate::unsupported::{all_without_effect, refused_field};
use seedbed_host::is_default_source_of_lxd;
use seedbed_model::{ByteSize, Code, Config, Key, MemberName, Severity};

/// The smallest loop file that each driver's tools accept.
const SMALLEST: [(&str, ByteSize); 3] =
    [("btrfs", ByteSize::mib(16)), ("zfs", ByteSize::mib(64)), ("lvm", ByteSize::mib(16))];

/// Shared keys that take effect only when the pool is created.
const SHAPE: [&str; 4] =
    ["btrfs.create_options", "lvm.use_thinpool", "lvm.thinpool_metadata_size", "lvm.metadata_size"];

pub fn check(key: &Key, spec: &StoragePoolSpec, members: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
    let mut problems: Vec<Problem> = name(&key.name).into_iter().chain(driver(&spec.driver)).collect();
    problems.extend(unsupported(spec, members));
    for (member, config) in members {
        let at = |key: &'static str| ["members", member.as_str(), key];
        problems.extend(source(spec, config, &at("source")));
        problems.extend(source_of_lxd(config, &at("source")));
        problems.extend(size(spec, config, &at("size")));
        problems.extend(system_group(spec, config, &at("source")));
        problems.extend(dataset(spec, config, &at("source")));
        for key in ["zfs.pool_name", "lvm.vg_name", "lvm.thinpool_name"] {
            problems.extend(tool_name(config, key, &at(key)));
        }
    }
    problems
}

// A driver is only a warning here, because the same file may be meant for LXD or Incus.
fn unsupported(spec: &StoragePoolSpec, members: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
    let Some((_, entity)) = DRIVERS.iter().find(|(name, _)| *name == spec.driver) else { return Vec::new() };
    match refused_field("pool-driver", "driver", &spec.driver) {
        Some(problem) => {
            vec![problem.as_warning().helping("members of Seedbed cannot create it: use dir, btrfs, zfs or lvm")]
        }
        None => all_without_effect(("pool", &[entity]), &spec.config, members),
    }
}

fn name(name: &str) -> Option<Problem> {
    if name.contains('/') {
        return Some(Problem::in_value(Code::InvalidName, &["name"], "storage pool names may not contain slashes"));
    }
    let text = match value::path_name_fault(name) {
        Some(fault) => format!("`{name}` cannot name a storage pool: {fault}"),
        None if name.starts_with('-') => format!("`{name}` cannot name a storage pool: it starts with a hyphen"),
        // The name is used for a file on the member.
        None if name.len() > 200 => "the name of a storage pool may have 200 characters at most".to_owned(),
        None => return None,
    };
    Some(Problem::in_value(Code::InvalidName, &["name"], text))
}

// Command-line tools would treat such a name as an option.
fn tool_name(config: &Config, key: &str, path: &[&str]) -> Option<Problem> {
    let name = config.value(key)?;
    let allowed = |c: char| c.is_ascii_alphanumeric() || "_-.+:/".contains(c);
    let is_good = !name.starts_with('-') && name.chars().all(allowed);
    (!is_good).then(|| {
        Problem::in_value(
            Code::InvalidSource,
            path,
            format!("`{name}` is not a valid name for the tools of the driver"),
        )
    })
}

fn driver(driver: &str) -> Option<Problem> {
    let names = || DRIVERS.iter().map(|(name, _)| *name);
    if driver.is_empty() {
        let problem = Problem::in_value(Code::UnknownDriver, &["driver"], "a storage pool needs a driver");
        return Some(problem.helping("one of dir, btrfs, zfs and lvm"));
    }
    if names().any(|name| name == driver) {
        return None;
    }
    let problem = Problem::in_value(Code::UnknownDriver, &["driver"], format!("unknown driver `{driver}`"));
    Some(match key_table::nearest(driver, names()) {
        Some(meant) => problem.suggesting(meant),
        None => problem.helping("one of dir, btrfs, zfs and lvm"),
    })
}

fn source(spec: &StoragePoolSpec, config: &Config, path: &[&str]) -> Option<Problem> {
    if let Some(filter) = filter_in(config) {
        let problem = Problem::in_value(Code::InvalidSource, path, filter_fault(spec, config, filter)?);
        return Some(problem.helping("a filter finds an empty disk, as in {find: \"size > 10GiB && type == nvme\"}"));
    }
    let source = config.value("source")?;
    let wants_path = matches!(spec.driver.as_str(), "dir" | "btrfs");
    if wants_path && !source.starts_with('/') {
        let text = format!("the source `{source}` of a {} storage pool is not an absolute path", spec.driver);
        return Some(Problem::in_value(Code::InvalidSource, path, text));
    }
    if !source.starts_with('/') && matches!(spec.driver.as_str(), "zfs" | "lvm") {
        return tool_name(config, "source", path);
    }
    let is_dotted = source.starts_with('/') && source.split('/').any(|step| step == "..");
    is_dotted.then(|| Problem::in_value(Code::InvalidSource, path, format!("the source `{source}` contains `..`")))
}

fn source_of_lxd(config: &Config, path: &[&str]) -> Option<Problem> {
    config.value("source").filter(|source| is_default_source_of_lxd(source))?;
    let text =
        "this is a default path of LXD or Incus: unless it exists, Seedbed creates the pool in its own state directory";
    Some(Problem { severity: Severity::Note, ..Problem::in_value(Code::DefaultSourceOfLxd, path, text) })
}

fn filter_fault(spec: &StoragePoolSpec, config: &Config, filter: &str) -> Option<String> {
    if !SMALLEST.iter().any(|(driver, _)| *driver == spec.driver) {
        return Some(format!("a {} storage pool cannot be created on a disk", spec.driver));
    }
    if config.value("source.wipe").and_then(value::read_bool) == Some(true) {
        return Some("`source.wipe` needs a named disk, not a filter".to_owned());
    }
    filter.parse::<DiskFilter>().err()
}

// A ZFS pool on a dataset has the dataset both as its source and as its name. LXD refuses different ones when the pool
// is created.
fn dataset(spec: &StoragePoolSpec, config: &Config, path: &[&str]) -> Option<Problem> {
    let value = |key: &str| config.value(key).or_else(|| spec.config.value(key));
    let (source, name) = value("source").filter(|source| !source.starts_with('/')).zip(value("zfs.pool_name"))?;
    let is_named = ["source", "zfs.pool_name"].iter().all(|key| tool_name(config, key, path).is_none());
    if spec.driver != "zfs" || source == name || !is_named {
        return None;
    }
    let text = format!("the source `{source}` and `zfs.pool_name` `{name}` name two datasets of one pool");
    Some(
        Problem::in_value(Code::InvalidSource, path, text)
            .helping(format!("leave zfs.pool_name out, or write {source} there too")),
    )
}

// LXD reports this only when the pool is created: `volume group "ubuntu-vg" is not empty`.
fn system_group(spec: &StoragePoolSpec, config: &Config, path: &[&str]) -> Option<Problem> {
    const OF_INSTALLERS: [&str; 8] = ["ubuntu-vg", "debian-vg", "fedora", "centos", "rhel", "rl", "almalinux", "pve"];
    let group = config.value("source").filter(|_| spec.driver == "lvm")?;
    let is_reused = [config, &spec.config]
        .iter()
        .any(|config| config.value("lvm.vg.force_reuse").and_then(value::read_bool) == Some(true));
    if is_reused || !OF_INSTALLERS.contains(&group) {
        return None;
    }
    let text = format!("`{group}` is the volume group that an installer puts the system on: a pool needs an empty one");
    let problem = Problem::in_value(Code::SystemVolumeGroup, path, text).as_warning();
    Some(problem.helping("name another volume group or a disk, or set lvm.vg.force_reuse: true to share it"))
}

fn size(spec: &StoragePoolSpec, config: &Config, path: &[&str]) -> Option<Problem> {
    let text = config.value("size")?;
    let size: ByteSize = text.parse().ok()?;
    if spec.driver == "dir" {
        let problem =
            Problem::in_key(Code::InvalidSize, path, "a dir storage pool has no size of its own: `size` has no effect");
        return Some(problem.as_warning());
    }
    let (_, smallest) = SMALLEST.iter().find(|(driver, _)| *driver == spec.driver)?;
    (size < *smallest).then(|| {
        let text = format!("a {} storage pool cannot be as small as {text}", spec.driver);
        Problem::in_value(Code::InvalidSize, path, text).noting(format!("at least {smallest}"))
    })
}

pub fn edit(old: &StoragePoolSpec, new: &StoragePoolSpec) -> Vec<Problem> {
    let mut problems = Vec::new();
    if old.driver != new.driver {
        let text = format!("the driver of a storage pool cannot be changed from {} to {}", old.driver, new.driver);
        let problem = Problem::in_value(Code::ImmutableInPool, &["driver"], text);
        problems.push(problem.helping("create a pool with another name, and move the volumes there"));
    }
    for key in SHAPE {
        if old.config.value(key) != new.config.value(key) {
            let text =
                format!("`{key}` takes effect only when a storage pool is created and cannot be changed afterwards");
            problems.push(Problem::in_value(Code::ImmutableInPool, &["config", key], text));
        }
    }
    problems
}

pub fn edit_local(spec: &StoragePoolSpec, old: &Config, new: &Config) -> Vec<Problem> {
    let size = |config: &Config| config.value("size").and_then(|text| text.parse::<ByteSize>().ok());
    match (size(old), size(new)) {
        (Some(from), Some(to)) if to < from && spec.driver != "dir" => {
            let text = format!("a storage pool can only grow: its size cannot go from {from} to {to}");
            vec![Problem::in_value(Code::ImmutableInPool, &["size"], text)]
        }
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pool(driver: &str, config: Config) -> StoragePoolSpec {
        StoragePoolSpec { driver: driver.to_owned(), config, ..StoragePoolSpec::default() }
    }

    fn codes(name: &str, driver: &str, local: Config) -> Vec<Code> {
        let members = BTreeMap::from([(MemberName::from("node1"), local)]);
        let found = check(&Key::new("storage-pool", name), &pool(driver, Config::default()), &members);
        found.iter().map(|problem| problem.code).collect()
    }

    #[test]
    fn sources_and_sizes_of_every_driver_are_accepted() {
        let cases = [
            ("dir", Config::from([("source", "/srv/pool")])),
            ("btrfs", Config::from([("size", "16MiB")])),
            ("btrfs", Config::from([("source", "/dev/vdb1")])),
            ("zfs", Config::from([("source", "tank/pool")])),
            ("lvm", Config::from([("source", "vg0")])),
        ];
        assert_eq!(codes("data", "ceph", Config::default()), ["SB050"]);
        for (driver, config) in cases {
            assert!(codes("data", driver, config).is_empty(), "{driver}");
        }
    }

    #[test]
    fn everything_wrong_is_found_at_once() {
        let local = Config::from([("source", "srv"), ("size", "1MiB")]);
        assert_eq!(codes("a/b", "btrfs", local), ["SB018", "SB026", "SB027"]);
        assert_eq!(codes("..", "zsf", Config::default()), ["SB018", "SB025"]);
        assert_eq!(codes("data", "", Config::default()), ["SB025"]);
        assert_eq!(codes("data", "dir", Config::from([("source", "/srv/../etc")])), ["SB026"]);
        let options = Config::from([("source", "-rf"), ("zfs.pool_name", "a b")]);
        assert_eq!(codes("-data", "zfs", options), ["SB018", "SB026", "SB026"]);
    }

    #[test]
    fn a_zfs_pool_is_on_one_dataset() {
        let codes = |source, name| codes("data", "zfs", Config::from([("source", source), ("zfs.pool_name", name)]));
        assert_eq!(codes("tank/lxd", "tank"), ["SB026"]);
        assert_eq!(codes("tank/lxd", "tank/lxd"), [""; 0]);
        assert_eq!(codes("/dev/sdb", "tank"), [""; 0]);
    }

    #[test]
    fn the_driver_that_was_probably_meant_is_named() {
        assert_eq!(driver("brtfs").and_then(|problem| problem.note).as_deref(), Some("did you mean `btrfs`?"));
    }

    #[test]
    fn what_shapes_a_pool_stays_and_the_rest_may_change() {
        let old = pool("lvm", Config::from([("lvm.use_thinpool", "true")]));
        let new = pool("dir", Config::from([("lvm.use_thinpool", "false"), ("rsync.bwlimit", "10MB")]));
        let paths: Vec<String> = edit(&old, &new).iter().map(|problem| problem.path.join("/")).collect();
        assert_eq!(paths, ["driver", "config/lvm.use_thinpool"]);
        let described = StoragePoolSpec { description: "fast".to_owned(), ..old.clone() };
        assert!(edit(&old, &described).is_empty());
    }

    #[test]
    fn a_pool_grows_and_never_shrinks() {
        let size = |text| Config::from([("size", text)]);
        let spec = pool("btrfs", Config::default());
        assert!(edit_local(&spec, &size("5GiB"), &size("6GiB")).is_empty());
        assert!(edit_local(&spec, &size("5GiB"), &size("5120MiB")).is_empty());
        assert!(edit_local(&spec, &size("5GiB"), &Config::default()).is_empty());
        assert_eq!(edit_local(&spec, &size("5GiB"), &size("5GB")).len(), 1);
    }
}
