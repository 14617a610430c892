//! The instances that a trial watches beside the changed objects.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seedbed_kinds::data::DataId;
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::instance::service::health::HealthCheck;
use seedbed_kinds::instance::service::order;
use seedbed_kinds::instance::{Instance, power};
use seedbed_kinds::project::Project;
use seedbed_kinds::records::trial::Trial;
use seedbed_kinds::{Resource as _, network};
use seedbed_model::{Change, ClusterState, Key, Object, PartialState, Put, ReadSet, Spec};
use serde_json::Value;

use crate::change::{Action, PlannedChange};
use crate::report::Plan;
use crate::rules::effective::is_inherited;
use crate::rules::references::users;

/// The read set of [`add_witnesses`].
pub fn of_witnesses(known: &PartialState) -> ReadSet {
    let has_checks = known.state.of_kind(Instance::KIND).any(|it| !HealthCheck::of(&it.spec).is_empty());
    let named = Instance::NAMES.iter().chain([&Project::KIND]).filter(|_| has_checks);
    ReadSet { kinds: named.chain([&Instance::KIND]).map(|kind| (*kind).into()).collect(), ..ReadSet::default() }
}

/// The objects that a plan may harm. The leader of a cluster and the client of an LXD or Incus watch them equally long.
pub struct TrialReach {
    /// The changed objects and their users.
    reached: BTreeSet<Key>,
    /// The instances that start after one of those.
    dependents: BTreeSet<Key>,
    /// Whether the plan may harm any instance. Instances may need each other without saying so.
    reaches_all: bool,
}

impl TrialReach {
    /// `state` is from before the plan.
    pub fn of(plan: &Plan, state: &ClusterState) -> Self {
        let reached = with_users(plan.changes.iter().map(PlannedChange::stored_key).collect(), state);
        let dependents = dependents(&reached, state);
        let puts = plan.puts();
        let reaches_all = plan.changes.iter().any(|change| costs_data(change) || reaches_network(change, &puts, state));
        Self { reached, dependents, reaches_all }
    }

    /// How long a witness is watched once the changed objects are healthy. `is_probed_anew` says that its check has had to pass
    /// again after all that could harm it.
    pub fn watch_time(&self, witness: &Key, spec: &Spec, is_probed_anew: bool) -> Duration {
        let Ok(Some(check)) = HealthCheck::of(spec).policy() else { return Duration::ZERO };
        let may_be_harmed = self.reaches_all || self.dependents.contains(witness);
        if check.min_healthy.is_zero() && (is_probed_anew || !may_be_harmed) {
            return Duration::ZERO;
        }
        check.min_healthy.max(check.detection_time())
    }
}

/// Adds the [witnesses](Trial::witnesses) of a plan to its trial. `state` is from before the plan.
pub fn add_witnesses(trial: &mut Trial, plan: &Plan, state: &ClusterState) {
    let reach = TrialReach::of(plan, state);
    let has_turn = |key: &Key| {
        plan.planned_write
            .changes
            .iter()
            .any(|it| matches!(it, Change::Put(put) if put.key == *key && InstanceTurn::waits(&put.spec)))
    };
    let sources: BTreeSet<&String> =
        plan.changes.iter().filter_map(|it| state.get(&it.stored_key())?.management.source.as_ref()).collect();
    for instance in state.of_kind(Instance::KIND).filter(|it| power::is_up(it) && it.is_converged()) {
        let key = &instance.key;
        let is_concerned = reach.reached.contains(key)
            || reach.dependents.contains(key)
            || instance.management.source.as_ref().is_some_and(|it| *it == trial.source || sources.contains(it));
        let is_healthy = instance.assigned().all(|(member, it)| !it.lacks_health() && !trial.silent.contains(member));
        let has_check = matches!(HealthCheck::of(&instance.spec).policy(), Ok(Some(_)));
        if !(has_check && is_concerned && is_healthy) {
            continue;
        }
        trial.witnesses.insert(key.clone());
        // A dependent with a turn is probed anew, after those that it depends on.
        trial.watch_time = trial.watch_time.max(reach.watch_time(key, &instance.spec, has_turn(key)));
    }
}

fn costs_data(change: &PlannedChange) -> bool {
    change.is_rebuild() || change.action == Action::Delete && DataId::applies_to(&change.key)
}

/// Whether a change may cut connections: it is one of a network or of its parts, or of an interface or a proxy.
fn reaches_network(change: &PlannedChange, puts: &BTreeMap<&Key, &Put>, state: &ClusterState) -> bool {
    if network::is_or_belongs_to_one(&change.key) {
        return change.action != Action::Adopt;
    }
    let Some(stored) = state.get(&change.stored_key()) else { return false };
    let connects = |device: &str| {
        let planned = puts.get(&change.key).map(|put| &put.spec);
        let mut specs = planned.into_iter().chain([&stored.spec]);
        let is_connection = |device: &Value| ["nic", "proxy"].iter().any(|kind| device["type"] == *kind);
        specs.any(|spec| spec.0.get("devices").is_some_and(|all| is_connection(&all[device])))
    };
    change.fields.iter().any(|field| field.path == "profiles" || field.path.device().is_some_and(connects))
}

/// These objects and their users, also through profiles and networks.
fn with_users(mut all: BTreeSet<Key>, state: &ClusterState) -> BTreeSet<Key> {
    let mut open = Vec::from_iter(all.iter().cloned());
    while !open.is_empty() {
        open = users(&open, state)
            .into_values()
            .flatten()
            .filter(|key| all.insert(key.clone()) && is_inherited(key))
            .collect();
    }
    all
}

/// The instances that start after one of these, also through others.
fn dependents(keys: &BTreeSet<Key>, state: &ClusterState) -> BTreeSet<Key> {
    let mut found = BTreeSet::new();
    loop {
        let depends = |it: &&Object| {
            let mut earlier =
                order::names(&it.spec).flat_map(|name| order::meant(&it.key, name, &|key| state.get(key).is_some()));
            !found.contains(&it.key) && earlier.any(|key| keys.contains(&key) || found.contains(&key))
        };
        let next: Vec<Key> = state.of_kind(Instance::KIND).filter(depends).map(|it| it.key.clone()).collect();
        if next.is_empty() {
            return found;
        }
        found.extend(next);
    }
}
