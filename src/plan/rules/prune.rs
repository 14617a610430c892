//! Pruning: deletes objects that a source owns but no longer declares, if the sync policy allows it. Data goes only with
//! an object that says `delete: allow`.

use std::collections::BTreeMap;

use super::order::order;
use super::{lookalike, ownership, references};
use crate::change::{Action, PlannedChange};
use crate::context::{HostedBy, PlanInput};
use crate::diff::implied::features;
use crate::diff::{fields, locations};
use crate::impact::liveness::offline;
use crate::kept::returning::Returning;
use crate::overlay::Overlay;
use crate::succession::namesakes::namesakes;
use seedbed_kinds::certificate::{Certificate, is_declared_only_for_lxd, is_for_plans};
use seedbed_kinds::data::DELETE_PROTECTION;
use seedbed_kinds::data::{KeptRecord, KeptRestore, KeptStage};
use seedbed_kinds::follow_up::FollowUp;
use seedbed_kinds::holders;
use seedbed_kinds::holders::guards::is_protected;
use seedbed_kinds::profile::is_heritable;
use seedbed_kinds::source::{SourceKind, SourceSpec};
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::{self as kinds, Prune, Resource as _, data};
use seedbed_model::{
    ApplyMode, Change, ClusterState, Code, CollectMap as _, Declared, Desired, Finding, Key, Leftover, LeftoverCause,
    Management, Object, Phase, PlacementPolicy, Severity, ShellWords, SyncPolicy, suggest,
};

/// How many objects are listed by name.
const NAMED_MAX: usize = 10;

/// The deletions, in order.
#[derive(Default)]
pub struct Pruned {
    /// The deletions.
    pub changes: Vec<(PlannedChange, Change)>,
    /// The objects that stay, with the reasons.
    pub notes: Vec<Finding>,
}

