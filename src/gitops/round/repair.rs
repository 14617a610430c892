//! The calls of a repair: it plans the set in force, leaves out what [`RoundState`] withholds, and commits the rest.

use std::collections::{BTreeMap, BTreeSet};

use tokio::time::Instant;

use super::state::{RoundState, Withheld, is_of_whole_set};
use seedbed_api::{ApplyRequest, PlanRequest};
use seedbed_model::{CollectMap as _, Desired, Finding, Key, Place, Revision};
use seedbed_plan::{Action, Plan};
use seedbed_target::{SecretsInPlan, TargetCore, TargetError};

/// What a repair restores.
pub struct RepairRequest<'a> {
    /// The request that applies the set in force, with secrets that were read for this repair.
    pub set: PlanRequest,
    /// The findings of reading them.
    pub unresolved: &'a [Finding],
    /// The reason for the history.
    pub reason: String,
    /// Whether the reported plan shows secrets.
    pub secrets: SecretsInPlan,
    /// Whether the target must commit exactly the reported plan.
    pub is_pinned: bool,
    /// Whether a plan that only retries failed objects is left to the members, which retry them by themselves.
    pub skips_retries: bool,
}

/// What a repair has done.
pub struct RepairReport {
    /// The plan that it has tried to commit; `None` when there was nothing to do.
    pub plan: Option<Plan>,
    /// Whether each change of that plan is the same as in the last attempt.
    pub is_repeated: bool,
    /// The revision of the commit, if there was one.
    pub outcome: Result<Option<Revision>, TargetError>,
    /// The objects that it has left out.
    pub withheld: BTreeMap<Key, Withheld>,
    /// The errors of the objects that are left out as refused.
    pub errors: Vec<Finding>,
    /// The notes of the plan for the whole set.
    pub notes: Vec<Finding>,
}

/// Repairs what may be repaired now, and records the result in `state`.
pub async fn repair<S>(state: &mut RoundState<S>, target: &dyn TargetCore, request: RepairRequest<'_>) -> RepairReport {
    let errors: Vec<Finding> = request.unresolved.iter().filter(|it| it.is_error()).cloned().collect();
    let (withheld, notes) = (BTreeMap::new(), Vec::new());
    let mut report = RepairReport { plan: None, is_repeated: false, outcome: Ok(None), withheld, errors, notes };
    let begun = Instant::now();
    report.outcome = attempt(state, target, request, (&mut report, begun)).await;
    let changes = report.plan.as_ref().map(|plan| plan.changes.as_slice()).unwrap_or_default();
    let notes = report.errors.is_empty().then_some(report.notes.as_slice());
    state.repaired((changes, notes), report.outcome.as_ref().err(), (begun, Instant::now()));
    report
}

async fn attempt<S>(
    state: &mut RoundState<S>,
    target: &dyn TargetCore,
    RepairRequest { mut set, reason, secrets, is_pinned, skips_retries, .. }: RepairRequest<'_>,
    (report, begun): (&mut RepairReport, Instant),
) -> Result<Option<Revision>, TargetError> {
    set.sync_policy.prune = set.sync_policy.prune.filter(|_| state.may_prune());
    // An unresolved reference must never be written as a value.
    if report.errors.iter().any(|error| subjects(std::slice::from_ref(error), &set.desired).is_empty()) {
        return Err(TargetError::barred(std::mem::take(&mut report.errors)));
    }
    let unresolved = subjects(&report.errors, &set.desired);
    report.withheld = unresolved.iter().map(|key| (key.clone(), Withheld::Refused)).collect_map();
    let Some(mut set) = without(set, unresolved.iter().cloned()) else { return Ok(None) };
    let mut plan = target.plan(PlanRequest { whole: true, ..set.clone() }, secrets).await?;
    report.errors.extend(plan.barred.iter().cloned());
    report.withheld = state.withhold(&plan, &set.desired, &subjects(&report.errors, &set.desired), begun);
    report.notes.clone_from(&plan.notes);
    if !report.withheld.is_empty() || !plan.barred.is_empty() {
        if plan.changes.iter().all(|change| report.withheld.contains_key(&change.key)) {
            return Ok(None);
        }
        let names_nothing = |key: &Key| plan.changes.iter().any(|it| it.key == *key && is_of_whole_set(it));
        let declared = |key: &Key| match set.desired.objects.contains_key(key) {
            true => Some(key.clone()),
            false => (!names_nothing(key)).then(|| key.unlocated()),
        };
        let excluded: Vec<Key> = report.withheld.keys().filter_map(declared).collect();
        set.sync_policy.prune = None;
        let Some(rest) = without(set, excluded.into_iter()) else { return Ok(None) };
        set = rest;
        plan = target.plan(PlanRequest { whole: false, ..set.clone() }, secrets).await?;
    }
    let is_left = |key: &Key| skips_retries || report.withheld.contains_key(key);
    if plan.changes.iter().all(|change| change.action == Action::Retry && is_left(&change.key)) {
        return Ok(None);
    }
    let PlanRequest { desired, merge, selection, sync_policy, .. } = set;
    let expect = is_pinned.then(|| plan.digest.clone());
    let request = ApplyRequest { desired, merge, selection, sync_policy, expect, reason, ..ApplyRequest::default() };
    report.is_repeated = state.is_repeated(&plan.changes);
    report.plan = Some(plan);
    Ok(target.commit(&request).await?.revision)
}

/// The request without these objects; `None` when no other is left.
fn without(mut set: PlanRequest, keys: impl Iterator<Item = Key>) -> Option<PlanRequest> {
    let excluded: BTreeSet<String> = set.selection.excludes.drain(..).chain(keys.map(|key| key.to_string())).collect();
    let has_rest = set.desired.objects.keys().any(|key| !excluded.contains(&key.to_string()));
    set.selection.excludes = excluded.into_iter().collect();
    has_rest.then_some(set)
}

/// The objects whose declarations these findings point into.
pub fn subjects(findings: &[Finding], desired: &Desired) -> BTreeSet<Key> {
    let places: Vec<&Place> = findings.iter().filter_map(|finding| finding.place.as_ref()).collect();
    let is_inside = |place: &Place, at: &Place| {
        let below = place.pointer.strip_prefix(&at.pointer);
        let is_below = below.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
        is_below && !at.file.is_empty() && (&place.file, place.start) == (&at.file, at.start)
    };
    let named = desired.objects.iter().filter(|(_, it)| places.iter().any(|place| is_inside(place, &it.at)));
    named.map(|(key, _)| key.clone()).collect()
}
