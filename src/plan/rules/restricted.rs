//! Restricted projects: their restrictions are checked when an object in them changes and when the project itself
//! changes.

use crate::context::WantedObjects;
use seedbed_kinds::project::Project;
use seedbed_kinds::{self as kinds, Problem, Resource as _};
use seedbed_model::{ClusterState, Code, Config, Key, ProjectName, Spec};

/// The violated restrictions if the object gets this spec. `wanted` overlays the stored state.
pub fn restrict(key: &Key, spec: &Spec, state: &ClusterState, wanted: &WantedObjects<'_>) -> Vec<Problem> {
    let Some(project) = kinds::project_of(key) else {
        return forbidden(&project_of(&key.project, state, wanted), key, spec);
    };
    let config = spec.config();
    // Declared objects are checked on their own.
    let is_in_project = |other: &&Key| other.project == project && !wanted.contains_key(other);
    let of_one = |key: &Key| {
        let found = state.get(key).map(|object| forbidden(&config, key, &object.spec)).unwrap_or_default();
        found.into_iter().map(|problem| about(key, problem)).collect::<Vec<_>>()
    };
    state.objects.keys().filter(is_in_project).flat_map(of_one).collect()
}

fn project_of(name: &ProjectName, state: &ClusterState, wanted: &WantedObjects<'_>) -> Config {
    let key = Project::key(name.as_str());
    let stored = state.get(&key).map(|object| object.spec.config()).unwrap_or_default();
    match wanted.get(&key) {
        Some(declared) => stored.overlaid(&declared.spec.config()),
        None => stored,
    }
}

fn forbidden(project: &Config, key: &Key, spec: &Spec) -> Vec<Problem> {
    kinds::of(key).map(|kind| kind.forbidden(project, spec)).unwrap_or_default()
}

fn about(key: &Key, problem: Problem) -> Problem {
    let path = problem.path.join(".");
    Problem::in_key(Code::ProjectRestriction, &["config", "restricted"], format!("{key} {path}: {}", problem.message))
}
