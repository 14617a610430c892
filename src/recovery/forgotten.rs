//! Turns the roots and volumes that a restored state does not know into kept data. Pure.

use super::rewrite::changed;
use seedbed_kinds::data::{self, DataId, KeptData, KeptRecord, KeptStage, LossCause, Retirement};
use seedbed_kinds::holders;
use seedbed_kinds::records::history::{PriorObject, PriorObjects};
use seedbed_kinds::replication::ReplicatedPart;
use seedbed_model::{ClusterState, Key, Object, PriorAction, Timestamp};
use seedbed_plan::membership::has_only_copy;
use seedbed_service::objects::records;

/// The `restored` state with a record for each such object of the `present` one.
pub fn keep(restored: ClusterState, present: &ClusterState, at: Timestamp) -> ClusterState {
    // An object that has moved to another project is known only under a key at which its files are not.
    let is_known = |id: &DataId, now: &Object| restored.get(&now.key).and_then(DataId::of).as_ref() == Some(id);
    let mut changes = Vec::new();
    for (id, object) in data::holders(present).into_iter().filter(|(id, now)| !is_known(id, now)) {
        let Some(kept) = record(object, id, present, at) else { continue };
        let mut object = object.clone();
        // An ephemeral instance would lose the rescued files at its next stop.
        if let Some(kind) = seedbed_kinds::of(&object.key) {
            kind.after_recovery(&mut object, at);
        }
        let prior = PriorObject { key: object.key.clone(), action: PriorAction::Retire, object: Some(object) };
        // It consists of texts and numbers, which always serialise.
        let objects = records::spec_of(&PriorObjects { objects: vec![prior] }).unwrap_or_default();
        changes.extend([kept.put(), records::record(Key::new(KeptRecord::OBJECTS_KIND, &kept.id()), objects)]);
    }
    changed(restored, changes, at)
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
        parts: vec![ReplicatedPart { key: object.key.clone(), volume: holders::volume_of(object, present)? }],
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
            fulfilled: None,
        }),
    })
}
