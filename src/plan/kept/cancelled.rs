//! Deletions and rebuilds that are cancelled while a member may be in the middle of them.
//!
//! A recovery of the database writes the state directly, so the functions for deletions return objects, not changes.

use super::restore::reattached;
use crate::change::unchanged;
use seedbed_kinds::data::{KeptRecord, KeptStage, LossCause, earlier_images};
use seedbed_model::{Change, ClusterState, Expect, Generation, Object, Phase, Put, Revision};

/// The object of a record as one that its member has yet to create, from the kept files or from those still in place.
pub fn returning(record: &KeptRecord<'_>, state: &ClusterState) -> Option<Object> {
    let mut object = reattached(record, state)?;
    object.placements.values_mut().next()?.applied_generation = Generation(0);
    // Its deletion has taken the next generation.
    Some(Object { generation: object.generation.next(), phase: Phase::Creating, ..object })
}

/// The record of data that a [`returning`] object is to get.
pub fn restoring(record: &KeptRecord<'_>) -> Object {
    Object { spec: record.kept.in_stage(KeptStage::Restoring).spec(), ..record.record.clone() }
}

/// The object and the record that cancel a deletion; `None` if no data is kept for it. Its member may have set the files aside
/// without having reported that, so a change of the phase is not enough.
pub fn deletion(object: &Object, state: &ClusterState) -> Option<[Object; 2]> {
    let is_own = |record: &KeptRecord<'_>| {
        record.kept.cause() == Some(LossCause::Deleted)
            && record.kept.object == object.key
            && record.kept.uid == object.uid
    };
    if object.phase != Phase::Deleting {
        return None;
    }
    let record = KeptRecord::available(state).filter(is_own).max_by_key(|record| record.record.uid)?;
    let returned = Object { generation: object.generation.next(), ..returning(&record, state)? };
    Some([returned, restoring(&record)])
}

/// Whether an instance is [unsettled](earlier_images), and its member no longer works on the cancelled request.
pub fn can_be_settled(instance: &Object) -> bool {
    let has_noticed = instance.assigned().all(|(_, placement)| placement.observed == instance.generation);
    earlier_images::is_unsettled(&instance.spec) && has_noticed && instance.phase != Phase::Deleting
}

/// The entry that records the image of a root, which has `fulfilled` the requests up to this one.
pub fn settlement(instance: &Object, fulfilled: Revision) -> (Vec<Expect>, Vec<Change>) {
    let Object { spec, applied, .. } = earlier_images::settled(instance, fulfilled);
    (vec![Expect::unchanged(instance)], vec![Change::Put(Put { spec, applied, ..unchanged(instance) })])
}