/// Finds the objects to prune. `changes` are the other changes of the plan. The `leaving` objects still use others, although
/// the state of `input` lacks them. It has the `returning` ones, although they are yet to be created.
///
/// # Errors
/// When more objects would be deleted than the sync policy allows at once, or a removal looks like a rename. Nothing of the manifest is applied then.
pub fn prune(
    desired: &Desired,
    input: &PlanInput<'_>,
    changes: &[(PlannedChange, Change)],
    leaving: &[&Object],
    returning: &[Returning<'_>],
) -> Result<Pruned, Vec<Finding>> {
    let Some(SyncPolicy { source: Some(source), prune, is_whole, .. }) = input.context.sync_policy else {
        return Ok(Pruned::default());
    };
    let Some(deletes_max) = *prune else {
        return Ok(Pruned {
            changes: Vec::new(),
            notes: if *is_whole { leftovers(source, input) } else { Vec::new() },
        });
    };
    let undeclared = undeclared(source, input);
    if desired.objects.is_empty() && !undeclared.is_empty() {
        let text = format!("the set declares nothing: {} of {source} stay", named(undeclared.keys()));
        return Ok(Pruned { changes: Vec::new(), notes: vec![note(text)] });
    }
    let stored = undeclared.values().copied().filter(|it| it.phase != Phase::Deleting);
    let returning: Vec<Key> = returning.iter().map(|it| it.object.key.clone()).collect();
    let lookalikes = lookalike::check(stored, changes, &returning, input.wanted);
    if !lookalikes.is_empty() {
        return Err(lookalikes);
    }
    let mut notes = valid_certificates(source, input);
    let mut pruned: BTreeMap<Key, &Object> = BTreeMap::new();
    let earlier_of_ignored = earlier_of_ignored(desired, input);
    for (key, object) in undeclared {
        let ungranted = ownership::removal_obstacle(&key, input.state).filter(|_| new_name(object, changes).is_none());
        let ignored =
            earlier_of_ignored.get(&key).map(|new| format!("{new} has `apply: ignore`, and would take its place"));
        match ignored
            .or_else(|| obstacle(object, input))
            .or_else(|| ungranted.map(|(cause, hint)| format!("{cause}; {hint}")))
        {
            None => drop(pruned.insert(key, object)),
            Some(why) => notes.push(Leftover::held_back(&key, &format!(": {why}"))),
        }
    }
    if input.hosts == HostedBy::Seedbed {
        notes.extend(keep_occupied_pools(&mut pruned, input.state));
    }
    if !pruned.is_empty() {
        // A reference that the plan removes no longer counts as a use.
        let mut after = Overlay::before_removals(input.state, changes.iter().map(|(_, change)| change));
        leaving.iter().for_each(|it| after.insert((*it).clone()));
        notes.extend(keep_used(&mut pruned, after.state()));
    }
    if pruned.len() > deletes_max {
        return Err(vec![too_many(source, &pruned, deletes_max, input.hosts)]);
    }
    notes.extend(lookalike::notes(pruned.values().copied(), changes, &returning, input.wanted));
    notes.extend(lookalike::newly_deletable(changes, input.wanted, input.state));
    let keys = reversed(&pruned);
    let with_companion = |key: &Key| {
        let companion = kinds::companion(key).and_then(|companion| input.state.get(&companion));
        companion.into_iter().chain([pruned[key]]).map(deletion).collect::<Vec<_>>()
    };
    let mut all: Vec<(PlannedChange, Change)> = released(&keys, &pruned, input, changes);
    all.extend(keys.iter().flat_map(with_companion));
    Ok(Pruned { changes: all, notes })
}

/// A note for each object that has left the files of a source which does not prune.
fn leftovers(source: &str, input: &PlanInput<'_>) -> Vec<Finding> {
    let staying = undeclared(source, input).into_iter().filter(|(_, object)| object.phase != Phase::Deleting);
    let why = format!(": {source} does not prune");
    staying.map(|(key, _)| Leftover { key, cause: LeftoverCause::NoPruning }.note(&why)).collect()
}

/// A warning for each certificate that has left the manifests of a Seedbed cluster, which prunes only those for plans.
fn valid_certificates(source: &str, input: &PlanInput<'_>) -> Vec<Finding> {
    let owned = input.state.of_kind(Certificate::KIND).filter(|it| it.management.source.as_deref() == Some(source));
    let left = owned.filter(|it| input.hosts == HostedBy::Seedbed && !input.wanted.contains_key(&it.key));
    let left = left.filter(|certificate| !is_for_plans(&certificate.key, &certificate.spec));
    left.map(|it| {
        Code::NotPruned.warning(format!(
            "{} is no longer declared, but stays valid; to revoke it: {}",
            it.key,
            suggest!("config trust remove {}", it.key.name.get(..12).unwrap_or(&it.key.name))
        ))
    })
    .collect()
}

// The objects of a deleted source stay without an owner, unless the source is only renamed. Objects that this plan changes
// anyway have their new owner already.
fn released(
    keys: &[Key],
    pruned: &BTreeMap<Key, &Object>,
    input: &PlanInput<'_>,
    changes: &[(PlannedChange, Change)],
) -> Vec<(PlannedChange, Change)> {
    let stays = |object: &Object| {
        !pruned.contains_key(&object.key) && !changes.iter().any(|(planned, _)| planned.key == object.key)
    };
    let of_owner = |key: &Key| {
        let source = new_name(pruned[key], changes);
        let released = ownership::released(key, input.state).into_iter();
        released.map(move |(object, management)| (object, Management { source: source.clone(), ..management }))
    };
    let all = keys.iter().flat_map(of_owner).filter(|(object, _)| stays(object));
    let change = |(object, management): (&Object, Management)| {
        let fields = fields::of_management(Some(&object.management), &management);
        let planned = PlannedChange { fields, ..PlannedChange::of(object, Action::Adopt) };
        (planned, Change::Put(ownership::with_management(object, management)))
    };
    all.map(change).collect()
}

/// The one source that the plan creates for the same manifests as a deleted one.
fn new_name(deleted: &Object, changes: &[(PlannedChange, Change)]) -> Option<String> {
    let old: SourceSpec = ownership::owner(&deleted.key).and_then(|_| deleted.spec.read().ok())?;
    let mut alike = changes.iter().filter_map(|(planned, change)| match change {
        Change::Put(put) if planned.action == Action::Create => {
            ownership::owner(&put.key).filter(|_| put.spec.read().is_ok_and(|new| old.reads_same(&new)))
        }
        _ => None,
    });
    alike.next().filter(|_| alike.next().is_none()).map(str::to_owned)
}

// The objects of the source that the manifest does not declare. Permanent objects are deleted only together with their
// project.
fn undeclared<'a>(source: &str, input: &PlanInput<'a>) -> BTreeMap<Key, &'a Object> {
    let is_owned = |object: &&Object| object.management.source.as_deref() == Some(source);
    let may_go = |object: &&Object| {
        let key = &object.key;
        let is_of_lxd = input.hosts == HostedBy::Lxd && is_declared_only_for_lxd(key.kind.as_str());
        let is_revocable = is_of_lxd || is_for_plans(key, &object.spec);
        !input.wanted.contains_key(key)
            && kinds::of(key)
                .is_some_and(|kind| (is_revocable || kind.handling().prune != Prune::Never) && !kind.is_permanent(key))
            && *key != SourceKind::key(source)
            && object.management.apply != ApplyMode::Ignore
    };
    let all = input.state.objects.values().filter(is_owned).filter(may_go);
    all.map(|object| (object.key.clone(), object)).collect_map()
}

