//! Custom volumes: what users keep in storage pools and attach to instances.
//!
//! A volume lives on the member that its key names: `storage-volume/data/custom/home@node1`. Several members may
//! have a volume of one name. Instances name a volume without its member, and use the one of the member that they are on.

mod actuator;
mod origin;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::backups::{self};
use super::custom_volume::VolumeName;
use super::follow_up::FollowUp;
use super::registry::{
    AnyActuator, Completion, Handling, KindNames, Need, Parent, Problem, Prune, Resource, Routes, Scope, Spot, Texts,
    UnknownFields, lenient,
};
use super::snapshots::SnapshotRecord;
use super::tables::{key_table, value};
use super::unsupported::{refused, refused_field, without_effect};
use crate::data::DataState;
use seedbed_model::{Code, Config, Key, MemberName, PlacementPolicy, ProjectName, ShellWords, Spec, words};

pub use origin::{OtherVolume, VolumeOrigin};

/// The kind.
pub struct StorageVolume;

/// One custom storage volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "storage-volume")]
pub struct StorageVolumeSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// Its configuration keys, such as `size`.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// The type of the volume: `custom`.
    #[serde(default, rename = "type", deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub volume_type: String,
    /// What is in it: `filesystem`. LXD and Incus also have `block` and `iso`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub content_type: String,
    /// What LXD and Incus copy it from. Here a declared volume begins empty.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "BTreeMap::is_empty")]
    pub source: BTreeMap<String, String>,
    /// Its snapshots by name.
    // These are in no schema, so that nobody but the requests for them can write them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(skip)]
    pub snapshots: BTreeMap<String, SnapshotRecord>,
    /// The replacement of a volume that an apply has left to finish.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(skip)]
    pub follow_up: Option<FollowUp>,
    /// The state of its files.
    #[serde(flatten)]
    #[schemars(skip)]
    pub data: DataState<VolumeOrigin>,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// The entities of the key table with its keys. Volumes have the same keys with every driver.
const ENTITIES: [&str; 2] = ["storage-volume-dir", "storage-volume-btrfs"];

/// The keys of a pool that begin so are the defaults of its new volumes.
const DEFAULTS: &str = "volume.";

/// The longest name of a volume on a machine, in bytes.
const NAME_BYTES_MAX: usize = 200;

impl Resource for StorageVolume {
    type Spec = StorageVolumeSpec;

    const WORDS: KindNames = KindNames {
        kind: "storage-volume",
        section: "storage_volumes",
        collection: "storage-volumes",
        noun: "storage volume",
        spoken: "storage volume",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Fixed;
    const SCOPE: Scope = Scope::Project { feature: "features.storage.volumes" };
    const NAMES: &'static [&'static str] = &["storage-pool", backups::TARGET_KIND];
    const READS: &'static [&'static str] = &["storage-pool"];
    const HANDLING: Handling = Handling {
        // What is in it may be nowhere else.
        prune: Prune::UntilMade,
        declared_fields: &["description", "content_type", "config"],
        parent: Some(Parent { field: "pool", separator: "/custom/" }),
        moves: false,
        routes: Routes::Own,
        ..Handling::USUAL
    };
    const TEXTS: Texts = Texts { exists_alone: "already exists", ..Texts::USUAL };

    fn entities(&self, _: &StorageVolumeSpec) -> Vec<&'static str> {
        // Manifests for LXD and Incus have the keys of other drivers.
        let others = key_table::entities().filter(|it| it.starts_with("storage-volume-") && !ENTITIES.contains(it));
        ENTITIES.into_iter().chain(others).collect()
    }

    fn check(&self, key: &Key, spec: &StorageVolumeSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let (name, fault) = match VolumeName::of(key) {
            Some(VolumeName { name, .. }) => (name, name_fault(&key.project, name)),
            None => (key.name.as_str(), Some("it is not POOL/custom/NAME")),
        };
        let problem = |fault| {
            Problem::in_value(Code::InvalidName, &["name"], format!("`{name}` cannot name a storage volume: {fault}"))
        };
        fault.map(problem).into_iter().chain(unsupported(spec)).chain(backups::check(&spec.config)).collect()
    }

    fn needs(&self, key: &Key, spec: &StorageVolumeSpec) -> Vec<Need> {
        let volume = VolumeName::of(key).into_iter();
        let pool = volume.map(|volume| Need::required(Key::new("storage-pool", volume.pool), &["pool"]));
        pool.chain(backups::need(&spec.config)).collect()
    }

    /// A new volume takes over the defaults of its pool, as in LXD. Later changes of the pool do not change it.
    fn complete(&self, spec: &mut StorageVolumeSpec, with: &mut Completion<'_>) {
        let Some(volume) = VolumeName::of(with.key).filter(|_| with.held.is_none()) else { return };
        let pool = with.around.state().get(&Key::new("storage-pool", volume.pool));
        let config = pool.map(|pool| pool.spec.config()).unwrap_or_default();
        for (name, value) in config.iter() {
            let own = name.strip_prefix(DEFAULTS).filter(|own| key_table::lookup_any(&ENTITIES, own).is_some());
            if let Some(own) = own {
                spec.config.entry(own.to_owned()).or_insert_with(|| value.clone());
            }
        }
    }

    /// Only the member knows whether its pool can limit a volume.
    fn needs_preflight(&self, spec: &StorageVolumeSpec, _: &BTreeMap<MemberName, Config>, _: bool) -> bool {
        spec.config.value("size").is_some()
    }

    fn snapshot(&self, spec: &StorageVolumeSpec) -> Option<Spec> {
        let (description, config) = (spec.description.clone(), spec.config.clone());
        Spec::of(&StorageVolumeSpec { description, config, ..StorageVolumeSpec::default() }).ok()
    }

    fn argument_words(&self, key: &Key) -> ShellWords {
        let target = key.location.as_ref().map(|member| words!("--target {}", member)).unwrap_or_default();
        let name = match VolumeName::of(key) {
            Some(volume) => words!("{} {}", volume.pool, volume.name),
            None => words!("{}", key.name),
        };
        words!("{} {} {}", name, target, key.project.option_words())
    }

    fn actuator(&self) -> Option<&'static dyn AnyActuator> {
        Some(&actuator::VolumeActuator)
    }
}

