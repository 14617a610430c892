//! The read set of each decision: the store reads only this part of the state.
//!
//! Each function is called repeatedly with the objects that were read so far, until it requests no more. It may request
//! too much, but never too little: the tests of plans and the simulation compare each decision on the partial state
//! with the one on the whole state.

use super::context::{HostedBy, Mode};
use super::diff::implied::{expand, features};
use super::diff::merge::{merge, merge_stored};
use super::drift::last_desired;
use super::projects;
use super::rules::addresses;
use super::rules::constraints::changed_features;
use super::rules::effective;
use super::rules::ownership;
use super::rules::prune;
use super::rules::references::{self, add_object, add_references};
use super::scheduler;
use super::succession;
use seedbed_kinds::data::KeptData;
use seedbed_kinds::follow_up::FollowUp;
use seedbed_kinds::hold::{self, Hold};
use seedbed_kinds::instance::service::AFTER;
use seedbed_kinds::instance::{Instance, InstanceSpec};
use seedbed_kinds::project::Project;
use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_kinds::source::SourceKind;
use seedbed_kinds::{self as kinds, Kind, Resource as _, Scope, Strength, effective_key};
use seedbed_model::{
    Config, Declared, Desired, Key, KindName, Object, PartialState, PlacementPolicy, ProjectName, ReadSet, Spec,
    SyncPolicy,
};

/// The read set of [`plan`](super::plan).
pub fn of_plan(desired: &Desired, mode: Mode, sync_policy: &SyncPolicy, known: &PartialState) -> ReadSet {
    let mut reads = of_comparison(desired);
    if let Some(source) = &sync_policy.source {
        reads.keys.insert(SourceKind::key(source));
        if sync_policy.prune.is_some() {
            of_pruning(&mut reads, source, known);
        } else if sync_policy.is_whole {
            reads.owned.insert(source.clone());
        }
    }
    reads.kinds.insert(Key::MEMBER.into());
    reads.kinds.insert(Hold::KIND.into());
    reads.keys.extend([Key::membership(), Key::server()]);
    // The rest is most of the work, and would have to be done again once the declared objects are read.
    if known.read_set.is_empty() {
        reads.kinds.extend(desired.objects.keys().any(projects::is_shared).then(|| Project::KIND.into()));
        return reads;
    }
    crate::kept::returning::read(&mut reads, desired, known);
    let mut reaches_instances = false;
    for (key, declared) in expand(desired, &known.state, mode, HostedBy::Seedbed) {
        add_object(&mut reads, &key);
        let stored = known.state.get(&key);
        let merged = stored.map(|object| merge_as(object, &declared.spec, ownership::mode(&declared, mode)));
        for spec in merged.iter().filter(|merged| **merged != declared.spec).chain([&declared.spec]) {
            add_references(&mut reads, &key, spec);
        }
        reaches_instances |= effective::read(&mut reads, &key, merged.as_ref().unwrap_or(&declared.spec), known);
        reads.kinds.extend(compared_kinds(&key));
        succession::read(&mut reads, &key, &declared, known);
        addresses::read(&mut reads, &key, &declared, stored);
        // The number of failed members is counted over all objects of a rollout, whatever their kinds are.
        reads.placed |= sync_policy.resume || stored.is_some_and(|stored| stored.management.waves.is_some());
        reads.projects.extend(stored.and_then(|stored| {
            let name = kinds::project_of(&stored.key)?;
            reconfigured(stored, &features(&name, &desired.objects, &known.state, mode)?)
        }));
        reads.projects.extend(restricted(&key, &declared.spec));
        projects::read(&mut reads, &key, &declared.spec, known);
        if let Some(kind) = kinds::of(&key) {
            scheduler::read(&mut reads, &key.kind, kind.placement_policy(), stored);
        }
        suggest(&mut reads, &key, &declared, (desired, mode), known);
    }
    // The order of starts is followed through instances that the plan does not declare.
    let mut specs = desired.objects.values().map(|it| &it.spec).chain(known.state.objects.values().map(|it| &it.spec));
    reads.kinds.extend(specs.any(|spec| spec.0.contains_key(AFTER)).then(|| Instance::KIND.into()));
    if reaches_instances {
        effective::read_inherited(&mut reads, known);
        reads.kinds.insert(Evacuation::KIND.into());
    }
    reads
}

/// The objects of a source and their users.
fn of_pruning(reads: &mut ReadSet, source: &str, known: &PartialState) {
    reads.owned.insert(source.to_owned());
    let owned: Vec<Key> = prune::candidates(source, &known.state).cloned().collect();
    if owned.is_empty() {
        return;
    }
    reads.kinds.insert(KeptData::KIND.into());
    let users = of_users(&owned, known);
    reads.kinds.extend(users.kinds);
    reads.referring.extend(users.referring);
    reads.keys.extend(users.keys);
    reads.owned.extend(owned.iter().filter_map(ownership::owner).map(str::to_owned));
    reads.projects.extend(users.projects);
}

