//! Restarts that a server does not tell of: those that a change needs, and those that an apply has not got to.

use std::collections::BTreeSet;

use serde_json::json;

use crate::maintenance::postponed;
use crate::mapping::instance::STATE;
use crate::moves::MoveTarget;
use crate::planned::writes;
use crate::records::inventory::Inventory;
use crate::snapshot::ServerSnapshot;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::instance::{
    Expanded, PowerState, concerns_lease, expanded, is_read_at_start_on_lxd, needs_restart, outdates_lease, power,
};
use seedbed_kinds::profile::is_heritable;
use seedbed_model::{ClusterState, Config, Desired, Key, Object, ReasonCode, decode};
use seedbed_plan::{Action, FieldChange, Impact, Overlay, Plan, PlannedChange, effective};

/// Names the restart of a running instance whose root moves to another pool.
pub fn name_moves(plan: &mut Plan, state: &ClusterState) {
    for change in plan.changes.iter_mut().filter(|it| it.action == Action::Update && it.restarts.is_empty()) {
        let running = state.get(&change.stored_key()).filter(|it| effective::is_instance(&it.key) && power::is_up(it));
        if let Some(pool) = running.and_then(|stored| MoveTarget::of(change, stored).pool) {
            (change.impact, change.restarts) =
                (Impact::Restart, format!("the instance, to move it to the pool {pool}"));
        }
    }
}

/// Names for each change the running instances that take it up only with a restart, and get none from the plan.
pub fn name_needed(plan: &mut Plan, state: &ClusterState) {
    let restarted: BTreeSet<Key> =
        plan.changes.iter().filter(|it| !it.restarts.is_empty()).map(PlannedChange::stored_key).collect();
    let is_stop =
        |field: &FieldChange| field.path == STATE && field.after.as_deref() == Some(PowerState::Stopped.word());
    let stops = plan.changes.iter().filter(|change| change.fields.iter().any(is_stop));
    let stopped: BTreeSet<Key> = stops.map(PlannedChange::stored_key).collect();
    for change in plan.changes.iter_mut().filter(|change| change.action == Action::Update) {
        let config_keys: Vec<&str> = change.fields.iter().filter_map(|field| field.path.config_key()).collect();
        let heirs = change.used_by.iter().filter(|_| is_heritable(&change.key));
        let running = heirs
            .chain([&change.key])
            .filter(|key| !restarted.contains(key) && !stopped.contains(key))
            .filter_map(|key| state.get(key));
        let needing = running.filter(|it| needs_restart(it, &change.key, &config_keys, is_read_at_start_on_lxd));
        change.restart_needed = needing.map(|instance| instance.key.clone()).collect();
    }
    name_outdated_leases(plan, &restarted, state);
    name_other_profiles(plan, &restarted, state);
}

/// Adds the instances that get other profiles, and with them keys that are read at a start. The plan restarts those in `restarted`.
fn name_other_profiles(plan: &mut Plan, restarted: &BTreeSet<Key>, state: &ClusterState) {
    let is_relevant = |change: &PlannedChange| {
        change.action == Action::Update
            && effective::is_instance(&change.key)
            && !restarted.contains(&change.stored_key())
            && change.fields.iter().any(|field| field.path == "profiles")
    };
    if !plan.changes.iter().any(is_relevant) {
        return;
    }
    let writes = writes(plan);
    let after = Overlay::before_removals(state, writes.values()).into_state();
    let config_of = |instance: &Object, state: &ClusterState| {
        instance.spec.read().map(|spec| expanded(&instance.key, &spec, state).config).unwrap_or_default()
    };
    for change in plan.changes.iter_mut().filter(|change| is_relevant(change)) {
        let Some((old, new)) = state.get(&change.key).zip(after.get(&change.key)) else { continue };
        let before = config_of(old, state);
        let afterwards = config_of(new, &after);
        let names = before.iter().chain(afterwards.iter()).map(|(name, _)| name);
        let changed = names.filter(|name| before.value(name) != afterwards.value(name));
        let config_keys: Vec<&str> = changed.map(String::as_str).collect();
        if new.spec.text(STATE) != PowerState::Stopped.word()
            && needs_restart(old, &change.key, &config_keys, is_read_at_start_on_lxd)
            && !change.restart_needed.contains(&change.key)
        {
            change.restart_needed.push(change.key.clone());
        }
    }
}

