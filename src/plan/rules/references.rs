//! References: every object that a spec refers to must exist or be declared with it.

use std::collections::{BTreeMap, BTreeSet};

use crate::context::{Mode, WantedObjects};
use crate::diff::implied::{features, stored_features};
use crate::diff::subject::PlanFindings;
use seedbed_kinds::project::Project;
use seedbed_kinds::tables::key_table;
use seedbed_kinds::{self as kinds, Kind, Need, Resource as _, Scope, Strength, effective_key};
use seedbed_model::{
    ApplyMode, ClusterState, Code, Declared, Finding, Key, Object, Phase, ProjectName, Put, ReadSet, Spec,
};

/// The references of a spec, under the keys as written.
pub fn needs(key: &Key, spec: &Spec) -> Vec<Need> {
    kinds::of(key).map(|kind| kind.needs(key, spec)).unwrap_or_default()
}

/// Adds an object to a read set under each key that it may be stored under, and the project that decides which.
pub fn add_object(reads: &mut ReadSet, key: &Key) {
    reads.keys.insert(key.clone());
    if !key.project.is_default() {
        reads.keys.insert(Key { project: ProjectName::default(), ..key.clone() });
        reads.keys.insert(Project::key(key.project.as_str()));
    }
}

/// Adds the objects that a spec refers to.
pub fn add_references(reads: &mut ReadSet, key: &Key, spec: &Spec) {
    for need in needs(key, spec) {
        add_object(reads, &need.key);
        // It may mean the object of any member.
        reads.kinds.extend(kinds::is_local(&need.key).then(|| need.key.kind.clone()));
    }
}

/// The stored objects that an object refers to, and its project.
pub fn relied_upon(key: &Key, spec: &Spec, state: &ClusterState) -> Vec<Key> {
    let stored = |key: Key| meant(&effective_key(&key, |project| stored_features(project, state)), state);
    // The default project always exists.
    let project = (!key.project.is_default()).then(|| Project::key(key.project.as_str()));
    needs(key, spec).into_iter().map(|need| need.key).chain(project).flat_map(stored).collect()
}

/// The stored objects that an effective reference may mean. One to what belongs to single members may mean that of each.
pub fn meant(reference: &Key, state: &ClusterState) -> Vec<Key> {
    if !kinds::is_local(reference) {
        return state.get(reference).map(|object| object.key.clone()).into_iter().collect();
    }
    let all = state.of_kind(reference.kind.as_str()).map(|object| &object.key);
    all.filter(|key| is_namesake(reference, key)).cloned().collect()
}

/// Whether two keys are the same but for their locations.
fn is_namesake(one: &Key, other: &Key) -> bool {
    (&one.kind, &one.project, &one.name) == (&other.kind, &other.project, &other.name)
}

/// Whether a change depends on the users of the object: a restricted project checks all objects in it.
pub fn depends_on_users(put: &Put, state: &ClusterState) -> bool {
    let is_project = kinds::project_of(&put.key).is_some();
    is_project && state.get(&put.key).is_some_and(|stored| stored.spec.config() != put.spec.config())
}

/// The users of each object: the objects that refer to it or belong to it.
pub fn users(keys: &[Key], state: &ClusterState) -> BTreeMap<Key, Vec<Key>> {
    let mut users: BTreeMap<Key, Vec<Key>> = BTreeMap::new();
    let mut namesakes: BTreeMap<Key, Vec<&Key>> = BTreeMap::new();
    keys.iter().for_each(|key| namesakes.entry(key.unlocated()).or_default().push(key));
    for object in state.objects.values() {
        let named =
            references_of(object).into_iter().map(|key| effective_key(&key, |project| stored_features(project, state)));
        for reference in named.chain(project_of(&object.key)) {
            let candidates = namesakes.get(&reference.unlocated()).into_iter().flatten().copied();
            for target in candidates.filter(|key| refers_to(object, &reference, key)) {
                let users = users.entry(target.clone()).or_default();
                if users.last() != Some(&object.key) {
                    users.push(object.key.clone());
                }
            }
        }
    }
    users
}

/// The instances with snapshots whose configuration refers to an object, each with the names of those snapshots.
pub fn snapshots_naming<'a>(key: &Key, state: &'a ClusterState) -> Vec<(&'a Object, Vec<&'a str>)> {
    let naming = |user: &'a Object| {
        let names = snapshot_references(user, state).filter(|(it, _)| refers_to(user, it, key)).map(|(_, name)| name);
        Some((user, names.collect::<Vec<_>>())).filter(|(_, names)| !names.is_empty())
    };
    let instances = state.of_kind(<kinds::instance::Instance as kinds::Resource>::KIND);
    instances.filter(|it| it.phase != Phase::Deleting && !it.is_lost()).filter_map(naming).collect()
}

