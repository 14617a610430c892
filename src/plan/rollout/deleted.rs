//! An instance that is deleted in its turn has not passed it, so the next wave waits for the instance that takes its name.

use std::collections::BTreeSet;

use crate::change::unchanged;
use crate::rules::effective::is_instance;
use seedbed_kinds::follow_up::{FollowUp, InstanceTurn};
use seedbed_model::{Change, ClusterState, Object, Phase};

/// Whether an object has a turn that has begun, or that waits for deleted instances. Its deletion must not release a wave.
pub fn holds_wave(object: &Object) -> bool {
    InstanceTurn::of(&object.spec).is_some_and(|turn| turn.is_due || !turn.awaits.is_empty())
}

/// The changes that let the next wave of each of its rollouts wait for a `deleted` instance. `state` has all instances.
pub fn hold_next_waves(deleted: &Object, state: &ClusterState) -> Vec<Change> {
    let Some(own) = InstanceTurn::of(&deleted.spec).filter(|_| holds_wave(deleted)) else { return Vec::new() };
    let others = state.objects.values().filter(|it| is_instance(&it.key) && it.phase != Phase::Deleting);
    let is_later =
        |turn: &InstanceTurn| own.places().any(|(rollout, wave)| rollout == turn.rollout && wave < turn.wave);
    let waiting: Vec<(&Object, InstanceTurn)> = others
        .filter_map(|instance| Some((instance, InstanceTurn::of(&instance.spec)?)))
        .filter(|(instance, turn)| instance.key != deleted.key && !turn.is_due && is_later(turn))
        .collect();
    let places: BTreeSet<_> = waiting.iter().map(|(_, turn)| (turn.rollout, turn.wave)).collect();
    let is_next =
        |turn: &InstanceTurn| places.iter().all(|(rollout, wave)| *rollout != turn.rollout || *wave >= turn.wave);
    let awaited = if own.is_due { std::slice::from_ref(&deleted.key) } else { &own.awaits };
    let mut changes = Vec::new();
    for (instance, mut turn) in waiting.iter().filter(|(_, turn)| is_next(turn)).cloned() {
        turn.awaits.retain(|key| !awaited.contains(key));
        turn.awaits.extend_from_slice(awaited);
        let mut put = unchanged(instance);
        turn.write(&mut put.spec);
        changes.push(Change::Put(put));
    }
    changes
}

/// Whether the object with an [awaited](InstanceTurn::awaits) key releases the wave.
pub fn has_passed(instance: &Object) -> bool {
    let is_healthy = instance.assigned().all(|(_, placement)| !placement.lacks_health());
    instance.phase != Phase::Deleting && instance.is_converged() && is_healthy && !FollowUp::is_open(&instance.spec)
}
