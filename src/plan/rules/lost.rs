//! Companions that a plan deletes: the default profile of a project that no longer has profiles of its own.

use crate::change::{Action, PlannedChange};
use crate::context::PlanInput;
use seedbed_kinds as kinds;
use seedbed_model::Change;

/// The deletions of the companions that objects lose by the plan.
pub fn companions(input: &PlanInput<'_>, changes: &[(PlannedChange, Change)]) -> Vec<(PlannedChange, Change)> {
    let lost = |(planned, change): &(PlannedChange, Change)| {
        let Change::Put(put) = change else { return None };
        let stored = input.state.get(&planned.key)?;
        let companion = input.state.get(&kinds::lost_companion(&planned.key, &stored.spec, &put.spec)?)?;
        let planned = PlannedChange { at: planned.at.clone(), ..PlannedChange::of(companion, Action::Delete) };
        Some((planned, Change::Delete { key: companion.key.clone() }))
    };
    changes.iter().filter_map(lost).collect()
}
