//! The new instances that a rollback cannot delete. It stops them: each may have replaced an instance that now returns, and write
//! to the same volume or answer at the same address.

use serde_json::json;

use super::remainder::Rollback;
use crate::change::{FieldChange, PlannedChange};
use crate::report::Summary;
use crate::rules::effective::is_instance;
use seedbed_kinds::instance::{PowerState, power, with_power};
use seedbed_model::{Change, ClusterState, Expect, Key, Object};

const STATE: &str = "state";

/// Adds the stops of those `created` objects that remain.
pub(super) fn stop(rollback: &mut Rollback, created: &[Key], state: &ClusterState) {
    let mut stopped = Vec::new();
    for remaining in rollback.left.iter_mut().filter(|it| is_instance(&it.key) && created.contains(&it.key)) {
        let Some(instance) = state.get(&remaining.key).filter(|it| power::wanted(it) != PowerState::Stopped) else {
            continue;
        };
        if instance.spec.0.get("ephemeral").is_some_and(|is_ephemeral| *is_ephemeral == true) {
            remaining.why += "; it keeps running, because a stop would delete it";
        } else if !stopped.contains(&instance) {
            remaining.why += "; it is stopped";
            stopped.push(instance);
        }
    }
    if stopped.is_empty() {
        return;
    }
    let plan = &mut rollback.plan;
    // Further changes may follow those that the plan lists.
    let unlisted = plan.planned_write.changes.split_off(plan.changes.len());
    let mut changes: Vec<_> = plan.changes.drain(..).zip(plan.planned_write.changes.drain(..)).collect();
    for instance in stopped {
        add_stop(&mut changes, instance);
        if plan.planned_write.expect.iter().all(|expect| expect.key != instance.key) {
            plan.planned_write.expect.push(Expect::unchanged(instance));
        }
    }
    (plan.changes, plan.planned_write.changes) = changes.into_iter().unzip();
    plan.planned_write.changes.extend(unlisted);
    plan.summary = Summary::of(plan.changes.iter());
    plan.digest = plan.digest();
}

fn add_stop(changes: &mut Vec<(PlannedChange, Change)>, instance: &Object) {
    let Some((planned, put)) = PlannedChange::update_in(changes, instance) else { return };
    let stopped = PowerState::Stopped.word();
    let before = power::wanted(instance).word();
    planned.fields.push(FieldChange::new(STATE, Some(before.to_owned()), Some(stopped.to_owned())));
    put.spec = with_power(&put.spec, PowerState::Stopped, None);
    // A repair from its last declaration would start it again.
    put.applied = put.applied.take().or_else(|| instance.applied.clone());
    if let Some(declared) = put.applied.as_mut().and_then(|applied| applied.0.get_mut(STATE)) {
        *declared = json!(stopped);
    }
}
