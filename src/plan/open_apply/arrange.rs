//! Arranges a rollout: members take up the changes of a plan in waves instead of all at once.

use std::collections::{BTreeMap, BTreeSet};

use super::canary::waves_of;
use super::planned_waves::PlannedWaves;
use super::progress::RolloutProgress;
use crate::change::{Action, PlannedChange};
use crate::context::PlanInput;
use seedbed_kinds as kinds;
use seedbed_model::{
    Change, ClusterState, CollectMap as _, Finding, Key, Management, MemberName, PlacementPolicy, Revision, SyncPolicy,
    Waves,
};

/// The paused rollouts that continue: all of the state if the sync policy says `resume`.
pub fn resumed(state: &ClusterState, sync_policy: Option<&SyncPolicy>) -> BTreeSet<Revision> {
    if !sync_policy.is_some_and(|sync_policy| sync_policy.resume) {
        return BTreeSet::new();
    }
    let all = RolloutProgress::of_all(state.objects.values());
    all.into_iter().filter(|(_, progress)| progress.is_stopped()).map(|(id, _)| id).collect()
}

/// Assigns the changes to waves: to the requested ones, or to those of an earlier change that has not reached all
/// members. A later change without a canary must not overtake the earlier one. The objects `at_once` go in no wave.
///
/// # Errors
/// See [`waves_of`].
pub fn arrange(
    input: &PlanInput<'_>,
    changes: &mut [(PlannedChange, Change)],
    at_once: &BTreeSet<Key>,
) -> Result<Option<PlannedWaves>, Box<Finding>> {
    let Some(sync_policy) = input.context.sync_policy else { return Ok(None) };
    let requested = match &sync_policy.canary {
        Some(canary) => Some((waves_of(canary, &input.members, &input.offline)?, canary.max_failures)),
        None => None,
    };
    let failed: BTreeMap<Revision, usize> = RolloutProgress::of_all(input.state.objects.values())
        .into_iter()
        .map(|(id, it)| (id, it.failed().len()))
        .collect_map();
    // One entry has one order, because two orders could wait for each other.
    let earlier = changes.iter().filter(|(change, _)| affects_members(change)).find_map(|(change, _)| {
        let waves = current_waves(input, &change.key)?;
        Some(continued(waves, input, sync_policy, &failed))
    });
    let mut planned_waves: Option<PlannedWaves> = None;
    for (planned, change) in changes {
        let Change::Put(put) = change else { continue };
        let was_in_waves = current_waves(input, &planned.key).is_some();
        if !affects_members(planned) {
            continue;
        }
        let waves = requested.as_ref().or(earlier.as_ref().filter(|_| was_in_waves));
        // A single wave needs no order.
        let waves = waves.filter(|(order, _)| order.len() > 1 && !at_once.contains(&planned.key));
        if let Some((order, max_failures)) = waves {
            let first = || PlannedWaves { order: order.clone(), max_failures: *max_failures, objects: Vec::new() };
            planned_waves.get_or_insert_with(first).objects.push(planned.key.clone());
        }
        if waves.is_some() || was_in_waves {
            let waves = waves.cloned().map(|(order, max_failures)| Waves { order, max_failures, ..Waves::default() });
            let now = input.state.get(&planned.key).map(|object| object.management.clone()).unwrap_or_default();
            put.management = Some(Management { waves, ..put.management.take().unwrap_or(now) });
        }
    }
    Ok(planned_waves)
}

fn current_waves<'a>(input: &PlanInput<'a>, key: &Key) -> Option<&'a Waves> {
    input.state.get(key)?.management.waves.as_ref()
}

// Members that joined in the meantime form the last wave.
fn continued(
    waves: &Waves,
    input: &PlanInput<'_>,
    sync_policy: &SyncPolicy,
    failed: &BTreeMap<Revision, usize>,
) -> (Vec<Vec<MemberName>>, usize) {
    let mut order = waves.order.clone();
    order.iter_mut().for_each(|wave| wave.retain(|member| input.members.contains(member)));
    let newer = input.members.iter().filter(|member| waves.wave_of(member).is_none()).cloned();
    order.push(newer.collect());
    order.retain(|wave| !wave.is_empty());
    let failed = failed.get(&waves.id).copied().filter(|_| sync_policy.resume).unwrap_or(0);
    (order, waves.max_failures.max(failed))
}

// A record changes on all members as soon as it is stored. Copies wait for no wave: any member may need them in its own.
fn affects_members(change: &PlannedChange) -> bool {
    let has_actuator = kinds::of(&change.key).is_some_and(|kind| {
        !matches!(kind.placement_policy(), PlacementPolicy::Replicas(_)) && kind.actuator().is_some()
    });
    has_actuator && matches!(change.action, Action::Create | Action::Resume | Action::Retry | Action::Update)
}