/// The stored objects that ignored declarations would rename or move, each with its new key.
fn earlier_of_ignored<'a>(desired: &Desired, input: &PlanInput<'a>) -> BTreeMap<&'a Key, Key> {
    let (state, mut found) = (input.state, BTreeMap::new());
    for (key, declared) in desired.objects.iter().filter(|(_, it)| it.policy.apply == Some(ApplyMode::Ignore)) {
        let key = kinds::effective_key(key, |project| features(project, &desired.objects, state, input.context.mode));
        for new in locations::keys(key, declared, (desired, input.hosts), state) {
            let earlier = namesakes(&new, declared, state).into_iter().filter(|_| state.get(&new).is_none());
            found.extend(earlier.map(|old| (&old.key, new.clone())));
        }
    }
    found
}

fn obstacle(object: &Object, input: &PlanInput<'_>) -> Option<String> {
    if object.phase == Phase::Deleting {
        return Some("its members are still removing it".to_owned());
    }
    if let Some(hold) = input.held.get(&object.key) {
        return Some(format!(
            "it is held ({}); to end that: {}",
            hold.description,
            suggest!("hold release {}", object.key)
        ));
    }
    if object.management.protect {
        return Some(format!(
            "it is protected; to remove the protection: {}",
            suggest!("protect {} --off", object.key)
        ));
    }
    if input.hosts == HostedBy::Seedbed && data::holds_data(object) && is_protected(object, &object.spec, input.state) {
        return Some(format!("it is protected; to remove the protection, unset {DELETE_PROTECTION}"));
    }
    let companion = kinds::companion(&object.key).and_then(|companion| input.state.get(&companion));
    if let Some(companion) = companion.filter(|companion| companion.management.protect) {
        return Some(format!(
            "{} is protected; to remove the protection: {}",
            companion.key,
            suggest!("protect {} --off", companion.key)
        ));
    }
    let may_hold_data = object.may_hold_data() || data::holds_data(object);
    let keeps_data = kinds::of(&object.key).filter(|kind| kind.handling().prune == Prune::UntilMade && may_hold_data);
    if let Some(kind) = keeps_data.filter(|_| !object.management.may_delete) {
        if input.hosts == HostedBy::Lxd {
            return Some("it may contain data; to delete it, declare it with `delete: allow` first".to_owned());
        }
        let noun = ShellWords::fixed(kind.words().noun);
        let name = kind.argument_words(&object.key);
        return Some(format!(
            "it may contain data; to delete it: {}, or declare it with `delete: allow` first",
            suggest!("{} delete {}", noun, name)
        ));
    }
    // The commit that has pruned that data may be as wrong about its pool.
    if let Some(id) = KeptRecord::all(input.state).find(|it| it.kept.is_in_pool(&object.key)).map(|it| it.id()) {
        return Some(format!("it has the kept data {id}; to give that up: {}", suggest!("kept delete {}", id)));
    }
    // Two members may have its files, and only one would keep them.
    let is_copied = matches!(FollowUp::of(&object.spec), Some(FollowUp::Replaces { .. })) && object.may_hold_data();
    if object.is_moving() && !object.is_lost() || is_copied {
        return Some("its members are still moving it".to_owned());
    }
    let is_restored = |from: KeptRestore| {
        KeptRecord::all(input.state).any(|it| it.id() == from.record && it.kept.stage == KeptStage::Restoring)
    };
    if KeptRestore::of(&object.spec).is_some_and(is_restored) {
        return Some("its member is still restoring its kept data".to_owned());
    }
    if object.placement_policy == PlacementPolicy::Record || object.phase == Phase::Pending {
        return None;
    }
    let placed: Vec<_> = object.placements.keys().cloned().collect();
    let silent = offline(&placed, input.context.here, input.context.liveness);
    let names: Vec<&str> = silent.iter().map(|silent| silent.member.as_str()).collect();
    (!names.is_empty()).then(|| format!("{} does not answer", names.join(", ")))
}

