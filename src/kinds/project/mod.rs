//! Projects: isolated groups of instances, profiles, networks and volumes.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::registry::effective_project::has_feature;
use super::registry::{
    CellFormat, Column, Completion, Handling, KindNames, Need, Problem, Rename, Resource, Texts, UnknownFields, lenient,
};
use super::tables::value;
use super::unsupported::without_effect;
use seedbed_model::{Code, Config, Key, MemberName, PlacementPolicy, ProjectName, Spec};

/// The field in which a declaration names its project.
pub const FIELD: &str = "project";

/// The kind.
pub struct Project;

/// The part of a project that all members share.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "project")]
pub struct ProjectSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The features with objects of the project's own (`features.*`), and its limits (`limits.*`, `restricted.*`).
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// The storage pool for the root disk in the project's default profile.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "is_only_short")]
    pub storage: String,
    /// The network for the first interface in the project's default profile.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "is_only_short")]
    pub network: String,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

// These fields are a shorthand for devices of the default profile and are stored only there. The project itself
// therefore refers to no pool and no network.
fn is_only_short(_: &str) -> bool {
    true
}

/// The feature that gives a project its own profiles.
pub const PROFILES: &str = "features.profiles";

/// The features that a new project has by default, as in LXD.
pub const FEATURES_BY_DEFAULT: [&str; 4] =
    ["features.images", "features.profiles", "features.storage.buckets", "features.storage.volumes"];

/// The default profile that a project implies: a project with its own profiles always has one.
///
/// `None` when the project uses the profiles of the default project.
fn default_profile(name: &str, spec: &ProjectSpec) -> Option<Spec> {
    if !has_feature(&spec.config, PROFILES) || name == ProjectName::DEFAULT {
        return None;
    }
    let mut devices = serde_json::Map::new();
    if !spec.storage.is_empty() {
        devices.insert("root".to_owned(), json!({"type": "disk", "path": "/", "pool": spec.storage}));
    }
    if !spec.network.is_empty() {
        devices.insert("eth0".to_owned(), json!({"type": "nic", "name": "eth0", "network": spec.network}));
    }
    let mut profile = Spec::default();
    profile.0.insert("description".to_owned(), json!(format!("Default LXD profile for project {name}")));
    profile.0.insert("devices".to_owned(), devices.into());
    Some(profile)
}

/// The key of the project's default profile, for a project with its own profiles.
pub fn default_profile_key(name: &str) -> Key {
    Key::in_project("profile", &ProjectName::from(name), ProjectName::DEFAULT)
}

/// The configuration of a new project with the default features filled in.
pub fn with_default_features(mut config: Config) -> Config {
    for feature in FEATURES_BY_DEFAULT {
        config.entry(feature.to_owned()).or_insert_with(|| "true".to_owned());
    }
    config
}

impl Resource for Project {
    type Spec = ProjectSpec;

