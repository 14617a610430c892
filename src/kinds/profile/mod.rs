//! Profiles: configuration and devices that instances inherit, per project.

mod lint;
use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::backups;
use super::declared_object::DeclaredObject;
use super::device;
use super::registry::{
    Column, Handling, KindNames, Need, Problem, Rename, Resource, Scope, Texts, UnknownFields, lenient,
};
use super::tables::{restricted, value};
use seedbed_model::{Code, Config, Finding, Key, MemberName, PlacementPolicy, ProjectName};

/// Problems beyond this number are not reported.
const PROBLEMS_MAX: usize = 1_000;

/// The kind.
pub struct Profile;

/// The part of a profile that all members share.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "profile")]
pub struct ProfileSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// Configuration keys of instances, such as `limits.memory`.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Devices by name; each has a `type`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "BTreeMap::is_empty")]
    pub devices: BTreeMap<String, Config>,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// Whether the users of an object take their keys and devices from it.
pub fn is_heritable(key: &Key) -> bool {
    key.kind.as_str() == Profile::KIND
}

impl Resource for Profile {
    type Spec = ProfileSpec;

    const WORDS: KindNames =
        KindNames { kind: "profile", section: "profiles", collection: "profiles", noun: "profile", spoken: "profile" };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const SCOPE: Scope = Scope::Project { feature: "features.profiles" };
    const NAMES: &'static [&'static str] =
        &["network", "network-acl", "storage-pool", "storage-volume", backups::TARGET_KIND];
    const HANDLING: Handling = Handling { rename: Rename::Always, ..Handling::USUAL };
    const TEXTS: Texts = Texts {
        undeletable: "The \"default\" profile cannot be deleted",
        unrenamable: "The \"default\" profile cannot be renamed",
        ..Texts::USUAL
    };
    const COLUMNS: &'static [Column] = &[Column::NAME, Column::DESCRIPTION, Column::USED_BY];

    fn entities(&self, _: &ProfileSpec) -> Vec<&'static str> {
        vec!["instance", "kernel"]
    }

    fn check(&self, key: &Key, spec: &ProfileSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let mut problems = Vec::new();
        if let Some(fault) = value::path_name_fault(&key.name) {
            let text = format!("`{}` cannot name a profile: {fault}", key.name);
            problems.push(Problem::in_value(Code::InvalidName, &["name"], text));
        }
        let of_instances = spec.config.keys().filter_map(|name| {
            Some((name, ["volatile.", "image."].into_iter().find(|family| name.starts_with(family))?))
        });
        problems.extend(of_instances.take(PROBLEMS_MAX).map(|(name, family)| {
            let text = format!("`{name}` belongs to one instance: `{family}*` keys cannot be set in profiles");
            Problem::in_key(Code::VolatileInProfile, &["config", name], text)
        }));
        problems.extend(device::check(&spec.devices));
        problems.extend(backups::check(&spec.config));
        problems.extend(crate::replication::check(&spec.config));
        device::unsupported::add_profile_warnings(&mut problems, &spec.config, &spec.devices);
        problems
    }

    fn lint(&self, object: &dyn DeclaredObject) -> Vec<Finding> {
        lint::lint(object)
    }

    fn needs(&self, key: &Key, spec: &ProfileSpec) -> Vec<Need> {
        device::needs(&key.project, &spec.devices).into_iter().chain(backups::need(&spec.config)).collect()
    }

    // Each project with profiles of its own has one.
    fn is_permanent(&self, key: &Key) -> bool {
        key.name == ProjectName::DEFAULT
    }

    fn forbidden(&self, project: &Config, spec: &ProfileSpec) -> Vec<Problem> {
        restricted::forbidden(project, &spec.config, &spec.devices)
    }

    fn shown(&self) -> Vec<(&'static str, Value)> {
        vec![("devices", json!({}))]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spec(devices: &[(&str, Config)]) -> ProfileSpec {
        let devices = devices.iter().map(|(name, config)| ((*name).to_owned(), config.clone())).collect();
        ProfileSpec { devices, ..ProfileSpec::default() }
    }

    fn messages(devices: &[(&str, Config)]) -> Vec<String> {
        let key = Key::new("profile", "default");
        let found = Resource::check(&Profile, &key, &spec(devices), &BTreeMap::new());
        found.into_iter().map(|problem| problem.message).collect()
    }

    #[test]
    fn the_seeds_devices_are_right() {
        let root = Config::from([("path", "/"), ("pool", "default"), ("type", "disk")]);
        let eth0 = Config::from([("name", "eth0"), ("nictype", "bridged"), ("parent", "lxdbr0"), ("type", "nic")]);
        assert_eq!(messages(&[("root", root), ("eth0", eth0)]), [""; 0]);
    }

    #[test]
    fn conflicts_are_named_in_the_words_of_lxd() {
        let eth0 = Config::from([("type", "nic"), ("network", "lxdbr0"), ("nictype", "bridged"), ("name", "eth0")]);
        assert_eq!(
            messages(&[("eth0", eth0)]),
            ["device `eth0`: Cannot use \"nictype\" property in conjunction with \"network\" property"]
        );
    }

    #[test]
    fn what_is_missing_or_unknown_is_told_for_each_device() {
        let devices = [
            ("eth0", Config::from([("type", "nic")])),
            ("eth1", Config::from([("type", "nic"), ("nictype", "bridged"), ("colour", "red")])),
            ("home", Config::from([("type", "disk"), ("path", "/home")])),
            ("lost", Config::from([("pool", "data")])),
            ("root", Config::from([("type", "disk"), ("path", "/"), ("pool", "data"), ("readonly", "maybe")])),
            ("typo", Config::from([("type", "dsik")])),
        ];
        assert_eq!(
            messages(&devices),
            [
                "device `eth0` needs `network`, the name of a managed network, or `nictype`",
                "unknown key `colour` for a bridged nic device",
                "device `eth1` needs `parent`",
                "device `home` needs `source` or `pool`",
                "device `lost` needs `type`",
                "`readonly` must be true or false, not `maybe`",
                "device `typo` has the unknown type `dsik`",
            ]
        );
    }

    #[test]
    fn one_root_disk_is_enough() {
        let root = Config::from([("path", "/"), ("pool", "data"), ("type", "disk")]);
        assert_eq!(
            messages(&[("one", root.clone()), ("two", root)]),
            ["two root disks: `one` and `two` both have the path `/`"]
        );
    }

    #[test]
    fn pools_and_networks_are_needed_in_the_project_that_names_them() {
        let key = Key::in_project("profile", &ProjectName::from("web"), "default");
        let devices = spec(&[
            ("eth0", Config::from([("type", "nic"), ("network", "lxdbr0")])),
            ("eth1", Config::from([("type", "nic"), ("nictype", "bridged"), ("parent", "br0")])),
            ("root", Config::from([("type", "disk"), ("path", "/"), ("pool", "data")])),
        ]);
        let needs = Resource::needs(&Profile, &key, &devices);
        let shown: Vec<String> = needs.iter().map(|need| format!("{} {:?}", need.key, need.strength)).collect();
        assert_eq!(shown, ["network/web:lxdbr0 Required", "network/web:br0 IfManaged", "storage-pool/data Required"]);
    }
}
