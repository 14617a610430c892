//! Instances: containers. Each lives on one member, which the scheduler chooses unless somebody names it.
//!
//! # An instance never runs twice
//!
//! Only the member that the placement names makes and starts an instance, and after a move not before the earlier member has
//! reported that it has removed its own (`moving.rs`). A member that does not answer is believed to run what it has. After a
//! start, a member leaves its instances as they are until the cluster has confirmed its state
//! ([`Controller::confirm`](seedbed_reconcile::Controller::confirm)): what was placed elsewhere while it was away is not
//! started again.
//!
//! One thing breaks this promise: a member that is removed by force while it still runs. It stops its containers once it
//! hears of that; until then, what is placed anew on another member runs on both. So such a member has to be switched
//! off first. Members do not end their containers when they lose the cluster, because every broken switch would end
//! all of them.
//!
//! # On and off
//!
//! `state` says what is asked for, and the member does it once. What then ends by itself stays off, unless a manifest
//! declares that it runs. What ran when the machine was restarted runs again. See [`power`].
//!
//! # Snapshots
//!
//! They are part of their instance, and clients make them: no manifest declares them, and none takes them away. See
//! [`snapshots`].

mod actuator;
mod autostart;
mod check;
mod complete;
mod desired;
mod evacuation;
mod expand;
mod grants;
mod host_paths;
mod image_keys;
mod moving;
mod names;
mod networking;
mod oci;
mod origin;
pub mod power;
mod readiness;
pub mod service;
mod settings;
pub mod snapshots;
mod start_keys;
mod start_snapshot;
mod steps;
mod templates;
#[cfg(test)]
mod tests;
mod turn;
mod volumes;

use std::collections::BTreeMap;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::json;
use service::file_history::{UNDONE_FILES, UndoneFiles};

use self::service::files::DeclaredFile;
use self::service::health::HealthCheck;
use self::service::{AFTER, FILES, HEALTH};
use super::backups::{self};
use super::declared_object::DeclaredObject;
use super::device;
use super::follow_up::FollowUp;
use super::registry::{
    AnyActuator, CellFormat, Column, Completion, Handling, KindNames, Need, OtherObjects, Problem, Prune, Requirements,
    Resource, Routes, Scope, Texts, UnknownFields, lenient,
};
use super::tables::restricted;
use crate::data::DataState;
use seedbed_model::{
    ClusterState, CollectMap as _, Config, Finding, Key, MemberName, Object, PlacementPolicy, ProjectName, Spec,
    Timestamp,
};

pub use super::data::{IMAGE_KEYS, OtherInstance, RootOrigin, machine_name, without_image_keys};
pub use super::follow_up::ReplacedInstance;
pub use actuator::written_root;
pub use actuator::{cloud_init_id, reserved_addresses};
pub use check::{expanded, obstacles};
pub use complete::effective;
pub use complete::{image_of, is_fingerprint};
pub use desired::{ROOT_ELSEWHERE, start_obstacle};
pub use evacuation::{EvacuationPolicy, switches_over};
pub use expand::{Expanded, expand, expand_with};
pub use image_keys::{keys_of_image, rebuilt_config};
pub use names::dns_name;
pub use networking::leases::{LeaseDigests, concerns_lease, outdates_lease};
pub use oci::OciImage;
pub use power::{LAST_POWER, PowerState, StopRequest, with_power};
pub use readiness::addressed_interfaces;
pub use snapshots::Snapshot;
pub use start_keys::{is_read_at_start, is_read_at_start_on_lxd, needs_restart};
pub use templates::template_fault;
pub use volumes::RootVolume;

/// The kind.
pub struct Instance;

/// The key with the cluster group that an instance was made for.
pub const CLUSTER_GROUP: &str = "volatile.cluster.group";

