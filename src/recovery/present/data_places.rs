//! Leaves roots and volumes where their data is now, which their ids tell. Pure.

use std::collections::BTreeSet;

use super::references::rename_in_users;
use crate::rewrite::without_rebuild;
use seedbed_kinds::backups::BackupStatus;
use seedbed_kinds::data::{DataId, DataState, KeptData, KeptRecord, LossCause, RootImage, earlier_images};
use seedbed_kinds::follow_up::{FOLLOW_UP, FollowUp, InstanceTurn};
use seedbed_kinds::holders;
use seedbed_kinds::instance::expanded;
use seedbed_kinds::replication::Replication;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::{Resource, data};
use seedbed_model::{Assignment, ClusterState, Config, Key, MemberName, Object, Phase};
use seedbed_plan::is_rebuilt;
use seedbed_plan::kept::cancelled;
use serde_json::json;

use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::directives::IMAGE;

/// The kinds that describe data on the members' disks.
const OF_DATA: [&str; 3] = [Replication::KIND, KeptData::KIND, KeptRecord::OBJECTS_KIND];
/// Gives the objects of an old `state` the names and members that their data has in the `present` one. Those that were pruned
/// since get their kept data back.
pub fn follow(state: &mut ClusterState, present: &ClusterState) {
    let (holders, mut moved) = (data::holders(present), Vec::new());
    let was_kept = |id: &DataId| KeptRecord::available(state).any(|it| it.has(id, LossCause::Deleted));
    let returned: Vec<&Object> = holders.iter().filter(|(id, _)| was_kept(id)).map(|(_, it)| *it).collect();
    state.objects.retain(|key, _| !OF_DATA.contains(&key.kind.as_str()));
    // The old records of backups stay too: those of an object that was deleted since are still in their target.
    let records = OF_DATA.into_iter().chain([BackupStatus::KIND]).flat_map(|kind| present.of_kind(kind));
    state.objects.extend(records.map(|it| (it.key.clone(), it.clone())));
    keep_pools(state, present);
    // Its member has finished the deletion since, so nothing is left to cancel.
    let is_gone = |old: &Object| present.get(&old.key).is_none_or(|now| now.uid != old.uid);
    state.objects.retain(|key, old| !(DataId::applies_to(key) && old.phase == Phase::Deleting && is_gone(old)));
    for (id, old) in data::holders(state) {
        let pruned = KeptRecord::available(present).find(|it| it.has(&id, LossCause::Deleted));
        let pruned = pruned.filter(|it| present.get(&it.kept.object).is_none_or(|it| it.phase == Phase::Deleting));
        let same = present.get(&old.key).filter(|it| it.uid == old.uid);
        let returning = || cancelled::returning(pruned.as_ref()?, present);
        let now = holders.get(&id).map(|it| (*it).clone()).or_else(returning).or_else(|| same.cloned());
        let Some(now) = now.filter(|now| now.key.project == old.key.project) else { continue };
        let pruned = pruned.filter(|_| !holders.contains_key(&id));
        let has_other_root = is_rebuilt(old, &now) || earlier_images::is_uncertain(&now);
        if now.uid != old.uid || places(&now) != places(old) || pruned.is_some() || has_other_root {
            moved.push((old.key.clone(), in_place_of(old, now), pruned));
        }
    }
    let names = moved
        .iter()
        .filter(|(old, new, _)| old.name != new.key.name)
        .map(|(old, new, _)| (old.clone(), new.key.clone()));
    let renamed: Vec<(Key, Key)> = names.collect();
    let earlier_keys: BTreeSet<Key> = state.objects.keys().cloned().collect();
    moved.iter().for_each(|(old, ..)| drop(state.objects.remove(old)));
    for (_, object, pruned) in moved {
        state.objects.insert(object.key.clone(), object);
        let restoring = pruned.as_ref().map(cancelled::restoring);
        state.objects.extend(restoring.map(|record| (record.key.clone(), record)));
    }
    rename_in_users(state, &renamed, &earlier_keys);
    // The old state has their data as kept, and that record is gone.
    for object in returned {
        if state.get(&object.key).is_none_or(|it| it.phase == Phase::Deleting) {
            state.objects.insert(object.key.clone(), object.clone());
        }
    }
    for (id, now) in holders {
        if let Some(old) = state.get(&now.key).filter(|old| DataId::of(old).as_ref() == Some(&id))
            && let Some(moved) = with_present_root(old, state, now, present)
        {
            state.objects.insert(moved.key.clone(), moved);
        }
    }
}

