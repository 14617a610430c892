//! The limits and restrictions of projects, checked on the state that changes would leave.
//!
//! Only what the changes make worse is refused, so a project that is beyond a limit can always be brought back.

mod allocation;
mod content;
mod restrictions;
mod share;

use std::collections::BTreeSet;

pub use allocation::Allocation;
pub use content::ProjectContent;
pub use share::ProjectShare;

use seedbed_kinds::profile::Profile;
use seedbed_kinds::project::{PROFILES, Project};
use seedbed_kinds::tables::restricted::is_restricted;
use seedbed_kinds::{self as kinds, Resource as _, Scope, has_feature};
use seedbed_model::{Change, ClusterState, Expect, Key, Object, PartialState, Phase, ProjectName, Put, ReadSet, Spec};

/// The fields that limits and restrictions look at. A start or a snapshot changes none of them.
const FIELDS: [&str; 5] = ["config", "devices", "profiles", "metadata", "root"];

/// Whether any of the changes stores a project or something in one.
pub fn may_concern(changes: &[&Change]) -> bool {
    puts(changes).any(|put| project_of(&put.key).is_some())
}

/// Whether the changes store a project, or one of `projects` has limits or restrictions. Otherwise none is [concerned].
pub fn may_have_rules(changes: &[&Change], projects: &[Object]) -> bool {
    puts(changes).any(|put| kinds::project_of(&put.key).is_some()) || projects.iter().any(|it| has_rules(&it.spec))
}

/// The state that the other functions need for these changes.
pub fn read_set(changes: &[&Change], known: &PartialState) -> ReadSet {
    let mut reads = ReadSet::default();
    for put in puts(changes).filter(|put| project_of(&put.key).is_some()) {
        reads.keys.insert(put.key.clone());
        if known.read_set.covers(&put.key) && matters(put, &known.state) {
            read(&mut reads, &put.key, &put.spec, known);
        }
    }
    reads
}

/// Adds what they need for one object that may get this spec.
pub fn read(reads: &mut ReadSet, key: &Key, spec: &Spec, known: &PartialState) {
    reads.keys.extend(project_of(key).map(|project| Project::key(project.as_str())));
    if may_be_inherited(key, &known.state) {
        reads.kinds.insert(Project::KIND.into());
    }
    for project in governing(key, spec, &known.state) {
        reads.extend(ProjectContent::read_set(&project));
    }
}

/// The projects with limits or restrictions that the changes affect.
pub fn concerned(changes: &[&Change], state: &ClusterState) -> BTreeSet<ProjectName> {
    puts(changes).filter(|put| matters(put, state)).flat_map(|put| governing(&put.key, &put.spec, state)).collect()
}

/// Why the projects forbid the changes, one sentence each.
pub fn violations(changes: &[&Change], state: &ClusterState) -> Vec<String> {
    let mut found = Vec::new();
    for name in concerned(changes, state) {
        let Some(after) = ProjectContent::after(&name, state, changes) else { continue };
        let before = ProjectContent::after(&name, state, &[]);
        let known = before.as_ref().map(restrictions::violated).unwrap_or_default();
        found.extend(restrictions::violated(&after).difference(&known).cloned());
        found.extend(allocation::exceeded(before.as_ref(), &after));
    }
    found
}

/// The preconditions that nothing else gets into these projects between the check and the entry. Two entries that each fit
/// into what is left cannot both pass.
pub fn preconditions(changes: &[&Change], state: &ClusterState) -> Vec<Expect> {
    let projects = concerned(changes, state).into_iter().filter_map(|name| state.get(&Project::key(name.as_str())));
    projects.map(|project| Expect::unchanged(project).referring().unreferred_since(Some(project))).collect()
}

fn puts<'a>(changes: &[&'a Change]) -> impl Iterator<Item = &'a Put> {
    changes.iter().filter_map(|change| if let Change::Put(put) = change { Some(put) } else { None })
}

fn matters(put: &Put, state: &ClusterState) -> bool {
    state.get(&put.key).is_none_or(|stored| {
        stored.phase == Phase::Deleting
            || FIELDS.iter().any(|field| stored.spec.0.get(*field) != put.spec.0.get(*field))
            || !stored.assigned().map(|(member, _)| member).eq(put.placements.keys())
    })
}

/// The project that an object is, or is in.
fn project_of(key: &Key) -> Option<ProjectName> {
    kinds::project_of(key).or_else(|| (kinds::of(key)?.scope() != Scope::Cluster).then(|| key.project.clone()))
}

/// Whether this is a profile that the instances of other projects can name.
pub fn is_shared(key: &Key) -> bool {
    key.kind.as_str() == Profile::KIND && key.project.is_default()
}

/// Whether they may have it already.
fn may_be_inherited(key: &Key, state: &ClusterState) -> bool {
    is_shared(key) && state.get(key).is_some()
}

/// The projects whose rules apply to an object.
fn governing(key: &Key, spec: &Spec, state: &ClusterState) -> Vec<ProjectName> {
    let gets_rules = kinds::project_of(key).is_some() && has_rules(spec);
    let had_rules = |name: &ProjectName| state.get(&Project::key(name.as_str())).is_some_and(|it| has_rules(&it.spec));
    let mut projects = Vec::from_iter(project_of(key).filter(|name| gets_rules || had_rules(name)));
    if may_be_inherited(key, state) {
        let inherits = |project: &&Object| has_rules(&project.spec) && !has_feature(&project.spec.config(), PROFILES);
        // Keys are ordered by kind and project: a manifest of many profiles does not walk all objects for each.
        let from_first = state.objects.range(Project::key("")..).map(|(_, object)| object);
        let all = from_first.take_while(|object| object.key.kind.as_str() == Project::KIND);
        projects.extend(all.filter(inherits).filter_map(|project| kinds::project_of(&project.key)));
    }
    projects
}

fn has_rules(project: &Spec) -> bool {
    let is_rule =
        |name: &str| name.starts_with("limits.") || (name == "restricted" && is_restricted(&project.config()));
    project.config_entries().any(|(name, _)| is_rule(name))
}