/// One instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "instance")]
pub struct InstanceSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The type of the instance. Only LXD and Incus run virtual machines.
    #[serde(default, rename = "type", skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "types")]
    pub instance_type: Option<String>,
    /// The CPU architecture, such as `x86_64`. The default is that of the image.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub architecture: String,
    /// The image that its root begins with: an alias, a fingerprint, or one of another server, as in `images:debian/12`.
    /// Without one the root is empty.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub image: String,
    /// The profiles whose keys and devices it inherits. Later ones win, and its own ones win over all.
    #[serde(default = "usual_profiles")]
    pub profiles: Vec<String>,
    /// Its own configuration keys, such as `limits.memory`.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Its own devices by name; each has a `type`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "BTreeMap::is_empty")]
    pub devices: BTreeMap<String, Config>,
    /// Whether it is deleted when it stops.
    #[serde(default, deserialize_with = "lenient")]
    pub ephemeral: bool,
    /// Whether it is to run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "states")]
    pub state: Option<PowerState>,
    /// The files that are written into it, by their absolute paths.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "service::schemas::files")]
    pub files: BTreeMap<String, DeclaredFile>,
    /// Its health check: one of `exec`, `tcp` and `http`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "HealthCheck::is_empty")]
    #[schemars(schema_with = "service::schemas::health")]
    pub health: HealthCheck,
    /// The instances of its project that must run and be healthy before it starts. A name with a `count` stands for all of them,
    /// and `web:2` for any two.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub after: Vec<String>,
    /// How it is to be stopped. Clients set it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "stop_requests")]
    pub stop: Option<StopRequest>,
    /// Its snapshots by name.
    // It is in no schema, so that nobody but the requests for snapshots can write it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(skip)]
    pub snapshots: BTreeMap<String, Snapshot>,
    /// The description and keys of its root volume.
    #[serde(default, skip_serializing_if = "RootVolume::is_empty")]
    #[schemars(skip)]
    pub root_volume: RootVolume,
    /// The restart or rebuild that an apply has left to do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(skip)]
    pub follow_up: Option<FollowUp>,
    /// See [`UNDONE_FILES`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(skip)]
    pub undone_files: UndoneFiles,
    /// See [`LeaseDigests`].
    #[serde(default, skip_serializing_if = "LeaseDigests::is_empty")]
    #[schemars(skip)]
    pub leases: LeaseDigests,
    /// The state of its files.
    #[serde(flatten)]
    #[schemars(skip)]
    pub data: DataState<RootOrigin>,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// The stored name of [`InstanceSpec::instance_type`].
const TYPE: &str = "type";
const CONTAINER: &str = "container";

fn types(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "type": "string", "enum": [CONTAINER, "virtual-machine"], "default": CONTAINER })
}

impl InstanceSpec {
    fn instance_type(&self) -> &str {
        self.instance_type.as_deref().unwrap_or(CONTAINER)
    }
}

fn usual_profiles() -> Vec<String> {
    vec![ProjectName::DEFAULT.to_owned()]
}

fn states(_: &mut SchemaGenerator) -> Schema {
    let words: Vec<Option<&str>> = PowerState::ALL.iter().map(|state| Some(state.word())).chain([None]).collect();
    json_schema!({
        "description": "Whether the instance runs. If this is left out, its power state is not changed.",
        "type": ["string", "null"],
        "enum": words
    })
}

fn stop_requests(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "description": "How it is stopped. The commands that stop an instance write it.",
        "type": ["object", "null"],
        "properties": {
            "force": { "type": "boolean", "description": "Whether it is killed instead of shut down." },
            "timeout_s": { "type": "integer", "description": "How many seconds it may take." },
            "restart": { "type": "boolean", "description": "Whether it is started again afterwards." }
        },
        "additionalProperties": false
    })
}

impl Resource for Instance {
    type Spec = InstanceSpec;

