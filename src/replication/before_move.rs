//! A moving instance as its standby sees it: it is on its earlier member until files have arrived on the next one. Pure.
//!
//! A failover in that time cancels the move.

use std::borrow::Cow;

use seedbed_kinds::data;
use seedbed_kinds::follow_up::FOLLOW_UP;
use seedbed_kinds::replication::Replication;
use seedbed_kinds::standby::InstanceFiles;
use seedbed_model::{Assignment, ClusterState, Generation, Object};

/// The instance of a record, if it is moving from the record's member or back to it.
pub fn moving<'a>(record: &Replication, state: &'a ClusterState) -> Option<&'a Object> {
    state
        .get(&record.instance)
        .filter(|it| it.uid == record.uid && it.is_moving() && it.placements.contains_key(&record.active))
}

/// The volumes that move with the instance, each with its copy.
pub fn volumes<'a>(record: &Replication, state: &'a ClusterState) -> Vec<(&'a Object, &'a Object)> {
    let all = record.parts.iter().filter_map(|part| state.get(&part.key)).filter(|_| moving(record, state).is_some());
    all.filter_map(|volume| Some((volume, data::copy_of(volume, state)?))).collect()
}

/// The state without the move of a record's instance.
///
/// # Errors
/// Why a failover cannot cancel the move.
pub fn state<'a>(record: &Replication, now: &'a ClusterState) -> Result<Cow<'a, ClusterState>, String> {
    let Some(instance) = moving(record, now) else { return Ok(Cow::Borrowed(now)) };
    let volumes = volumes(record, now);
    let mut places = volumes.iter().map(|(_, copy)| *copy).chain([instance]).flat_map(|it| &it.placements);
    if let Some((member, _)) =
        places.find(|(member, it)| **member != record.active && it.applied_generation > Generation(0))
    {
        return Err(format!(
            "it is moving, and {member} has newer files than the replica; if some are missing there, start {} again",
            record.active
        ));
    }
    let (mut before, mut instance) = (now.clone(), instance.clone());
    for (volume, copy) in volumes {
        let mut volume = Object { management: copy.management.clone(), ..volume.clone() };
        volume.spec.0.remove(FOLLOW_UP);
        before.objects.remove(&copy.key);
        before.objects.insert(volume.key.clone(), volume);
    }
    instance.placements.retain(|member, _| *member == record.active);
    instance.placements.values_mut().for_each(|it| it.assignment = Assignment::Assigned);
    let next = InstanceFiles::of(&now.objects[&record.instance], now).map(|it| it.volumes.len() + it.blank.len());
    let files = InstanceFiles::of(&instance, &before).filter(|it| Some(it.volumes.len() + it.blank.len()) >= next);
    if files.and_then(|it| it.parts()).as_ref() != Some(&record.parts) {
        return Err("it is moving, and gets other volumes with that move".to_owned());
    }
    before.objects.insert(instance.key.clone(), instance);
    Ok(Cow::Owned(before))
}
