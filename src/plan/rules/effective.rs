//! Checks each instance that a change reaches, together with its profiles, on the state that the change would leave.
//!
//! Only new obstacles are refused, so an instance that is broken already can be stopped, deleted, and repaired step by step.

use std::collections::{BTreeMap, BTreeSet};

use super::references::{self, add_references};
use crate::overlay::Overlay;
use seedbed_kinds::instance::{Expanded, Instance, InstanceSpec, ROOT_ELSEWHERE, expanded, obstacles};
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{
    Change, ClusterState, Code, Expect, Finding, Key, Object, PartialState, Phase, Put, ReadSet, Spec,
};

/// The fields that make up an effective instance. A start or a snapshot changes none of them.
const FIELDS: [&str; 3] = ["config", "devices", "profiles"];
/// The kinds from which instances inherit, or whose keys limit their devices.
const INHERITED: [&str; 2] = [kinds::profile::Profile::KIND, kinds::network::Network::KIND];
/// How many instances are named for one obstacle.
const NAMED_MAX: usize = 10;

/// One obstacle, and the instances that would have it.
pub struct Violation {
    /// The instances.
    pub instances: Vec<Key>,
    obstacle: String,
}

impl Violation {
    /// The violation in one sentence. Instances that are not `is_visible` are only counted.
    pub fn text(&self, is_visible: impl Fn(&Key) -> bool) -> String {
        let mut names: Vec<String> =
            self.instances.iter().filter(|key| is_visible(key)).take(NAMED_MAX).map(Key::to_string).collect();
        match self.instances.len() - names.len() {
            0 => {}
            1 => names.push("1 other instance".to_owned()),
            more => names.push(format!("{more} other instances")),
        }
        format!("{} could not start: {}", names.join(", "), self.obstacle)
    }

    /// The same as an error of a plan.
    pub fn finding(&self) -> Finding {
        Code::CannotStart
            .error(self.text(|_| true))
            .helping("change that in the instance, or in the profile that it is from")
    }
}

/// Whether any of the changes may reach an instance.
pub fn may_concern(changes: &[&Change]) -> bool {
    puts(changes).any(|put| is_instance(&put.key) || is_inherited(&put.key))
}

/// The state that the other functions need for these changes.
pub fn read_set(changes: &[&Change], known: &PartialState) -> ReadSet {
    let mut reads = ReadSet::default();
    let mut is_reached = false;
    for put in puts(changes).filter(|put| is_instance(&put.key) || is_inherited(&put.key)) {
        reads.keys.insert(put.key.clone());
        if known.read_set.covers(&put.key) && read(&mut reads, &put.key, &put.spec, known) {
            add_references(&mut reads, &put.key, &put.spec);
            is_reached = true;
        }
    }
    if is_reached {
        read_inherited(&mut reads, known);
    }
    reads
}

/// Adds the users of an object that may get this spec. Returns whether that concerns instances.
pub fn read(reads: &mut ReadSet, key: &Key, spec: &Spec, known: &PartialState) -> bool {
    let matters = matters(key, spec, &known.state);
    if matters && is_inherited(key) {
        reads.referring.insert((key.kind.clone(), key.name.clone()));
    }
    matters
}

/// Adds what the instances inherit that were read so far, and the users of profiles that name a changed network.
pub fn read_inherited(reads: &mut ReadSet, known: &PartialState) {
    let has_instances = known.state.of_kind(Instance::KIND).next().is_some() || reads.keys.iter().any(is_instance);
    for object in known.state.objects.values().filter(|it| is_instance(&it.key) || is_inherited(&it.key)) {
        let is_changed = |key: &Key| reads.referring.contains(&(key.kind.clone(), key.name.clone()));
        if is_inherited(&object.key) && object.references.iter().any(is_changed) {
            reads.referring.insert((object.key.kind.clone(), object.key.name.clone()));
            reads.keys.insert(kinds::project::Project::key(object.key.project.as_str()));
        }
        if has_instances {
            add_references(reads, &object.key, &object.spec);
        }
    }
}