    const WORDS: KindNames = KindNames {
        kind: "instance",
        section: "instances",
        collection: "instances",
        noun: "instance",
        spoken: "instance",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::One;
    const SCOPE: Scope = Scope::OWN_PROJECT;
    // No image: as in LXD it can be deleted once the root is made.
    const NAMES: &'static [&'static str] =
        &["profile", "storage-pool", "storage-volume", "network", "network-acl", backups::TARGET_KIND];
    const READS: &'static [&'static str] = &["image", "remote-image", "storage-volume"];
    const HANDLING: Handling = Handling {
        // What is in it may be nowhere else.
        prune: Prune::UntilMade,
        declared_fields: &[
            "description",
            TYPE,
            "image",
            "profiles",
            "config",
            "devices",
            "ephemeral",
            "state",
            FILES,
            HEALTH,
            AFTER,
        ],
        resolved_fields: &["image"],
        moves: false,
        of_data: &[UNDONE_FILES, RootVolume::FIELD, LeaseDigests::FIELD],
        routes: Routes::Own,
        ..Handling::USUAL
    };
    const TEXTS: Texts = Texts { exists_alone: "already exists", ..Texts::USUAL };
    const COLUMNS: &'static [Column] = &[
        Column::NAME,
        Column::STATE,
        Column::new("TYPE", "/type", CellFormat::Capitals),
        Column::new("LOCATION", "/location", CellFormat::Text),
        Column::DESCRIPTION,
    ];

    /// An instance with a root of its own, in the pool `data`.
    fn example(&self) -> Spec {
        let root = json!({"type": "disk", "path": "/", "pool": "data"});
        let fields = [("profiles", json!([])), ("devices", json!({ "root": root }))];
        Spec(fields.map(|(field, value)| (field.to_owned(), value)).into_iter().collect_map())
    }

    fn entities(&self, _: &InstanceSpec) -> Vec<&'static str> {
        vec!["instance", "kernel"]
    }

    fn check(&self, key: &Key, spec: &InstanceSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        check::check(key, spec)
    }

    fn check_with_others(&self, key: &Key, spec: &Spec, others: &mut dyn OtherObjects) -> Vec<Problem> {
        spec.read().map(|spec| check::check_with_others(key, &spec, others.state())).unwrap_or_default()
    }

    fn lint(&self, object: &dyn DeclaredObject) -> Vec<Finding> {
        [
            device::lint(object),
            device::products::lint(object, seedbed_model::Severity::Error),
            crate::secrets::unlisted_references(object),
            service::lint(object),
            crate::user_data::lint(object),
        ]
        .concat()
    }

    fn needs(&self, key: &Key, spec: &InstanceSpec) -> Vec<Need> {
        let profile = |(place, name): (usize, &String)| {
            let key = Key::in_project("profile", &key.project, name);
            Need::required(key, &["profiles", &place.to_string()])
        };
        let profiles = spec.profiles.iter().enumerate().map(profile);
        profiles.chain(device::needs(&key.project, &spec.devices)).chain(backups::need(&spec.config)).collect()
    }

    fn complete(&self, spec: &mut InstanceSpec, with: &mut Completion<'_>) {
        complete::complete(spec, with);
    }

    fn edit(&self, old: &InstanceSpec, new: &InstanceSpec) -> Vec<Problem> {
        check::edit(old, new)
    }

    fn relocate(&self, stored: &Object, spec: &mut InstanceSpec) -> Result<(), &'static str> {
        moving::relocate(stored, spec)
    }

    fn requirements(&self, key: &Key, spec: &InstanceSpec, state: &ClusterState) -> Requirements {
        Requirements {
            allowed_groups: state
                .get(&Key::new("project", key.project.as_str()))
                .and_then(|project| restricted::allowed_names(&project.spec.config(), restricted::GROUPS)),
            architecture: Some(spec.architecture.clone()).filter(|architecture| !architecture.is_empty()),
            group: spec.config.value(CLUSTER_GROUP).map(str::to_owned),
            with_volumes: volumes::members(&volumes::used(key, &check::expanded(key, spec, state), state)),
        }
    }

    fn needs_restart(&self, instance: &Object, changed: &Key, config_keys: &[&str]) -> bool {
        needs_restart(instance, changed, config_keys, is_read_at_start)
    }

    fn snapshot(&self, spec: &InstanceSpec) -> Option<Spec> {
        Spec::of(&json!({ "instance": spec.content() })).ok()
    }

    fn forbidden(&self, project: &Config, spec: &InstanceSpec) -> Vec<Problem> {
        restricted::forbidden_in_instance(project, spec.instance_type(), &spec.config, &spec.devices)
    }

    fn after_recovery(&self, object: &mut Object, _: Timestamp) -> Option<String> {
        let ephemeral = object.spec.0.get_mut("ephemeral").filter(|it| it.as_bool() == Some(true))?;
        *ephemeral = false.into();
        Some(format!("{} is no longer ephemeral.", object.key))
    }

    fn actuator(&self) -> Option<&'static dyn AnyActuator> {
        Some(&actuator::InstanceActuator)
    }
}
