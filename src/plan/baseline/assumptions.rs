//! Stands in for the members and objects that manifests name without declaring them.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::json;

use crate::context::{HostedBy, Mode, WantedObjects};
use crate::diff::implied::{expand, features};
use crate::rules::effective::is_instance;
use crate::rules::references::needs;
use seedbed_kinds::instance::service::order;
use seedbed_kinds::instance::{expanded, obstacles};
use seedbed_kinds::profile::Profile;
use seedbed_kinds::project::{Project, with_default_features};
use seedbed_kinds::{self as kinds, Resource as _, Strength, effective_key};
use seedbed_model::{
    ClusterState, Config, Declared, Desired, Generation, Key, MemberName, Object, Phase, ProjectName, Spec,
};

/// The one member of a cluster whose manifests name none.
pub const ANY_MEMBER: &str = "MEMBER";

/// What is taken to exist. Its content is unknown.
pub struct Assumptions {
    /// What the base names, and neither set declares.
    pub existing: BTreeSet<Key>,
    /// What only the new set names, and neither declares. It may be a typing error.
    pub newly_named: BTreeSet<Key>,
    /// What the base names, and only the new set declares.
    pub newly_declared: BTreeSet<Key>,
}

impl Assumptions {
    /// The assumptions of two sets, and the state to which the base can be applied.
    pub fn of(base: &Desired, desired: &Desired, hosts: HostedBy) -> (Self, ClusterState) {
        let mut state = new_cluster(base, desired);
        let [old, new] = [base, desired].map(|set| expand(set, &state, Mode::Declarative, hosts));
        let [old_keys, new_keys] = [&old, &new].map(|set| set.keys().map(Key::unlocated).collect::<BTreeSet<_>>());
        let both = &old_keys | &new_keys;
        let [of_old, of_new] = [(&old, &old_keys), (&new, &both)].map(|(set, known)| undeclared(set, known, &state));
        for (key, _) in of_old.iter().chain(&of_new).filter(|(_, is_required)| **is_required) {
            // Without profiles, an instance is nobody's user.
            let spec = if is_instance(key) { json!({"profiles": []}) } else { json!({}) };
            add_record(&mut state, key.clone(), &spec);
        }
        let (newly_named, existing): (BTreeSet<_>, BTreeSet<_>) =
            of_new.into_keys().partition(|key| !of_old.contains_key(key) && !kinds::is_permanent(key));
        let is_created = |key: &Key| new_keys.contains(key) && !kinds::is_permanent(key) && !is_member(key);
        let newly_declared = of_old.into_keys().filter(is_created).collect();
        (Self { existing, newly_named, newly_declared }, state)
    }

    /// The objects that cannot be checked against others, because they depend on one that is unknown, or `partly_known`.
    pub fn unchecked(
        &self,
        wanted: &WantedObjects<'_>,
        state: &ClusterState,
        partly_known: BTreeSet<Key>,
    ) -> BTreeSet<Key> {
        let mut unknown = partly_known;
        unknown.extend(self.existing.iter().chain(&self.newly_named).filter(|key| !is_member(key)).cloned());
        // An instance of the base that could not start has got something by hand, such as the root disk of its profile.
        for instance in state.of_kind(kinds::instance::Instance::KIND).filter(|it| !it.placements.is_empty()) {
            let (key, Ok(spec)) = (&instance.key, instance.spec.read()) else { continue };
            let mut problems = obstacles(key, &expanded(key, &spec, state), state).into_iter();
            if problems.any(|problem| HostedBy::Lxd.minds(problem.code)) {
                unknown.extend(named(key, &instance.spec, wanted, state).map(|(key, _)| key).chain([key.clone()]));
            }
        }
        let has_choice = state.members().len() > 1;
        // The groups of members are unknown, and so is whether the scheduler has put an instance beside a volume.
        let depends_on_member = |key: &Key, Declared { spec, members, .. }: &Declared| {
            let required = kinds::of(key).map(|kind| kind.requirements(key, spec, state)).unwrap_or_default();
            required.group.is_some()
                || required.allowed_groups.is_some()
                || has_choice && members.is_empty() && needs(key, spec).iter().any(|need| kinds::is_local(&need.key))
        };
        let mut unchecked = BTreeSet::new();
        loop {
            let depends = |key: &Key, declared: &Declared| {
                !unchecked.contains(key)
                    && (depends_on_member(key, declared)
                        || named(key, &declared.spec, wanted, state).any(|(it, _)| unknown.contains(&it)))
            };
            let found: Vec<Key> =
                wanted.iter().filter(|(key, it)| depends(key, it)).map(|(key, _)| key.clone()).collect();
            if found.is_empty() {
                return unchecked;
            }
            unknown.extend(found.iter().map(Key::unlocated));
            unchecked.extend(found);
        }
    }
}

