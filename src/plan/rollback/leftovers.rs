//! The new instances that a rollback cannot delete. It stops them, and takes from them the addresses that others get back: each may
//! have replaced an instance that now returns, and write to the same volume or answer at the same address.

use serde_json::json;

use super::remainder::Rollback;
use crate::change::{FieldChange, PlannedChange};
use crate::report::Summary;
use crate::rules::addresses;
use crate::rules::effective::is_instance;
use seedbed_kinds::instance::{PowerState, power, with_power};
use seedbed_model::{Change, ClusterState, Expect, FieldPath, Key, Object, Spec};

const STATE: &str = "state";

/// What a rollback changes of an instance that remains.
struct Leftover<'a> {
    instance: &'a Object,
    is_stopped: bool,
    released: Vec<addresses::DeviceAddress>,
}

/// Adds these changes for those `created` objects that remain.
pub(super) fn stop(rollback: &mut Rollback, created: &[Key], state: &ClusterState) {
    let mut leftovers: Vec<Leftover<'_>> = Vec::new();
    for remaining in rollback.left.iter_mut().filter(|it| is_instance(&it.key) && created.contains(&it.key)) {
        let is_new = |instance: &&Object| leftovers.iter().all(|known| known.instance.key != instance.key);
        let Some(instance) = state.get(&remaining.key).filter(is_new) else { continue };
        let is_up = power::wanted(instance) != PowerState::Stopped;
        let is_ephemeral = instance.spec.0.get("ephemeral").is_some_and(|is_ephemeral| *is_ephemeral == true);
        if is_up && is_ephemeral {
            remaining.why += "; it keeps running, because a stop would delete it";
        } else if is_up {
            remaining.why += "; it is stopped";
        }
        let released = addresses::wanted_by_others(instance, rollback.plan.puts().into_values());
        for address in &released {
            remaining.why += &format!("; it gives up the address {}", address.value);
        }
        let is_stopped = is_up && !is_ephemeral;
        if is_stopped || !released.is_empty() {
            leftovers.push(Leftover { instance, is_stopped, released });
        }
    }
    if leftovers.is_empty() {
        return;
    }
    let plan = &mut rollback.plan;
    // Further changes may follow those that the plan lists.
    let unlisted = plan.planned_write.changes.split_off(plan.changes.len());
    let mut changes: Vec<_> = plan.changes.drain(..).zip(plan.planned_write.changes.drain(..)).collect();
    for Leftover { instance, is_stopped, released } in leftovers {
        if is_stopped {
            add_stop(&mut changes, instance);
        }
        released.into_iter().for_each(|address| add_release(&mut changes, instance, address));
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

fn add_release(changes: &mut Vec<(PlannedChange, Change)>, instance: &Object, address: addresses::DeviceAddress) {
    let Some((planned, put)) = PlannedChange::update_in(changes, instance) else { return };
    let remove = |spec: &mut Spec| {
        let device = spec.0.get_mut("devices").and_then(|devices| devices.get_mut(&address.device)?.as_object_mut());
        device.into_iter().for_each(|device| drop(device.remove(address.key)));
    };
    remove(&mut put.spec);
    put.applied = put.applied.take().or_else(|| instance.applied.clone());
    put.applied.iter_mut().for_each(remove);
    let path = FieldPath::new(&["devices", &address.device, address.key]);
    planned.fields.push(FieldChange::at(path, Some(address.value), None));
}
