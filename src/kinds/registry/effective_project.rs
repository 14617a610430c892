//! Effective projects: a project without a feature uses the objects of the project `default`.

use super::names::Scope;
use crate::tables::value;
use seedbed_model::{Config, Key, ProjectName};

/// The effective key: the one under which an object that was written as `key` is stored.
///
/// `project` returns a project's configuration, or `None` for an unknown project.
pub fn effective_key(key: &Key, project: impl Fn(&ProjectName) -> Option<Config>) -> Key {
    let scope = crate::of(key).map(crate::Kind::scope);
    let stays = match scope {
        Some(Scope::Project { feature }) => {
            let has_own = |config: Config| feature.is_empty() || has_feature(&config, feature);
            key.project.is_default() || project(&key.project).is_none_or(has_own)
        }
        Some(Scope::Cluster) => false,
        None => true,
    };
    let project = if stays { key.project.clone() } else { ProjectName::default() };
    Key { project, ..key.clone() }
}

/// Whether a project has its own objects for a feature. In a stored project a missing key means no, as in LXD; the
/// defaults of a new project are stored explicitly.
pub fn has_feature(project: &Config, feature: &str) -> bool {
    project.value(feature).and_then(value::read_bool).unwrap_or(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn objects_live_in_default_unless_their_project_has_its_own() {
        let config = |name: &ProjectName| match name.as_str() {
            "own" => Some(Config::from([("features.profiles", "true")])),
            "shared" => Some(Config::from([("features.profiles", "false")])),
            _ => None,
        };
        let at = |project: &str| {
            effective_key(&Key::in_project("profile", &ProjectName::from(project), "p"), config).to_string()
        };
        assert_eq!(at("own"), "profile/own:p");
        assert_eq!(at("shared"), "profile/p");
        // Planning reports the unknown project.
        assert_eq!(at("unknown"), "profile/unknown:p");
        let instance = Key::in_project("instance", &ProjectName::from("shared"), "c1");
        assert_eq!(effective_key(&instance, config), instance, "instances always stay in their project");
    }
}