/// The effective references in the snapshots of an instance, each with the name of its snapshot.
pub fn snapshot_references<'a>(user: &'a Object, state: &'a ClusterState) -> impl Iterator<Item = (Key, &'a str)> {
    let snapshots = user.spec.0.get("snapshots").and_then(|all| all.as_object()).into_iter().flatten();
    let contents = snapshots.filter_map(|(name, it)| Some((name.as_str(), it.get("instance")?.as_object()?)));
    contents.flat_map(move |(name, content)| {
        let named = kinds::references(&user.key, &Spec(content.clone())).into_iter();
        named.map(move |key| (effective_key(&key, |project| stored_features(project, state)), name))
    })
}

/// Whether an effective reference of `user` means the object `key`. What belongs to one member is only used there, and by
/// what belongs to no member: a profile may come to be used on each.
fn refers_to(user: &Object, reference: &Key, key: &Key) -> bool {
    match &key.location {
        Some(member) if kinds::is_local(reference) => {
            let is_there = user.placements.is_empty() || user.placements.contains_key(member);
            is_there && is_namesake(reference, key)
        }
        Some(_) | None => reference == key,
    }
}

/// The references of an object. They come from the spec, which may be a projected one. For a kind that only a newer
/// version knows they come from the stored list.
fn references_of(object: &Object) -> BTreeSet<Key> {
    match kinds::of(&object.key) {
        Some(_) => kinds::references(&object.key, &object.spec),
        None => object.references.clone(),
    }
}

/// The project of an object; `None` for kinds without projects.
fn project_of(key: &Key) -> Option<Key> {
    let scope = kinds::of(key).map(Kind::scope);
    let is_in_project = !key.project.is_default() || matches!(scope, Some(Scope::Project { .. }));
    is_in_project.then(|| Project::key(key.project.as_str()))
}

/// Reports references to objects that do not exist, and unknown kinds.
pub fn check(wanted: &WantedObjects<'_>, state: &ClusterState, mode: Mode, findings: &mut PlanFindings) {
    let effective = |key: &Key| effective_key(key, |project| features(project, wanted, state, mode));
    let checked = wanted.iter().filter(|(_, declared)| declared.policy.apply != Some(ApplyMode::Ignore));
    checked.for_each(|(key, declared)| findings.about(key, check_one(key, declared, (wanted, state), &effective)));
}

fn check_one(
    key: &Key,
    declared: &Declared,
    (wanted, state): (&WantedObjects<'_>, &ClusterState),
    effective: &dyn Fn(&Key) -> Key,
) -> Vec<Finding> {
    if kinds::of(key).is_none() {
        return vec![Code::UnknownKind.error(format!("{key} is of a kind that this version does not know"))];
    }
    let mut findings = Vec::new();
    let project = Project::key(key.project.as_str());
    // The default project exists even without a record.
    if !key.project.is_default() && !exists(&project, wanted, state) {
        let text = format!("{key} is in the project `{}`, which neither exists nor is declared", key.project);
        findings.push(
            with_hint(Code::UnknownReference.error(text), &project, wanted, state)
                .at(declared.at.within(&[kinds::project::FIELD])),
        );
    }
    for need in needs(key, &declared.spec).into_iter().filter(|need| need.strength == Strength::Required) {
        let target = effective(&need.key);
        if exists(&target, wanted, state) || is_implicit(&target) {
            continue;
        }
        let kind = kinds::of(&target).map_or("object", |kind| kind.words().spoken);
        let text = format!(
            "{key} names the {kind} `{}` in {}, which neither exists nor is declared",
            target.name,
            need.path.join(".")
        );
        findings.push(
            with_hint(Code::UnknownReference.error(text), &target, wanted, state).at(declared.at.within(&need.path)),
        );
    }
    findings
}

/// Whether this is the default project, which exists even without a record.
fn is_implicit(key: &Key) -> bool {
    kinds::project_of(key).is_some() && kinds::is_permanent(key)
}

fn exists(key: &Key, wanted: &WantedObjects<'_>, state: &ClusterState) -> bool {
    wanted.contains_key(key) || state.get(key).is_some_and(|object| object.phase != Phase::Deleting)
}

fn with_hint(finding: Finding, key: &Key, wanted: &WantedObjects<'_>, state: &ClusterState) -> Finding {
    let is_similar = |other: &&Key| other.kind == key.kind && other.project == key.project;
    let names = wanted.keys().chain(state.objects.keys()).filter(is_similar).map(|other| other.name.as_str());
    match key_table::nearest(&key.name, names) {
        Some(meant) => finding.suggesting(meant),
        None => finding.helping(format!("declare {key} in the same set of files, or create it first")),
    }
}
