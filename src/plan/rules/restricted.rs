//! Restricted projects: their restrictions are checked when an object in them changes and when the project itself
//! changes.

use std::collections::BTreeSet;

use crate::change::{Action, PlannedChange};
use crate::context::{HostedBy, PlanInput, WantedObjects};
use seedbed_kinds::project::Project;
use seedbed_kinds::{self as kinds, Problem, Resource as _};
use seedbed_model::{Change, ClusterState, Code, Config, Finding, Key, Object, ProjectName, Spec};

/// The violated restrictions if the object gets this spec. `wanted` overlays the stored state.
pub fn restrict(key: &Key, spec: &Spec, state: &ClusterState, wanted: &WantedObjects<'_>) -> Vec<Problem> {
    restrict_except(key, spec, state, wanted, &|_| false)
}

/// The same in a plan. The objects that it may prune are left to [`after_pruning`]. `planned` is the new configuration of
/// the object's project, if the plan changes that.
pub(crate) fn before_pruning(key: &Key, spec: &Spec, planned: Option<&Config>, input: &PlanInput<'_>) -> Vec<Problem> {
    if let Some(project) = planned.filter(|_| kinds::project_of(key).is_none()) {
        return forbidden(project, key, spec);
    }
    let source = pruning_source(input);
    restrict_except(key, spec, input.state, input.wanted, &|it| {
        source.is_some() && it.management.source.as_deref() == source
    })
}

/// An error for each object that pruning leaves in a changed project which forbids it.
pub(crate) fn after_pruning(changes: &[(PlannedChange, Change)], input: &PlanInput<'_>) -> Vec<Finding> {
    let mut errors = Vec::new();
    if pruning_source(input).is_none() {
        return errors;
    }
    let deleted: BTreeSet<&Key> =
        changes.iter().filter(|(it, _)| it.action == Action::Delete).map(|(it, _)| &it.key).collect();
    for (planned, change) in changes {
        let Change::Put(put) = change else { continue };
        if planned.action == Action::Adopt || kinds::project_of(&put.key).is_none() {
            continue;
        }
        for problem in restrict_except(&put.key, &put.spec, input.state, input.wanted, &|it| deleted.contains(&it.key))
        {
            let error = Code::ProjectRestriction.error(format!("{}: {}", put.key, problem.message));
            errors.push(Finding { place: planned.at.clone(), ..error });
        }
    }
    errors
}

/// The source whose objects are pruned together with the other changes. LXD and Incus get the deletions last.
fn pruning_source<'a>(input: &PlanInput<'a>) -> Option<&'a str> {
    input.context.sync_policy.filter(|it| it.prune.is_some() && input.hosts == HostedBy::Seedbed)?.source.as_deref()
}

fn restrict_except(
    key: &Key,
    spec: &Spec,
    state: &ClusterState,
    wanted: &WantedObjects<'_>,
    is_exempt: &dyn Fn(&Object) -> bool,
) -> Vec<Problem> {
    let Some(project) = kinds::project_of(key) else {
        return forbidden(&project_of(&key.project, state, wanted), key, spec);
    };
    let config = spec.config();
    // Declared objects are checked on their own.
    let is_in_project = |other: &&Key| other.project == project && !wanted.contains_key(other);
    let of_one = |key: &Key| {
        let stored = state.get(key).filter(|it| !is_exempt(it));
        let found = stored.map(|object| forbidden(&config, key, &object.spec)).unwrap_or_default();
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
