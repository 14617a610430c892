//! The rules that only several changes together may break: the limits of projects, and that instances can start.

use std::cell::LazyCell;

use seedbed_model::{Change, ClusterState, Code, Finding, Key};

use super::{effective, failover};
use crate::change::{Action, PlannedChange};
use crate::context::PlanInput;
use crate::diff::subject::PlanFindings;
use crate::projects;

/// Adds the errors and warnings. `further` are changes that the plan shows as part of others, and `state` is without its renames.
/// The subject of an error is the change without which the fewest are left, among those that a rollback `may_omit`.
pub fn check(
    (changes, further): (&[(PlannedChange, Change)], &[Change]),
    (state, input): (&ClusterState, &PlanInput<'_>),
    may_omit: &dyn Fn(&Key) -> bool,
    findings: &mut PlanFindings,
) {
    let mut add = |finding: Finding, subject: Option<&Key>| {
        let finding = Some(finding).filter(|it| input.hosts.minds(it.code));
        match subject {
            Some(subject) => findings.about(subject, finding),
            None => findings.all.extend(finding),
        }
    };
    let all: Vec<&Change> = changes.iter().map(|(_, change)| change).collect();
    let whole: Vec<&Change> = all.iter().copied().chain(further).collect();
    let suspects = || changes.iter().map(|(planned, _)| &planned.key).enumerate().filter(|(_, key)| may_omit(key));
    let outcomes = LazyCell::new(|| {
        let concerned = suspects().filter(|(at, _)| !projects::concerned(&[all[*at]], state).is_empty());
        Vec::from_iter(concerned.map(|(at, key)| {
            (key, projects::violations(&without(&whole, at), state), projects::violations(&[all[at]], state).is_empty())
        }))
    });
    for text in projects::violations(&whole, state) {
        let cause = outcomes.iter().min_by_key(|(_, left, fits_alone)| (left.contains(&text), left.len(), *fits_alone));
        add(Code::ProjectRestriction.error(text), cause.map(|(key, ..)| *key));
    }
    let mut of_instances = effective::violations(&all, input.state);
    of_instances.retain(|violation| !violation.instances.iter().all(|key| input.unchecked.contains(key)));
    for violation in of_instances {
        let changed = || changes.iter().map(|(planned, _)| planned);
        let own = changed().find(|it| violation.instances.contains(&it.key));
        let shown =
            own.or_else(|| changed().find(|it| it.action == Action::Update && effective::is_inherited(&it.key)));
        let reaching =
            suspects().filter(|(at, _)| effective::reached(&[all[*at]], input.state).contains(&violation.instances[0]));
        let left = |at| {
            effective::violations(&without(&all, at), input.state).iter().map(|it| it.instances.len()).sum::<usize>()
        };
        let cause = reaching.min_by_key(|(at, _)| left(*at)).map(|(_, key)| key);
        add(Finding { place: shown.and_then(|it| it.at.clone()), ..violation.finding() }, cause);
    }
    failover::notes(&all, input.state).into_iter().for_each(|note| add(note, None));
}

fn without<'a>(all: &[&'a Change], at: usize) -> Vec<&'a Change> {
    [&all[..at], &all[at + 1..]].concat()
}
