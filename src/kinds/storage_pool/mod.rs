//! Storage pools: where members store the volumes of instances. Each member has its own source.

mod actuator;
mod check;
mod disk_filter;
mod find_disk;
pub mod joining;
mod wipe;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::registry::{
    AnyActuator, CellFormat, Column, Handling, KindNames, Problem, Prune, Resource, Texts, UnknownFields, Variants,
    lenient,
};
use seedbed_model::{CollectMap as _, Config, Key, MemberName, Object, PlacementPolicy, Spec, Timestamp};

pub use disk_filter::FIND;

/// The kind.
pub struct StoragePool;

/// The part of a storage pool that all members share.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "storage-pool")]
pub struct StoragePoolSpec {
    /// The driver: `dir`, `btrfs`, `zfs`, `lvm`. It cannot be changed.
    #[serde(default, deserialize_with = "lenient")]
    pub driver: String,
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// Keys that all members share, such as `btrfs.mount_options`.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// The drivers of LXD and Incus, each with the entity of the key table that has its keys.
const DRIVERS: [(&str, &str); 14] = [
    ("dir", "storage-dir"),
    ("btrfs", "storage-btrfs"),
    ("zfs", "storage-zfs"),
    ("lvm", "storage-lvm"),
    ("lvmcluster", "storage-lvm"),
    ("ceph", "storage-ceph"),
    ("cephfs", "storage-cephfs"),
    ("cephobject", "storage-cephobject"),
    ("linstor", "storage-linstor"),
    ("truenas", "storage-truenas"),
    ("powerflex", "storage-powerflex"),
    ("powerstore", "storage-powerstore"),
    ("pure", "storage-pure"),
    ("alletra", "storage-alletra"),
];

impl Resource for StoragePool {
    type Spec = StoragePoolSpec;

    const WORDS: KindNames = KindNames {
        kind: "storage-pool",
        section: "storage_pools",
        collection: "storage-pools",
        noun: "storage",
        spoken: "storage pool",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Everywhere;
    const HANDLING: Handling = Handling {
        // Only the members know whether a pool contains data.
        prune: Prune::UntilMade,
        empty_below: &["buckets"],
        chosen_by_members: &["size"],
        ..Handling::USUAL
    };
    const TEXTS: Texts = Texts {
        short: "pool",
        defined_again: "already defined",
        other_variant: "Storage pool already exists with a different driver",
        fixed_key: Some(("source", "Pool source cannot be changed when not in pending state")),
        ..Texts::USUAL
    };
    const COLUMNS: &'static [Column] = &[
        Column::NAME,
        Column::new("DRIVER", "/driver", CellFormat::Text),
        Column::DESCRIPTION,
        Column::USED_BY,
        Column::STATE,
    ];

    fn example(&self) -> Spec {
        Spec([("driver".to_owned(), "dir".into())].into_iter().collect_map())
    }

    fn entities(&self, spec: &StoragePoolSpec) -> Vec<&'static str> {
        DRIVERS.iter().filter(|(driver, _)| *driver == spec.driver).map(|(_, entity)| *entity).collect()
    }

    fn variants(&self) -> Option<Variants> {
        let values = DRIVERS.iter().map(|(driver, _)| *driver).collect();
        Some(Variants { field: "driver", values, default: None })
    }

    fn check(&self, key: &Key, spec: &StoragePoolSpec, members: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        check::check(key, spec, members)
    }

    fn edit(&self, old: &StoragePoolSpec, new: &StoragePoolSpec) -> Vec<Problem> {
        check::edit(old, new)
    }

    fn edit_local(&self, spec: &StoragePoolSpec, old: &Config, new: &Config) -> Vec<Problem> {
        check::edit_local(spec, old, new)
    }

    fn needs_preflight(&self, spec: &StoragePoolSpec, own: &BTreeMap<MemberName, Config>, is_new: bool) -> bool {
        is_new && own.values().chain([&spec.config]).any(|config| config.value("source").is_some())
    }

    /// Members store the declared source as `volatile.initial_source`. As `source` they store a stable path of the same
    /// device, or the path of a file of their own.
    fn declared_config(&self, name: &str, own: &Config) -> Config {
        // A filter stays the declaration, whichever disk it has found.
        let initial = own.value("volatile.initial_source").filter(|_| disk_filter::filter_in(own).is_none());
        let own_paths = [format!("/storage-pools/{name}"), format!("/disks/{name}.img")];
        let is_own_path = |source: &str| own_paths.iter().any(|end| source.ends_with(end));
        let source = initial.or_else(|| own.value("source").filter(|source| !is_own_path(source)));
        let others = own.iter().filter(|(key, _)| !key.starts_with("volatile.") && *key != "source");
        let others = others.map(|(key, value)| (key.clone(), value.clone()));
        others.chain(source.map(|source| ("source".to_owned(), source.to_owned()))).collect()
    }

    fn after_recovery(&self, object: &mut Object, _: Timestamp) -> Option<String> {
        wipe::forbid(object)
    }

    fn actuator(&self) -> Option<&'static dyn AnyActuator> {
        Some(&actuator::PoolActuator)
    }
}