/// The read set of [`drift`](super::drift()) for the objects of a source.
pub fn of_drift(source: &str, known: &PartialState) -> ReadSet {
    let owned = known.state.objects.values().filter(|object| object.management.source.as_deref() == Some(source));
    let declared = last_desired(owned, &known.state);
    let mut reads = of_plan(&declared, Mode::Declarative, &SyncPolicy::default(), known);
    reads.owned.insert(source.to_owned());
    reads
}

/// The read set of [`drift`](super::drift()) for the objects that `desired` declares.
pub fn of_declared_drift(desired: &Desired, known: &PartialState) -> ReadSet {
    let stored = known.state.objects.values().filter(|object| desired.declares(&object.key));
    let mut reads = of_plan(&last_desired(stored, &known.state), Mode::Declarative, &SyncPolicy::default(), known);
    reads.extend(of_comparison(desired));
    reads
}

/// The read set of [`join::compare`](super::join::compare).
pub fn of_comparison(desired: &Desired) -> ReadSet {
    let mut reads = ReadSet::default();
    for key in desired.objects.keys() {
        add_object(&mut reads, key);
        reads.keys.extend(kinds::companion(key));
        reads.kinds.extend(kinds::is_local(key).then(|| key.kind.clone()));
    }
    reads
}

/// The read set of the `define`, `create` and `update` of [`lxd`](super::requests).
pub fn of_request(key: &Key, spec: &Spec, is_targeted: bool, known: &PartialState) -> ReadSet {
    let mut reads = ReadSet::default();
    let is_record = kinds::of(key).is_none_or(|kind| kind.placement_policy() == PlacementPolicy::Record);
    // A record is the same on all members, so the members do not matter.
    if is_targeted || !is_record {
        reads.keys.insert(Project::key(key.project.as_str()));
        reads.kinds.insert(Key::MEMBER.into());
        reads.keys.extend([Key::membership(), Key::server()]);
    }
    if let Some(kind) = kinds::of(key) {
        scheduler::read(&mut reads, &key.kind, kind.placement_policy(), known.state.get(key));
    }
    add_object(&mut reads, key);
    add_references(&mut reads, key, spec);
    reads.keys.extend(kinds::companion(key));
    if let Some(stored) = known.state.get(key) {
        // A request replaces whole fields, or overlays the configuration of the definition.
        let mut replaced = stored.spec.clone();
        replaced.0.extend(spec.0.clone());
        let mut overlaid = replaced.clone();
        overlaid.set_config(&stored.spec.config().overlaid(&spec.config()));
        [&stored.spec, &replaced, &overlaid].into_iter().for_each(|spec| add_references(&mut reads, key, spec));
        reads.projects.extend(reconfigured(stored, &replaced.config()));
    }
    reads.projects.extend(restricted(key, spec));
    if let Some(held) = hold::target(key, spec) {
        if known.read_set.covers(&held) && known.state.get(&held).is_none() {
            // The refusal of an unknown name suggests the most similar one.
            reads.kinds.insert(held.kind.clone());
        }
        reads.keys.insert(held);
    }
    reads.kinds.extend(compared_kinds(key));
    reads
}

/// The read set of requests for snapshots of an instance: also what its snapshots refer to, and who may have their addresses.
pub fn of_snapshots(key: &Key, known: &PartialState) -> ReadSet {
    let mut reads = of_request(key, &Spec::default(), true, known);
    reads.keys.insert(Project::key(key.project.as_str()));
    let instance = known.state.get(key).and_then(|stored| stored.spec.read::<InstanceSpec>().ok());
    reads.kinds.extend(instance.as_ref().is_some_and(addresses::has_earlier_address).then(|| key.kind.clone()));
    let snapshots = instance.into_iter().flat_map(|instance| instance.snapshots.into_values());
    for spec in snapshots.filter_map(|snapshot| Spec::of(&snapshot.instance).ok()) {
        add_references(&mut reads, key, &spec);
    }
    reads
}

/// The read set of [`requests::move_instance`](super::requests::move_instance).
pub fn of_move(key: &Key, known: &PartialState) -> ReadSet {
    let mut reads = of_request(key, &Spec::default(), true, known);
    scheduler::read(&mut reads, &key.kind, PlacementPolicy::One, None);
    reads
}