/// Adds the instances that keep an outdated address until their restart. The plan restarts those in `restarted`.
fn name_outdated_leases(plan: &mut Plan, restarted: &BTreeSet<Key>, state: &ClusterState) {
    let is_relevant = |change: &PlannedChange| {
        change.action == Action::Update && change.fields.iter().any(|field| concerns_lease(&field.path))
    };
    if !plan.changes.iter().any(is_relevant) {
        return;
    }
    let writes = writes(plan);
    let after = Overlay::before_removals(state, writes.values()).into_state();
    let runs_on = |key: &Key| {
        let stays_up = after.get(key).is_some_and(|instance| instance.spec.text(STATE) != PowerState::Stopped.word());
        effective::is_instance(key) && !restarted.contains(key) && state.get(key).is_some_and(power::is_up) && stays_up
    };
    for change in plan.changes.iter_mut().filter(|change| is_relevant(change)) {
        for key in change.used_by.iter().chain([&change.key]) {
            if runs_on(key) && outdates_lease(key, state, &after) && !change.restart_needed.contains(key) {
                change.restart_needed.push(key.clone());
            }
        }
    }
}

/// Names the restart of each such instance, where its changed keys have not told of it.
pub fn name_pauses(plan: &mut Plan, paused: &BTreeSet<Key>) {
    for change in plan.changes.iter_mut().filter(|change| change.action == Action::Update && change.restarts.is_empty())
    {
        if paused.contains(&change.key) {
            (change.impact, change.restarts) = (Impact::Restart, "the instance, to change it".to_owned());
        }
    }
}

/// The running instances that have the volume which a change renames. A server renames none that is mounted.
pub fn stopped_for<'a>(change: &PlannedChange, state: &'a ClusterState) -> Vec<&'a Object> {
    users_of_renamed_volume(change, state).into_iter().filter(|user| power::is_up(user)).collect()
}

/// The instances that have the volume which a change renames, as their own device or through a profile.
pub fn users_of_renamed_volume<'a>(change: &PlannedChange, state: &'a ClusterState) -> Vec<&'a Object> {
    let all = |user: &Object| user.spec.read().map(|spec| expanded(&user.key, &spec, state)).unwrap_or_default();
    with_renamed_volume(change, state, all)
}

/// The instances that have the volume which a change renames among the devices that `devices_of` gives.
pub fn with_renamed_volume<'a>(
    change: &PlannedChange,
    state: &'a ClusterState,
    devices_of: impl Fn(&Object) -> Expanded,
) -> Vec<&'a Object> {
    let Some(old) = change.earlier_key().filter(|old| VolumeName::of(old).is_some()) else { return Vec::new() };
    let is_it = |device: &Config| {
        VolumeName::attached(|key| device.value(key)).is_some_and(|it| it.key(&old.project) == old.unlocated())
    };
    let is_there = |user: &&Object| old.location.as_ref().is_none_or(|member| user.placements.contains_key(member));
    let users = change.used_by.iter().filter(|key| effective::is_instance(key)).filter_map(|key| state.get(key));
    users.filter(is_there).filter(|user| devices_of(user).devices.values().any(is_it)).collect()
}

/// Whether an apply has left an instance stopped.
pub fn is_left_stopped(instance: &Object) -> bool {
    instance.placements.values().any(|placement| placement.condition.reason == ReasonCode::RestartFailed)
}

/// Adds the restarts that an earlier apply has not got to.
pub fn add_open(
    plan: &mut Plan,
    inventory: &Inventory,
    (desired, state): (&Desired, &ClusterState),
    snapshot: &ServerSnapshot,
) {
    for (key, _) in inventory.entries().filter(|(_, entry)| entry.awaits_restart || entry.has_failed_turn) {
        let Some(instance) = state.get(&key).filter(|it| power::is_up(it) || is_left_stopped(it)) else { continue };
        let retry = json!({
            "key": key, "action": Action::Retry, "precondition": instance.generation, "impact": Impact::Restart,
            "restarts": "the instance, which an earlier apply has changed",
        });
        let stays_off = desired.objects.get(&key).is_some_and(|it| it.spec.text(STATE) == PowerState::Stopped.word());
        let Ok(retry) = decode::value::<PlannedChange>(&retry) else { continue };
        let can_start = postponed::awaited_by(&retry, None, state, snapshot).is_none();
        if !stays_off && can_start && plan.changes.iter().all(|change| change.stored_key() != key) {
            plan.changes.push(retry);
            plan.summary.resume += 1;
        }
    }
}
