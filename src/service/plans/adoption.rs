//! A source changes only what it has created and what a person has handed over.

use seedbed_api::ApiError;
use seedbed_kinds::source::{SourceKind, SourceSpec};
use seedbed_kinds::{self as kinds, Prune, Resource as _};
use seedbed_model::{ClusterState, Code, Finding, Object, Severity, suggest};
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

/// The same for a person's plan in the name of a source, which does take such objects.
pub fn warnings(plan: &Plan, state: &ClusterState, source: &str) -> Vec<Finding> {
    let spec = state.get(&SourceKind::key(source)).and_then(|source| source.spec.read::<SourceSpec>().ok());
    // A controller applies with the rights of a person.
    if spec.is_some_and(|spec| spec.is_read_by_client()) {
        return Vec::new();
    }
    let warning = |it: Finding| {
        let message = format!("{}: the source refuses it until `apply --source` or `adopt` hands it over", it.message);
        Finding { severity: Severity::Warning, message, ..it }
    };
    plan.changes.iter().filter_map(|change| refusal(change, state, source)).map(warning).collect()
}

/// Whether the commit that declared this source has also released the object, as a rename that moves the directory does.
/// All changes of one entry have the same time.
fn is_left_by_predecessor(object: &Object, state: &ClusterState, source: &str) -> bool {
    let declared = state.get(&SourceKind::key(source)).filter(|source| source.management.source.is_some());
    declared.is_some_and(|source| object.uid < source.uid && object.updated_at == source.created_at)
}

fn refusal(change: &PlannedChange, state: &ClusterState, source: &str) -> Option<Finding> {
    // What every cluster has was made by nobody.
    let is_made = !kinds::is_permanent(&change.key) && kinds::of(&change.key)?.handling().prune != Prune::Never;
    // Images have a field of this name, too.
    let is_taken = change.fields.iter().any(|field| field.path == OWNER && field.after.as_deref() == Some(source));
    let unowned = state.get(&change.stored_key()).filter(|it| is_made && is_taken && it.management.source.is_none());
    let key = &unowned.filter(|it| !is_left_by_predecessor(it, state, source))?.key;
    let finding = Code::NotAdopted
        .error(format!("{key} exists, and does not belong to the source `{source}`"))
        .helping(format!("to hand it over: {}", suggest!("adopt {} --source {}", key, source)))
        .helping(format!(
            "or all that the files declare, in a copy of them: {}",
            suggest!("apply . --source {}", source)
        ));
    Some(Finding { place: change.at.clone(), ..finding })
}
