//! Restarts that a server does not tell of: those that a change needs, and those that an apply has not got to.

use std::collections::BTreeSet;

use serde_json::json;

use crate::records::inventory::Inventory;
use seedbed_kinds::instance::{is_read_at_start_on_lxd, needs_restart, power};
use seedbed_kinds::profile::is_heritable;
use seedbed_model::{ClusterState, Key, Object, ReasonCode};
use seedbed_plan::{Action, Impact, Plan, PlannedChange};

/// Names for each change the running instances that take it up only with a restart, and get none from the plan.
pub fn name_needed(plan: &mut Plan, state: &ClusterState) {
    let restarted: BTreeSet<Key> =
        plan.changes.iter().filter(|it| !it.restarts.is_empty()).map(PlannedChange::stored_key).collect();
    for change in plan.changes.iter_mut().filter(|change| change.action == Action::Update) {
        let paths: Vec<&str> = change.fields.iter().map(|field| field.path.as_str()).collect();
        let heirs = change.used_by.iter().filter(|_| is_heritable(&change.key));
        let running =
            heirs.chain([&change.key]).filter(|key| !restarted.contains(key)).filter_map(|key| state.get(key));
        let needing = running.filter(|it| needs_restart(it, (&change.key, &paths), is_read_at_start_on_lxd));
        change.restart_needed = needing.map(|instance| instance.key.clone()).collect();
    }
}

/// Whether a failed restart has left an instance stopped.
pub fn is_left_stopped(instance: &Object) -> bool {
    instance.placements.values().any(|placement| placement.condition.reason == ReasonCode::RestartFailed)
}

/// Adds the restarts that an earlier apply has not got to.
pub fn add_open(plan: &mut Plan, inventory: &Inventory, state: &ClusterState) {
    for (key, _) in inventory.entries().filter(|(_, entry)| entry.awaits_restart || entry.has_failed_turn) {
        let Some(instance) = state.get(&key).filter(|it| power::is_up(it) || is_left_stopped(it)) else { continue };
        let retry = json!({
            "key": key, "action": Action::Retry, "precondition": instance.generation, "impact": Impact::Restart,
            "restarts": "the instance, which an earlier apply has changed",
        });
        if plan.changes.iter().all(|change| change.key != key) {
            plan.changes.extend(serde_json::from_value(retry).ok());
            plan.summary.resume += 1;
        }
    }
}
