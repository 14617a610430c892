//! The rules that only several changes together may break: the limits of projects, and that instances can start.

use super::{effective, failover};
use crate::change::{Action, PlannedChange};
use crate::context::PlanInput;
use crate::diff::subject::PlanFindings;
use crate::projects;
use seedbed_model::{Change, ClusterState, Code, Finding, Key};

/// Adds the errors and warnings. `further` are changes that the plan shows as part of others, and `state` is without its renames.
/// A rollback `needs_subjects`, which take one more check for each change to find.
pub fn check(
    (changes, further): (&[(PlannedChange, Change)], &[Change]),
    (state, input): (&ClusterState, &PlanInput<'_>),
    needs_subjects: bool,
    findings: &mut PlanFindings,
) {
    let mut add = |finding: Finding, subject: &dyn Fn() -> Option<Key>| {
        let finding = Some(finding).filter(|it| input.hosts.minds(&it.code));
        match needs_subjects.then(subject).flatten() {
            Some(subject) => findings.about(&subject, finding),
            None => findings.all.extend(finding),
        }
    };
    let all: Vec<&Change> = changes.iter().map(|(_, change)| change).collect();
    let whole: Vec<&Change> = all.iter().copied().chain(further).collect();
    for text in projects::violations(&whole, state) {
        let is_suspect = |change: &Change| !projects::concerned(&[change], state).is_empty();
        let weight = |others: &[&Change]| {
            let left = projects::violations(others, state);
            2 * left.len() + usize::from(left.contains(&text))
        };
        add(Code::ProjectRestriction.error(text.clone()), &|| cause(&whole, &is_suspect, &weight));
    }
    let mut of_instances = effective::violations(&all, input.state);
    of_instances.retain(|violation| !violation.instances.iter().all(|key| input.unchecked.contains(key)));
    for violation in of_instances {
        let changed = || changes.iter().map(|(planned, _)| planned);
        let own = changed().find(|it| violation.instances.contains(&it.key));
        let shown =
            own.or_else(|| changed().find(|it| it.action == Action::Update && effective::is_inherited(&it.key)));
        let is_suspect = |change: &Change| effective::reached(&[change], input.state).contains(&violation.instances[0]);
        let weight =
            |others: &[&Change]| effective::violations(others, input.state).iter().map(|it| it.instances.len()).sum();
        add(Finding { place: shown.and_then(|it| it.at.clone()), ..violation.finding() }, &|| {
            cause(&all, &is_suspect, &weight)
        });
    }
    findings.all.extend(failover::notes(&all, input.state).into_iter().filter(|it| input.hosts.minds(&it.code)));
}

/// The suspect without whose change the violations weigh least.
fn cause(all: &[&Change], is_suspect: &dyn Fn(&Change) -> bool, weight: &dyn Fn(&[&Change]) -> usize) -> Option<Key> {
    let suspects = (0..all.len()).filter(|at| is_suspect(all[*at]));
    match all[suspects.min_by_key(|at| weight(&[&all[..*at], &all[at + 1..]].concat()))?] {
        Change::Put(put) => Some(put.key.clone()),
        _ => None,
    }
}