/// What volumes of LXD and Incus may have, and those of this version cannot.
fn unsupported(spec: &StorageVolumeSpec) -> Vec<Problem> {
    let copied = spec.source.get("type").map_or("", String::as_str);
    let fields = [("type", &*spec.volume_type), ("content_type", &*spec.content_type), ("source", copied)];
    let fields = fields.into_iter().filter_map(|(field, given)| refused_field("volume-field", field, given));
    let (entities, at) = (StorageVolume.entities(spec), ["config"]);
    let keys =
        refused(("volume", &entities), &spec.config, &at).into_iter().map(|it| Problem { spot: Spot::Key, ..it });
    fields.chain(keys).chain(without_effect(("volume", &entities), &spec.config, &at)).collect()
}

/// The problem with the name of a volume. It is the name of a directory on the machine.
fn name_fault(project: &ProjectName, name: &str) -> Option<&'static str> {
    match value::path_name_fault(name) {
        Some(fault) => Some(fault),
        None if name.starts_with(['.', '-']) => Some("it starts with a dot or a hyphen"),
        None if project.as_str().len() + 1 + name.len() > NAME_BYTES_MAX => Some("it is too long"),
        None => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::registry::Kind;
    use crate::registry::seeded_rng::SeededRng;
    use seedbed_model::{ClusterState, Object};

    fn spec(value: serde_json::Value) -> Spec {
        Spec(value.as_object().cloned().expect("an object"))
    }

    fn checked(name: &str, config: serde_json::Value) -> Vec<String> {
        let key = VolumeName { pool: "data", name }.key(&ProjectName::default()).located(&"node1".into());
        let (spec, none) = (spec(json!({ "config": config })), BTreeMap::new());
        let problems = crate::check(&StorageVolume, &key, &spec, &none, &Config::default());
        problems.into_iter().map(|problem| problem.message).collect()
    }

    #[test]
    fn names_and_keys_are_checked() {
        assert_eq!(checked("home", json!({"size": "5GiB", "user.owner": "me"})), [""; 0]);
        for name in ["", "..", "a/b", "a b", "-home", ".home", &"n".repeat(193)] {
            assert_eq!(checked(name, json!({})).len(), 1, "{name}");
        }
        assert_eq!(checked("home", json!({"sise": "5GiB"})), ["unknown key `sise` for a storage volume"]);
        assert_eq!(checked("home", json!({"size": "large"})).len(), 1);
    }

    #[test]
    fn a_new_volume_has_the_defaults_of_its_pool() {
        let pool = Key::new("storage-pool", "data");
        let config = json!({"volume.size": "1GiB", "volume.user.a": "pool", "rsync.bwlimit": "1MB"});
        let stored = Object { spec: spec(json!({ "config": config })), ..Object::blank(pool.clone()) };
        let state = ClusterState { objects: [(pool, stored)].into(), ..ClusterState::default() };
        let key = VolumeName { pool: "data", name: "home" }.key(&ProjectName::default());
        let completed = |held: Option<&Spec>| {
            let mut spec = spec(json!({"config": {"user.a": "own"}}));
            let mut rng = SeededRng::new(1);
            Kind::complete(
                &StorageVolume,
                &mut spec,
                &mut Completion { key: &key, held, applied: None, around: &mut &state, rng: &mut rng },
            );
            spec.config()
        };
        assert_eq!(completed(None), Config::from([("size", "1GiB"), ("user.a", "own")]));
        assert_eq!(completed(Some(&Spec::default())), Config::from([("user.a", "own")]));
    }

    #[test]
    fn commands_name_a_volume_by_pool_name_and_member() {
        let key: Key = "storage-volume/data/custom/home@node1".parse().expect("a key");
        assert_eq!(Kind::argument_words(&StorageVolume, &key).line(), "data home --target node1");
        let needs = Kind::needs(&StorageVolume, &key, &Spec::default());
        assert_eq!(needs.iter().map(|need| need.key.to_string()).collect::<Vec<_>>(), ["storage-pool/data"]);
    }
}
