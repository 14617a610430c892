//! A source changes only what it has created and what a person has handed over.

use seedbed_api::ApiError;
use seedbed_kinds::{self as kinds, Prune};
use seedbed_model::{ClusterState, Code, Finding};
use seedbed_plan::{OWNER, Plan, PlannedChange};

/// Refuses the plan of a source that would take objects without an owner.
///
/// # Errors
/// 409 with a finding for each of them.
pub fn check(plan: &Plan, state: &ClusterState, source: &str) -> Result<(), ApiError> {
    let findings: Vec<Finding> = plan.changes.iter().filter_map(|change| refusal(change, state, source)).collect();
    if findings.is_empty() {
        return Ok(());
    }
    Err(ApiError::conflict(
        "the manifests declare objects that the source does not own: this round has changed nothing",
    )
    .with_findings(findings))
}

fn refusal(change: &PlannedChange, state: &ClusterState, source: &str) -> Option<Finding> {
    // What every cluster has was made by nobody.
    let is_made = !kinds::is_permanent(&change.key) && kinds::of(&change.key)?.handling().prune != Prune::Never;
    // Images have a field of this name, too.
    let is_taken = change.fields.iter().any(|field| field.path == OWNER && field.after.as_deref() == Some(source));
    let key = &state.get(&change.stored_key()).filter(|it| is_made && is_taken && it.management.source.is_none())?.key;
    let finding = Code::NotAdopted
        .error(format!("{key} exists, and does not belong to the source `{source}`"))
        .helping(format!("to hand it over: seedbed adopt {key} --source {source}"))
        .helping(format!("or all that the files declare, in a copy of them: seedbed apply . --source {source}"));
    Some(Finding { place: change.at.clone(), ..finding })
}
