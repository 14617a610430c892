//! A profile guards a protected volume against the server's own client. A project without `features.profiles` has none. Pure.

use std::collections::BTreeMap;

use seedbed_kinds::Resource as _;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::project::Project;
use seedbed_model::{Change, ClusterState, Code, Finding, Key, Spec, read_bool};

/// The way on for a volume without a guard.
pub const REMEDY: &str = "attach it to an instance with `protect: true`, or use a project with `features.profiles`";

/// Why a server cannot protect an object, given the spec of its project.
pub fn obstacle(key: &Key, project: Option<&Spec>) -> Option<String> {
    let feature = project.and_then(|project| read_bool(project.config().value("features.profiles")?));
    let has_profiles = key.project.is_default() || feature == Some(true);
    (VolumeName::of(key).is_some() && !has_profiles).then(|| {
        format!("{key} cannot be protected against the server's own client: its project has no `features.profiles`")
    })
}

/// An error for each such volume that the writes protect.
pub fn refusals(writes: &BTreeMap<Key, Change>, state: &ClusterState) -> Vec<Finding> {
    let mut errors = Vec::new();
    for (key, change) in writes {
        let Change::Put(put) = change else { continue };
        let was_protected = state.get(key).is_some_and(|volume| volume.management.protect);
        if was_protected || !put.management.as_ref().is_some_and(|management| management.protect) {
            continue;
        }
        let project_key = Project::key(key.project.as_str());
        let project = match writes.get(&project_key) {
            Some(Change::Put(project)) => Some(&project.spec),
            _ => state.get(&project_key).map(|project| &project.spec),
        };
        errors.extend(obstacle(key, project).map(|why| Code::NotAppliedToLxd.error(why).helping(REMEDY)));
    }
    errors
}

/// A warning for each such volume that an earlier release has protected. Seedbed itself still deletes none of them.
pub fn warnings(state: &ClusterState) -> Vec<Finding> {
    let protected = state.objects.values().filter(|object| object.management.protect);
    let obstacles = protected.filter_map(|object| {
        let project = state.get(&Project::key(object.key.project.as_str()));
        obstacle(&object.key, project.map(|project| &project.spec))
    });
    obstacles.map(|why| Code::NotAppliedToLxd.warning(why).helping(REMEDY)).collect()
}
