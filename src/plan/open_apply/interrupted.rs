//! An instance that is stopped, renamed or deleted in its turn has not passed it. The next wave waits until it runs again, or for the
//! instance that takes its name.

use std::collections::BTreeSet;

use crate::change::unchanged;
use crate::rules::effective::is_instance;
use seedbed_kinds::follow_up::{FollowUp, InstanceTurn};
use seedbed_kinds::instance::service::health::HealthCheck;
use seedbed_kinds::instance::{PowerState, power};
use seedbed_model::{Change, ClusterState, Object, Phase};

/// Whether an instance was stopped in its turn, and not by its declaration.
pub fn is_interrupted(instance: &Object) -> bool {
    InstanceTurn::of(&instance.spec).is_some_and(|turn| turn.is_due && turn.was_up)
        && !is_running_or_declared_stopped(instance)
}

fn is_running_or_declared_stopped(instance: &Object) -> bool {
    let is_stopped =
        instance.applied.as_ref().is_some_and(|declared| declared.text("state") == PowerState::Stopped.word());
    is_stopped || power::wanted(instance) != PowerState::Stopped
}

/// Whether a turn waits for an `earlier` one.
pub(super) fn is_later(turn: &InstanceTurn, earlier: &InstanceTurn) -> bool {
    !turn.is_due && earlier.places().any(|(rollout, wave)| rollout == turn.rollout && wave < turn.wave)
}

/// Whether an object has a turn that has begun, or that waits for deleted instances. Its deletion must not release a wave.
pub fn holds_wave(object: &Object) -> bool {
    InstanceTurn::of(&object.spec).is_some_and(|turn| turn.is_due || !turn.awaits.is_empty())
}

/// The changes that let the next wave of each of its rollouts wait for an instance that is `deleted` or renamed. `state` has all instances.
pub fn hold_next_waves(deleted: &Object, state: &ClusterState) -> Vec<Change> {
    let Some(own) = InstanceTurn::of(&deleted.spec).filter(|_| holds_wave(deleted)) else { return Vec::new() };
    let others = state.objects.values().filter(|it| is_instance(&it.key) && it.phase != Phase::Deleting);
    let waiting: Vec<(&Object, InstanceTurn)> = others
        .filter_map(|instance| Some((instance, InstanceTurn::of(&instance.spec)?)))
        .filter(|(instance, turn)| instance.key != deleted.key && is_later(turn, &own))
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
    let is_at_rest = instance.phase != Phase::Deleting && instance.is_converged() && !FollowUp::is_open(&instance.spec);
    // One that was launched by hand lacks the change, and a stopped one has no health.
    is_at_rest
        && is_healthy
        && instance.applied.is_some()
        && (power::is_up(instance) || HealthCheck::of(&instance.spec).is_empty())
}