/// The obstacles that the changes would give to instances.
pub fn violations(changes: &[&Change], state: &ClusterState) -> Vec<Violation> {
    let reached = reached(changes, state);
    if reached.is_empty() {
        return Vec::new();
    }
    let after = Overlay::before_removals(state, changes.iter().copied());
    let mut found: BTreeMap<String, Vec<Key>> = BTreeMap::new();
    for key in reached {
        for obstacle in new_obstacles(&key, state, after.state()) {
            found.entry(obstacle).or_default().push(key.clone());
        }
    }
    found.into_iter().map(|(obstacle, instances)| Violation { instances, obstacle }).collect()
}

/// The preconditions that no instance begins to use a changed object between the check and the entry.
pub fn preconditions(changes: &[&Change], state: &ClusterState) -> Vec<Expect> {
    let changed = changed(changes, state).filter(|put| is_inherited(&put.key)).filter_map(|put| state.get(&put.key));
    changed.map(|object| Expect::unchanged(object).unreferred_since(Some(object))).collect()
}

fn new_obstacles(key: &Key, before: &ClusterState, after: &ClusterState) -> BTreeSet<String> {
    let effective =
        |state| Some(expanded(key, &ClusterState::get(state, key)?.spec.read::<InstanceSpec>().ok()?, state));
    let messages = |all: &Expanded, state| obstacles(key, all, state).into_iter().map(|problem| problem.message);
    let Some(new) = effective(after) else { return BTreeSet::new() };
    let Some((old, stored)) = effective(before).zip(before.get(key)) else {
        // Whether the volumes of a new instance have to exist depends on how it is created, which checks them.
        let problems = obstacles(key, &new, after).into_iter().filter(|problem| problem.code != Code::UnknownReference);
        return problems.map(|problem| problem.message).collect();
    };
    let known: BTreeSet<String> = messages(&old, before).collect();
    let mut found: BTreeSet<String> = messages(&new, after).filter(|message| !known.contains(message)).collect();
    let pool = |all: &Expanded| all.roots().find_map(|root| root.value("pool")).map(str::to_owned);
    // Where the declared pool is the wrong one already, another one may be the repair.
    let is_astray = stored.assigned().any(|(_, placement)| placement.condition.reason == ROOT_ELSEWHERE);
    if let Some((from, to)) = pool(&old).zip(pool(&new)).filter(|(from, to)| from != to)
        && kinds::data::holds_data(stored)
        && !is_astray
    {
        found.insert(format!("a root disk cannot move to `{to}` from the storage pool `{from}`"));
    }
    found
}

/// The instances that change, and those that use a changed object, also through a profile.
pub fn reached(changes: &[&Change], state: &ClusterState) -> BTreeSet<Key> {
    let (own, mut inherited): (Vec<Key>, Vec<Key>) =
        changed(changes, state).map(|put| put.key.clone()).partition(is_instance);
    let mut reached = BTreeSet::from_iter(own);
    while !inherited.is_empty() && state.of_kind(Instance::KIND).next().is_some() {
        let users: BTreeSet<Key> = references::users(&inherited, state).into_values().flatten().collect();
        inherited = users.iter().filter(|user| is_inherited(user)).cloned().collect();
        reached.extend(users.into_iter().filter(is_instance));
    }
    for change in changes {
        if let Change::Delete { key } | Change::Forget { key } = change {
            reached.remove(key);
        }
    }
    reached.retain(|key| state.get(key).is_none_or(|stored| stored.phase != Phase::Deleting));
    reached
}

fn changed<'a>(changes: &[&'a Change], state: &ClusterState) -> impl Iterator<Item = &'a Put> {
    puts(changes).filter(|put| matters(&put.key, &put.spec, state))
}

fn matters(key: &Key, spec: &Spec, state: &ClusterState) -> bool {
    let differs = |stored: &Object| FIELDS.iter().any(|field| stored.spec.0.get(*field) != spec.0.get(*field));
    (is_instance(key) || is_inherited(key)) && state.get(key).map_or(is_instance(key), differs)
}

fn puts<'a>(changes: &[&'a Change]) -> impl Iterator<Item = &'a Put> {
    changes.iter().filter_map(|change| if let Change::Put(put) = change { Some(put) } else { None })
}

/// Whether the key is that of an instance.
pub fn is_instance(key: &Key) -> bool {
    key.kind.as_str() == Instance::KIND
}

/// Whether instances inherit from an object, or its keys limit their devices.
pub fn is_inherited(key: &Key) -> bool {
    INHERITED.contains(&key.kind.as_str())
}