    const WORDS: KindNames =
        KindNames { kind: "project", section: "projects", collection: "projects", noun: "project", spoken: "project" };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const NAMES: &'static [&'static str] = &["network", "storage-pool"];
    const HANDLING: Handling = Handling { rename: Rename::InBackground("Renaming project"), ..Handling::USUAL };
    const TEXTS: Texts = Texts {
        undeletable: "The default project cannot be deleted",
        unrenamable: "The 'default' project cannot be renamed",
        ..Texts::USUAL
    };
    const COLUMNS: &'static [Column] = &[
        Column::NAME,
        Column::new("IMAGES", "/config/features.images", CellFormat::YesNo),
        Column::new("PROFILES", "/config/features.profiles", CellFormat::YesNo),
        Column::new("STORAGE VOLUMES", "/config/features.storage.volumes", CellFormat::YesNo),
        Column::new("NETWORKS", "/config/features.networks", CellFormat::YesNo),
        Column::DESCRIPTION,
        Column::USED_BY,
    ];

    fn entities(&self, _: &ProjectSpec) -> Vec<&'static str> {
        vec!["project"]
    }

    fn check(&self, key: &Key, spec: &ProjectSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let mut problems = name_problems(&key.name);
        // Every dump has the features of the default project, which nobody has chosen.
        let is_stock = |problem: &Problem| {
            key.name == ProjectName::DEFAULT && problem.path.last().is_some_and(|name| name.starts_with("features."))
        };
        let idle = without_effect(("project", &["project"]), &spec.config, &["config"]);
        problems.extend(idle.into_iter().filter(|problem| !is_stock(problem)));
        if spec.config.keys().any(|name| name.starts_with("restricted.")) && spec.config.value("restricted").is_none() {
            let text = "`restricted.*` keys have no effect without `restricted: true`";
            problems.push(Problem::in_key(Code::IdleRestriction, &["config"], text).as_warning());
        }
        if key.name == ProjectName::DEFAULT {
            let fixed = spec
                .config
                .iter()
                .filter(|(name, value)| name.starts_with("features.") && value::read_bool(value) == Some(false));
            problems.extend(fixed.map(|(name, _)| {
                let text = "the features of the default project cannot be changed: all projects share them";
                Problem::in_value(Code::DefaultProjectFeature, &["config", name], text)
            }));
        }
        problems
    }

    fn needs(&self, _: &Key, spec: &ProjectSpec) -> Vec<Need> {
        let mut needs = Vec::new();
        if !spec.storage.is_empty() {
            needs.push(Need::if_managed(Key::new("storage-pool", &spec.storage), &["storage"]));
        }
        if !spec.network.is_empty() {
            needs.push(Need::if_managed(Key::new("network", &spec.network), &["network"]));
        }
        needs
    }

    fn complete(&self, spec: &mut ProjectSpec, with: &mut Completion<'_>) {
        if with.key.name == ProjectName::DEFAULT {
            return;
        }
        spec.config = with_default_features(std::mem::take(&mut spec.config));
    }

    fn filled_in(&self, key: &Key, declared: &ProjectSpec, held: &ProjectSpec) -> Vec<String> {
        let is_filled_in = |(feature, _): &(&str, &str)| {
            declared.config.value(feature).is_none() && held.config.value(feature) == Some("true")
        };
        let features = Resource::absent_values(self, key, held).into_iter().filter(is_filled_in);
        features.map(|(feature, _)| feature.to_owned()).collect()
    }

    fn absent_values(&self, key: &Key, _: &ProjectSpec) -> Vec<(&'static str, &'static str)> {
        if key.name == ProjectName::DEFAULT {
            return Vec::new();
        }
        FEATURES_BY_DEFAULT.map(|feature| (feature, "false")).to_vec()
    }

    fn is_permanent(&self, key: &Key) -> bool {
        key.name == ProjectName::DEFAULT
    }

    fn companion(&self, key: &Key) -> Option<Key> {
        Some(default_profile_key(&key.name))
    }

    fn implied(&self, key: &Key, spec: &ProjectSpec) -> Option<Spec> {
        default_profile(&key.name, spec)
    }

    fn project(&self, key: &Key) -> Option<ProjectName> {
        Some(ProjectName(key.name.clone()))
    }
}

fn name_problems(name: &str) -> Vec<Problem> {
    let fault = match value::path_name_fault(name) {
        None if name.contains('_') => Some("underscores are not allowed in names of projects"),
        other => other,
    };
    let problem =
        |fault| Problem::in_value(Code::InvalidName, &["name"], format!("`{name}` cannot name a project: {fault}"));
    fault.map(problem).into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::super::{Kind, check};
    use super::*;

    fn problems(name: &str, config: Config) -> Vec<String> {
        let mut spec = Spec::default();
        spec.set_config(&config);
        let kind: &dyn Kind = &Project;
        let found = check(kind, &Key::new("project", name), &spec, &BTreeMap::new(), &Config::default());
        found.into_iter().map(|problem| problem.message).collect()
    }

    #[test]
    fn limits_and_restrictions_are_checked() {
        let config = Config::from([
            ("features.networks", "perhaps"),
            ("limits.instances", "-1"),
            ("restricted", "true"),
            ("restricted.devices.nic", "sometimes"),
            ("limits.memory", "4GiB"),
        ]);
        assert_eq!(
            problems("web", config),
            [
                "`features.networks` must be true or false, not `perhaps`",
                "`limits.instances` must be a whole number from 0 to 4294967295, not `-1`",
                "`restricted.devices.nic` must be one of block, managed, allow, not `sometimes`",
            ]
        );
    }

    #[test]
    fn the_default_project_keeps_its_features() {
        let config = Config::from([("features.images", "false")]);
        assert_eq!(problems("default", config).len(), 1);
    }

    #[test]
    fn a_project_has_a_name_that_fits_into_a_path() {
        assert_eq!(problems("a_b", Config::default()).len(), 1);
        assert_eq!(problems("a/b", Config::default()).len(), 1);
        assert_eq!(problems("a-b", Config::default()).len(), 0);
    }

    #[test]
    fn storage_and_network_are_short_for_devices_of_the_default_profile() {
        let config = with_default_features(Config::default());
        let spec =
            ProjectSpec { config, storage: "data".to_owned(), network: "lxdbr0".to_owned(), ..Default::default() };
        let profile = default_profile("web", &spec).expect("a profile of its own");
        assert_eq!(default_profile_key("web").to_string(), "profile/web:default");
        assert_eq!(profile.0["devices"]["root"]["pool"], "data");
        assert_eq!(profile.0["devices"]["eth0"]["network"], "lxdbr0");
        for config in [Config::from([("features.profiles", "false")]), Config::default()] {
            assert_eq!(default_profile("web", &ProjectSpec { config, ..spec.clone() }), None);
        }
    }
}
