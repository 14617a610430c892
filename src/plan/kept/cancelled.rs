//! Pruned objects that a recovery of the database brings back. It writes the state directly, without an entry of the log.

use super::restore::reattached;
use seedbed_kinds::data::{KeptRecord, KeptStage, LossCause};
use seedbed_model::{ClusterState, Generation, Object, Phase};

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
