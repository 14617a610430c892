//! The instances that detach a volume before its files are moved or replaced. Plans promise that they keep running.

use crate::rules::effective::read_inherited;
use crate::rules::references::relied_upon;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data::{predecessors, through};
use seedbed_kinds::holders::attached_volumes;
use seedbed_kinds::profile::is_heritable;
use seedbed_model::{ClusterState, Generation, Key, MemberName, Object, PartialState, Phase, ReadSet, ReasonCode};

/// The read set of [`is_due`] for these instances.
pub fn read_set(instances: &[Key], known: &PartialState) -> ReadSet {
    let mut reads = ReadSet { keys: instances.iter().cloned().collect(), ..ReadSet::default() };
    read_inherited(&mut reads, known);
    reads
}

/// Whether an instance that runs with a volume on `member` is about to detach it. `is_volume` recognises the volume's key.
pub fn is_due(instance: &Object, member: &MemberName, is_volume: &dyn Fn(&Key) -> bool, state: &ClusterState) -> bool {
    // A restart that waits for other instances detaches nothing meanwhile, and they may be waiting for the volume.
    let is_acting =
        instance.assigned().any(|(it, own)| it == member && own.condition.reason != ReasonCode::AwaitsOthers);
    let has_its_data = |key: &Key| state.get(key).is_none_or(|it| through(it).iter().any(|it| is_volume(&it.key)));
    let is_arriving = |volume: &Object| {
        !predecessors(volume).is_empty() && volume.assigned().any(|(_, it)| it.applied_generation == Generation(0))
    };
    is_acting
        && !awaited_volumes(instance, state).iter().filter_map(|key| state.get(key)).any(is_arriving)
        && instance.phase != Phase::Deleting
        && !instance.is_moving()
        && !attached_volumes(instance, member, state).iter().any(|(key, _)| has_its_data(key))
}

/// The volumes that a member works on before it changes an instance: all that it or its profiles name, also in overridden
/// devices. An instance cannot detach one volume in time while it waits for the rename or the move of one of these.
pub(super) fn awaited_volumes(instance: &Object, state: &ClusterState) -> Vec<Key> {
    let own = relied_upon(&instance.key, &instance.spec, state);
    let profiles = own.iter().filter(|key| is_heritable(key)).filter_map(|key| state.get(key));
    let in_its_project = |key: &Key| Key { project: instance.key.project.clone(), ..key.clone() };
    let inherited: Vec<Key> = profiles.flat_map(|it| relied_upon(&in_its_project(&it.key), &it.spec, state)).collect();
    let is_there = |key: &Key| instance.assigned().any(|(member, _)| Some(member) == key.location.as_ref());
    own.into_iter().chain(inherited).filter(|key| VolumeName::of(key).is_some() && is_there(key)).collect()
}