/// The read set of [`requests::delete`](super::requests::delete).
pub fn of_removal(key: &Key, known: &PartialState) -> ReadSet {
    let mut reads = of_users(std::slice::from_ref(key), known);
    reads.kinds.insert(Key::MEMBER.into());
    reads.keys.extend([key.clone(), Key::membership()]);
    reads.kinds.insert(KeptData::KIND.into());
    if let Some(FollowUp::ReplacedBy(other) | FollowUp::Replaces { key: other, .. }) =
        known.state.get(key).and_then(|it| FollowUp::of(&it.spec))
    {
        reads.keys.insert(other);
    }
    if known.state.get(key).is_some_and(crate::open_apply::interrupted::holds_wave) {
        reads.kinds.insert(Instance::KIND.into());
    }
    reads.owned.extend(ownership::owner(key).map(str::to_owned));
    reads
}

/// The read set of [`requests::rename`](super::requests::rename).
pub fn of_rename(key: &Key, name: &str, known: &PartialState) -> ReadSet {
    let mut reads = of_removal(key, known);
    let new = Key { name: name.to_owned(), ..key.clone() };
    add_object(&mut reads, &new);
    reads.kinds.insert(Evacuation::KIND.into());
    // Any other instance may name it under `after`.
    reads.kinds.extend(effective::is_instance(key).then(|| Instance::KIND.into()));
    reads.projects.extend(kinds::project_of(&new));
    reads
}

/// The read set of [`users`](super::users).
pub fn of_users(keys: &[Key], known: &PartialState) -> ReadSet {
    let mut reads = ReadSet::default();
    // Most kinds are never referred to, so listing their objects costs nothing here.
    let is_named = |key: &&Key| kinds::all().iter().any(|kind| kind.names().contains(&key.kind.as_str()));
    reads.referring.extend(keys.iter().filter(is_named).map(|key| (key.kind.clone(), key.name.clone())));
    for project in keys.iter().filter_map(kinds::project_of) {
        if project.is_default() {
            let kinds_in_projects = kinds::all().iter().filter(|kind| matches!(kind.scope(), Scope::Project { .. }));
            reads.kinds.extend(kinds_in_projects.map(|kind| KindName::from(kind.words().kind)));
        } else {
            reads.projects.insert(project);
        }
    }
    // The effective keys of references depend on the projects in which they were written.
    let projects = known.state.objects.keys().map(|key| &key.project).filter(|project| !project.is_default());
    reads.keys.extend(projects.map(|project| Project::key(project.as_str())));
    reads
}

/// The read set of [`resume_pending`](super::resume_pending()).
pub fn of_pending_creates() -> ReadSet {
    let (kinds, keys) = ([Key::MEMBER.into()].into(), [Key::membership()].into());
    ReadSet { kinds, keys, uncreated: true, ..ReadSet::default() }
}

/// The read set of [`join::admit`](super::join::admit).
pub fn of_admission() -> ReadSet {
    let everywhere = kinds::all().iter().filter(|kind| kind.placement_policy() == PlacementPolicy::Everywhere);
    let kinds = everywhere.map(|kind| kind.words().kind.into()).collect();
    // Objects of a kind that only a newer version knows have placements, too.
    ReadSet { kinds, placed: true, ..ReadSet::default() }
}

fn compared_kinds(key: &Key) -> impl Iterator<Item = KindName> {
    let kind: Option<&dyn Kind> = kinds::of(key);
    kind.into_iter().flat_map(|kind| kind.reads()).map(|kind| (*kind).into())
}

/// The project, when it restricts its objects.
fn restricted(key: &Key, spec: &Spec) -> Option<ProjectName> {
    kinds::project_of(key).filter(|_| spec.config().value("restricted").is_some())
}

/// The project, when its features change: that is possible only while it is empty.
fn reconfigured(stored: &Object, to_be: &Config) -> Option<ProjectName> {
    let held = stored.spec.config();
    kinds::project_of(&stored.key).filter(|_| !changed_features(&held, to_be).is_empty())
}

fn merge_as(stored: &Object, declared: &Spec, mode: Mode) -> Spec {
    match kinds::of(&stored.key) {
        Some(kind) => merge_stored(kind, stored, declared, mode),
        None => merge(&stored.spec, stored.applied.as_ref(), declared, mode),
    }
}

/// The error about an unknown name suggests the most similar one.
fn suggest(
    reads: &mut ReadSet,
    key: &Key,
    declared: &Declared,
    (desired, mode): (&Desired, Mode),
    known: &PartialState,
) {
    let project = (!key.project.is_default()).then(|| Project::key(key.project.as_str()));
    let required =
        references::needs(key, &declared.spec).into_iter().filter(|need| need.strength == Strength::Required);
    let effective = required
        .map(|need| effective_key(&need.key, |project| features(project, &desired.objects, &known.state, mode)));
    let is_missing =
        |key: &Key| known.read_set.covers(key) && known.state.get(key).is_none() && !desired.objects.contains_key(key);
    reads.kinds.extend(effective.chain(project).filter(is_missing).map(|key| key.kind));
}
