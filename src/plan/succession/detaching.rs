//! The instances that detach a volume before its files are moved or replaced. Plans promise that they keep running.

use crate::rules::effective::read_inherited;
use seedbed_kinds::data::{attached_volumes, through};
use seedbed_model::{ClusterState, Key, MemberName, Object, PartialState, Phase, ReadSet, ReasonCode};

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
    is_acting
        && instance.phase != Phase::Deleting
        && !instance.is_moving()
        && !attached_volumes(instance, member, state).iter().any(|(key, _)| has_its_data(key))
}
