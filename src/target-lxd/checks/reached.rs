//! The instances that a plan reaches, as they are before and after it.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use crate::mapping::instance::STATE;
use seedbed_kinds::instance::{Expanded, PowerState, expanded, power};
use seedbed_model::{Change, ClusterState, CollectMap as _, Finding, Key, Object};
use seedbed_plan::{Action, Overlay, Plan, PlannedChange, effective};

/// The instances that a plan changes, also through their profiles and networks.
pub struct ReachedInstances<'a> {
    plan: &'a Plan,
    before: &'a ClusterState,
    pub after: Cow<'a, ClusterState>,
    pub planned: BTreeMap<&'a Key, &'a PlannedChange>,
    keys: BTreeSet<Key>,
}

/// One of them.
pub struct ReachedInstance<'a> {
    pub key: &'a Key,
    pub change: Option<&'a PlannedChange>,
    pub stored: Option<&'a Object>,
    pub after: Option<&'a Object>,
}

impl<'a> ReachedInstances<'a> {
    /// `None` if there is nothing to check. `writes` are those of the plan.
    pub fn of(plan: &'a Plan, writes: &'a BTreeMap<Key, Change>, before: &'a ClusterState) -> Option<Self> {
        let all: Vec<&Change> = writes.values().collect();
        let mut keys = effective::reached(&all, before);
        keys.extend(plan.changes.iter().map(|it| it.key.clone()).filter(effective::is_instance));
        // A plan that the planner has refused has no writes.
        if keys.is_empty() || !plan.barred.is_empty() {
            return None;
        }
        let mut after = Overlay::before_removals(before, all);
        for change in plan.changes.iter().filter(|it| effective::is_instance(&it.key)) {
            let gone = change.earlier_key().or_else(|| (change.action == Action::Delete).then(|| change.key.clone()));
            gone.iter().for_each(|key| drop(after.remove(key)));
        }
        let planned = plan.changes.iter().map(|it| (&it.key, it)).collect_map();
        Some(Self { plan, before, after: after.into_state(), planned, keys })
    }

    /// What a check finds, each at the place of the change that reaches its instance.
    pub fn findings(&self, check: impl Fn(&ReachedInstance<'_>) -> Option<Finding>) -> Vec<Finding> {
        let of_instance = |key: &Key| {
            let change = self.planned.get(key).copied();
            let stored = self.before.get(&change.map_or_else(|| key.clone(), PlannedChange::stored_key));
            let finding = check(&ReachedInstance { key, change, stored, after: self.after.get(key) })?;
            let is_inherited =
                |other: &&PlannedChange| other.used_by.contains(key) && effective::is_inherited(&other.key);
            let cause = change.or_else(|| self.plan.changes.iter().find(is_inherited));
            Some(Finding { place: cause.and_then(|cause| cause.at.clone()), ..finding })
        };
        self.keys.iter().filter_map(of_instance).collect()
    }
}

/// The keys and devices of an instance with those of its profiles.
pub fn whole(instance: &Object, state: &ClusterState) -> Expanded {
    instance.spec.read().map(|spec| expanded(&instance.key, &spec, state)).unwrap_or_default()
}

/// Whether a change starts or restarts its instance.
pub fn is_started(change: &PlannedChange, stored: Option<&Object>, instance: &Object) -> bool {
    let runs = !["", PowerState::Stopped.word()].contains(&instance.spec.text(STATE));
    !change.restarts.is_empty() || runs && !stored.is_some_and(power::is_up)
}