/// A member removes only an empty pool, so one with a pruned root or volume waits for a later round. So does the profile with
/// the root disk, without which that round would not know where the root is.
fn keep_occupied_pools(pruned: &mut BTreeMap<Key, &Object>, state: &ClusterState) -> Vec<Finding> {
    let leaving: Vec<&Object> = pruned.values().copied().filter(|object| data::holds_data(object)).collect();
    let mut pools = BTreeMap::new();
    for object in leaving.into_iter().filter(|object| !object.is_lost()) {
        let Some(pool) = holders::volume_of(object, state).map(|volume| StoragePool::key(&volume.id.pool)) else {
            continue;
        };
        if pruned.remove(&pool).is_some() {
            pools.insert(pool.clone(), &object.key);
        }
        if pools.contains_key(&pool) {
            let is_its = |profile: &Key| object.references.iter().any(|named| named.name == profile.name);
            pruned.retain(|key, user| !(is_heritable(key) && is_its(key) && user.references.contains(&pool)));
        }
    }
    let waits = |(pool, user)| Leftover::held_back(&pool, &format!(" until {user} is removed from it"));
    pools.into_iter().map(waits).collect()
}

// An object with a remaining user stays, and so do the objects that it uses in turn.
fn keep_used(pruned: &mut BTreeMap<Key, &Object>, state: &ClusterState) -> Vec<Finding> {
    let keys: Vec<Key> = pruned.keys().cloned().collect();
    let users = references::users(&keys, state);
    let mut notes = Vec::new();
    let owners: BTreeMap<Key, &Key> = keys.iter().filter_map(|key| Some((kinds::companion(key)?, key))).collect_map();
    loop {
        let is_pruned_with = |user: &Key, pruned: &BTreeMap<Key, &Object>| {
            pruned.contains_key(user) || owners.get(user).is_some_and(|owner| pruned.contains_key(*owner))
        };
        let stays = keys.iter().filter(|key| pruned.contains_key(*key)).find_map(|key| {
            let user = users.get(key)?.iter().find(|user| !is_pruned_with(user, pruned))?;
            Some((key.clone(), user.clone()))
        });
        let Some((key, user)) = stays else { return notes };
        pruned.remove(&key);
        notes.push(Leftover::held_back(&key, &format!(": {user} uses it")));
    }
}

fn too_many(source: &str, pruned: &BTreeMap<Key, &Object>, deletes_max: usize, hosts: HostedBy) -> Finding {
    let text = format!(
        "{} objects of {source} are no longer declared, and at most {deletes_max} may be deleted at once: {}",
        pruned.len(),
        named(pruned.keys())
    );
    let count = pruned.len();
    let help = match hosts {
        HostedBy::Lxd => format!("if that is intended: add --max-deletes {count}"),
        HostedBy::Seedbed => {
            format!("if that is intended: {}", suggest!("source set {} --max-deletes {}", source, count))
        }
    };
    Code::TooManyDeletions.error(text).helping("if that is a mistake: restore the lost declarations").helping(help)
}

fn reversed(pruned: &BTreeMap<Key, &Object>) -> Vec<Key> {
    let declared = |object: &Object| Declared { spec: object.spec.clone(), ..Declared::default() };
    let mut keys = order(&pruned.iter().map(|(key, object)| (key.clone(), declared(object))).collect_map());
    keys.reverse();
    keys
}

fn deletion(object: &Object) -> (PlannedChange, Change) {
    (PlannedChange::of(object, Action::Delete), Change::Delete { key: object.key.clone() })
}

fn note(text: String) -> Finding {
    Finding { severity: Severity::Note, ..Code::NotPruned.warning(text) }
}

fn named<'a>(keys: impl ExactSizeIterator<Item = &'a Key>) -> String {
    let count = keys.len();
    let mut names: Vec<String> = keys.take(NAMED_MAX).map(Key::to_string).collect();
    if count > NAMED_MAX {
        names.push(format!("{} more", count - NAMED_MAX));
    }
    names.join(", ")
}

/// The objects that pruning may affect, for the read set: their users and the contents of projects have to be read.
pub fn candidates<'a>(source: &'a str, state: &'a ClusterState) -> impl Iterator<Item = &'a Key> {
    let is_owned = move |object: &&Object| object.management.source.as_deref() == Some(source);
    state.objects.values().filter(is_owned).map(|object| &object.key)
}
