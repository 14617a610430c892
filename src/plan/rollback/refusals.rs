//! The parts of a rollback that the planner refuses. Each error names its object, and the others are rolled back without it.

use std::collections::BTreeMap;

use seedbed_kinds::holders;
use seedbed_kinds::records::confirmation::RemainingChange;
use seedbed_model::{ClusterState, Key, Object, PlacementPolicy};

use super::follow_data::{declared_as, rename_in_users};
use super::prior_state::PriorState;
use crate::diff::subject::PlanFindings;
use crate::rules::effective::is_instance;

/// Takes at least one refused change out of a rollback, and returns those that it took.
pub fn leave_out(past: &mut PriorState, findings: &PlanFindings, state: &ClusterState) -> Vec<RemainingChange> {
    let mut refused: BTreeMap<Key, Vec<&str>> = BTreeMap::new();
    for (subject, error) in findings.errors() {
        // The planner may have placed a volume on another member.
        let unlocated = |key: &Key| past.existing().map(|it| &it.key).find(|it| it.unlocated() == key.unlocated());
        if let Some(key) = subject.and_then(|key| past.object(key).map(|_| key).or_else(|| unlocated(key))) {
            let key = past.earlier_keys.get(key).filter(|it| is_renamed(past, it)).unwrap_or(key);
            refused.entry(key.clone()).or_default().push(&error.message);
        }
    }
    // An object outside the rollback is planned only because it follows a rename, so the renames go first.
    if refused.is_empty() {
        let all = Vec::from_iter(findings.errors().map(|(_, error)| error.message.as_str()));
        refused.extend(past.objects.keys().map(|key| (key.clone(), all.clone())));
    }
    // The errors of other objects may only follow from a refused rename.
    if refused.keys().any(|key| is_renamed(past, key)) {
        refused.retain(|key, _| is_renamed(past, key));
    }
    let leave = |(mut key, errors): (Key, Vec<&str>)| {
        match past.object(&key).flatten().filter(|_| is_renamed(past, &key)).cloned() {
            Some(was) => key = keep_name(past, &was, state),
            None => past.drop(&key),
        }
        RemainingChange { key, why: errors.join("; ") }
    };
    refused.into_iter().map(leave).collect()
}

/// Whether the rollback is to give this key back to an object that has another one.
fn is_renamed(past: &PriorState, first: &Key) -> bool {
    let last = past.last_key(first);
    last != first && past.object(last).is_some() && past.object(first).flatten().is_some()
}

/// Lets a renamed object keep its present key, and returns that. Its users are rolled back with the present name.
fn keep_name(past: &mut PriorState, was: &Object, state: &ClusterState) -> Key {
    let last = past.last_key(&was.key).clone();
    past.drop(&last);
    // A second profile does no harm, and lets its instances return to it. A second volume would be empty.
    if was.placement_policy == PlacementPolicy::Record {
        return last;
    }
    past.take(&was.key);
    if let Some(now) = state.get(&last).filter(|_| is_instance(&last)) {
        let mut object = Object { key: last.clone(), placements: now.placements.clone(), ..was.clone() };
        holders::inherit(&mut object.spec, was);
        past.set(declared_as(now, object));
    }
    rename_in_users(past, was, &last, state);
    last
}
