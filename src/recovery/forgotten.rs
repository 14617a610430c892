//! Turns the roots and volumes that a restored state does not know into kept data. Pure.

use std::collections::BTreeSet;

use super::rewrite::changed;
use seedbed_kinds::Resource as _;
use seedbed_kinds::data::{self, DataId, KeptData, KeptRecord, KeptStage, LossCause, Retirement};
use seedbed_kinds::records::history::{PriorObject, PriorObjects};
use seedbed_kinds::replication::ReplicatedPart;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_model::{ClusterState, Key, Object, Timestamp};
use seedbed_plan::membership::has_only_copy;
use seedbed_service::objects::records;

/// The `restored` state with a record for each such object of the `present` one, and with the pools that have kept data.
pub fn keep(restored: ClusterState, present: &ClusterState, at: Timestamp) -> ClusterState {
    let known: BTreeSet<DataId> = restored.objects.values().filter_map(DataId::of).collect();
    let mut changes = Vec::new();
    for (id, object) in data::holders(present).into_iter().filter(|(id, _)| !known.contains(id)) {
        let Some(kept) = record(object, id, present, at) else { continue };
        let prior = PriorObject { key: object.key.clone(), action: "retire".to_owned(), object: Some(object.clone()) };
        // It consists of texts and numbers, which always serialise.
        let objects = records::spec_of(&PriorObjects { objects: vec![prior] }).unwrap_or_default();
        changes.extend([kept.put(), records::record(Key::new(KeptRecord::OBJECTS_KIND, &kept.id()), objects)]);
    }
    let mut state = changed(restored, changes, at);
    let parts = KeptRecord::all(&state).flat_map(|record| record.kept.parts);
    let pools: BTreeSet<Key> = parts.map(|part| StoragePool::key(&part.volume.id.pool)).collect();
    for pool in pools.iter().filter_map(|key| present.get(key)) {
        if state.get(&pool.key).is_none_or(|old| old.uid != pool.uid) {
            let mut pool = pool.clone();
            pool.management.may_delete = false;
            state.objects.insert(pool.key.clone(), pool);
        }
    }
    state
}

/// `None` for an object without files.
fn record(object: &Object, id: DataId, present: &ClusterState, at: Timestamp) -> Option<KeptData> {
    if !data::holds_data(object) || object.is_lost() {
        return None;
    }
    let member = object.placements.keys().find(|member| has_only_copy(member, object))?;
    Some(KeptData {
        object: object.key.clone(),
        uid: object.uid,
        member: member.clone(),
        parts: vec![ReplicatedPart { key: object.key.clone(), volume: data::volume_of(object, present)? }],
        at,
        stage: KeptStage::Pending,
        bytes: None,
        retirement: Some(Retirement {
            data: id,
            cause: LossCause::Deleted,
            request: None,
            version: object.version(),
            until: None,
            held_by: Vec::new(),
            after_apply_ms: None,
            has_default_time: false,
            earlier_names: data::predecessors(object).into_iter().map(|earlier| earlier.key.name).collect(),
            is_forgotten: true,
        }),
    })
}