/// Adds an object that no member holds, unless there is one with this key.
pub fn add_record(state: &mut ClusterState, key: Key, spec: &impl Serialize) {
    let (spec, blank) = (Spec::of(spec).unwrap_or_default(), Object::blank(key.clone()));
    state.objects.entry(key).or_insert(Object { spec, phase: Phase::Created, generation: Generation(1), ..blank });
}

fn is_member(key: &Key) -> bool {
    *key == Key::member(&key.name.as_str().into())
}

fn members(declared: &Declared) -> impl Iterator<Item = Key> {
    declared.members.keys().filter(|name| !name.is_every()).map(Key::member)
}

/// The members and the projects, which decide under which keys the other objects are stored.
fn new_cluster(base: &Desired, desired: &Desired) -> ClusterState {
    let mut state = ClusterState::default();
    let of_base = base.objects.keys().filter(|key| is_member(key)).cloned();
    // A member that only the new set declares has not joined yet.
    let further = desired.objects.values().flat_map(members).filter(|key| !desired.objects.contains_key(key));
    let mut all: BTreeSet<Key> = of_base.chain(base.objects.values().flat_map(members)).chain(further).collect();
    if all.is_empty() {
        all.extend(desired.objects.keys().filter(|key| is_member(key)).cloned());
    }
    if all.is_empty() {
        all.insert(Key::member(&MemberName::from(ANY_MEMBER)));
    }
    all.into_iter().for_each(|key| add_record(&mut state, key, &json!({})));
    add_record(&mut state, Key::membership(), &json!({"enabled": true}));
    add_record(&mut state, Profile::key(ProjectName::DEFAULT), &json!({}));
    let project_of = |key: &Key| Project::key(key.project.as_str());
    let further = desired.objects.keys().map(project_of).filter(|key| !desired.objects.contains_key(key));
    for key in base.objects.keys().map(project_of).chain(further).filter(|key| !base.objects.contains_key(key)) {
        let config: Config = desired.objects.get(&key).map(|it| it.spec.config()).unwrap_or_default();
        let config = config.iter().filter(|(name, _)| name.starts_with("features."));
        let config = config.map(|(name, value)| (name.as_str(), value.as_str())).collect();
        add_record(&mut state, key, &json!({"config": with_default_features(config)}));
    }
    state
}

/// The objects that a spec refers to, each with whether it has to exist.
fn named(key: &Key, spec: &Spec, set: &WantedObjects<'_>, state: &ClusterState) -> impl Iterator<Item = (Key, bool)> {
    needs(key, spec).into_iter().map(|need| {
        let key = effective_key(&need.key, |project| features(project, set, state, Mode::Declarative));
        (key, need.strength == Strength::Required)
    })
}

/// What a set names and is not `known`, each with whether it has to exist.
fn undeclared(set: &WantedObjects<'_>, known: &BTreeSet<Key>, state: &ClusterState) -> BTreeMap<Key, bool> {
    let mut found = BTreeMap::new();
    for (key, declared) in set {
        let is_unknown = |name: &&str| order::meant(key, name, &|it| known.contains(it)).is_empty();
        let earlier = order::names(&declared.spec)
            .filter(is_unknown)
            .map(|it| Key { name: order::split(it).0.into(), ..key.clone() });
        let project = (!key.project.is_default()).then(|| Project::key(key.project.as_str()));
        let members = members(declared).filter(|member| member.name != ANY_MEMBER);
        let required = earlier.chain(project).chain(members).map(|key| (key, true));
        for (key, is_required) in named(key, &declared.spec, set, state).chain(required) {
            if !known.contains(&key) {
                *found.entry(key).or_default() |= is_required;
            }
        }
    }
    found
}