/// Adds the newer pools that have roots, volumes or kept data.
fn keep_pools(state: &mut ClusterState, present: &ClusterState) {
    let in_use = data::holders(present).into_values().filter_map(|object| holders::volume_of(object, present));
    let kept = KeptRecord::all(present).flat_map(|record| record.kept.parts).map(|part| part.volume);
    for pool in in_use.chain(kept).filter_map(|volume| present.get(&StoragePool::key(&volume.id.pool))) {
        if state.get(&pool.key).is_none_or(|old| old.uid != pool.uid) {
            let mut pool = pool.clone();
            pool.management.may_delete = false;
            state.objects.insert(pool.key.clone(), pool);
        }
    }
}

/// An instance whose root is in another pool by `now`, with a root disk of its own in that pool; `None` for any other object.
fn with_present_root(old: &Object, state: &ClusterState, now: &Object, present: &ClusterState) -> Option<Object> {
    let pool = holders::volume_of(now, present).filter(|_| VolumeName::of(&now.key).is_none())?.id.pool;
    let devices = expanded(&old.key, &old.spec.read().ok()?, state).devices;
    let is_elsewhere =
        |disk: &Config| disk.value("path") == Some("/") && disk.value("pool").is_some_and(|its| its != pool);
    let (name, root) = devices.into_iter().find(|(_, device)| is_elsewhere(device))?;
    let mut object = old.clone();
    object.spec.0.entry("devices").or_insert_with(|| json!({}))[name] =
        json!(root.overlaid(&[("pool", &*pool)].into()));
    object.references = seedbed_kinds::references(&object.key, &object.spec);
    object.generation = old.generation.max(now.generation).next();
    Some(object)
}

/// The settings of `old` at the place of `now`.
fn in_place_of(old: &Object, now: Object) -> Object {
    let mut spec = old.spec.clone();
    // The turn of an instance is about its settings.
    let is_moved = [old, &now].iter().any(|it| FollowUp::of(&it.spec).is_some_and(|it| it.turn().is_none()));
    if is_moved {
        spec.0.remove(FOLLOW_UP);
        spec.0.extend(now.spec.0.get(FOLLOW_UP).map(|value| (FOLLOW_UP.to_owned(), value.clone())));
    }
    // Its member learns from the others where the files are.
    DataState::edit(&mut spec, |data| {
        *data = DataState { from_backup: data.from_backup.take(), restore: data.restore, ..DataState::of(&now.spec) };
    });
    earlier_images::unsettle(&mut spec, &now);
    let mut applied = old.applied.clone();
    if is_rebuilt(old, &now) {
        // With the earlier image in its spec, its manifest would rebuild it a second time.
        spec = RootImage::of(&now.spec).in_spec_of(&Object { spec, ..old.clone() });
        if let Some(turn) = InstanceTurn::of(&spec) {
            without_rebuild(turn).write(&mut spec);
        }
        let declared = now.applied.as_ref().and_then(|it| it.0.get(IMAGE));
        applied
            .iter_mut()
            .zip(declared)
            .for_each(|(applied, image)| drop(applied.0.insert(IMAGE.to_owned(), image.clone())));
    }
    // Its earlier source does not declare another name, and would prune it.
    let management = if now.key.name == old.key.name { &old.management } else { &now.management }.clone();
    let Object { key, uid, phase, placements, generation, .. } = now;
    let (references, generation) = (seedbed_kinds::references(&key, &spec), old.generation.max(generation).next());
    Object { key, uid, phase, placements, generation, spec, references, applied, management, ..old.clone() }
}

fn places(object: &Object) -> Vec<(&MemberName, Assignment)> {
    object.placements.iter().map(|(member, placement)| (member, placement.assignment)).collect()
}
