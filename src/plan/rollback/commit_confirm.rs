//! Commit-confirm: an apply that is rolled back automatically unless it is confirmed in time.

use std::collections::{BTreeMap, BTreeSet};

use super::history::{Occasion, record, spec_of};
use super::prior_state::PriorState;
use super::revert::{revert, revert_with_subjects};
use super::three_way::merged;
use super::{groups, remainder};
use crate::change::Action;
use crate::context::Context;
use crate::diff::subject::PlanFindings;
use crate::lxd::Stamp;
use crate::report::Plan;
use seedbed_kinds::Rng;
use seedbed_kinds::records::confirmation::{
    AppliedObject, AppliedObjects, CLUSTER, Content, IncompleteRollback, PendingConfirmation, RemainingChange,
};
use seedbed_kinds::records::history::{ApplyRecord, NAMED_MAX, PriorObjects};
use seedbed_model::{
    Change, ClusterState, CollectMap as _, Expect, Finding, Key, Object, Phase, Put, Timestamp, Write,
};

/// The terms of a confirmation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Confirm {
    /// The deadline.
    pub until: Timestamp,
    /// The origin of the apply.
    pub from: String,
}

/// Refuses another apply while one waits for its confirmation.
pub fn expect_no_pending(write: &mut Write) {
    write.expect.push(Expect::absent(PendingConfirmation::key()));
}

impl Plan {
    /// Adds the records that a rollback needs to the entry of the plan. `state` and `records` must be the ones given to
    /// [`Plan::write_remembered`], which made the entry.
    pub fn add_confirmation(&self, write: &mut Write, confirm: &Confirm, state: &ClusterState, records: &[Object]) {
        let puts = self.planned_write.changes.iter().rev().filter_map(|change| match change {
            Change::Put(put) => Some((&put.key, put)),
            _ => None,
        });
        let puts: BTreeMap<&Key, &Put> = puts.collect_map();
        let objects = self.changes.iter().map(|it| Self::wrote(&it.key, puts.get(&it.key).copied(), state));
        let written = AppliedObjects { objects: objects.collect() };
        let mut counts = BTreeMap::new();
        self.changes.iter().for_each(|change| *counts.entry(change.action.word()).or_default() += 1);
        let summary = ApplyRecord { counts, ..ApplyRecord::default() }.summary();
        let pending = PendingConfirmation {
            at: write.at,
            by: write.by.clone(),
            from: confirm.from.clone(),
            until: confirm.until,
            back_to: records.iter().map(|record| record.uid).max(),
            apply: ApplyRecord::name(write.at, &write.request),
            summary,
            named: self.changes.iter().take(NAMED_MAX).map(|change| change.key.clone()).collect(),
            given_up_by: String::new(),
        };
        write.changes.push(record(PendingConfirmation::key(), spec_of(&pending)));
        write.changes.push(record(AppliedObjects::key(), spec_of(&written)));
    }

    fn wrote(key: &Key, put: Option<&Put>, state: &ClusterState) -> AppliedObject {
        let content = put.map(|Put { spec, management, placements, .. }| {
            let before = state.get(key);
            let kept = || before.map(|object| object.management.clone()).unwrap_or_default();
            Content {
                spec: spec.clone(),
                management: management.clone().unwrap_or_else(kept),
                placements: if before.is_some() { placements.clone() } else { BTreeMap::new() },
            }
        });
        AppliedObject { key: key.clone(), content }
    }
}

/// The rollback of an unconfirmed apply.
#[derive(Clone, Debug)]
pub struct Rollback {
    /// The changes of the rollback.
    pub plan: Plan,
    /// The changes of the apply that remain.
    pub left: Vec<RemainingChange>,
}

/// Computes the rollback of an apply, as far as possible: keys that were changed after the apply keep their values, and
/// objects that cannot be deleted stay.
///
/// # Errors
/// When even an empty plan is invalid, which indicates a problem of the state and not of the apply.
pub fn roll_back(
    before: PriorObjects,
    written: &AppliedObjects,
    state: &ClusterState,
    context: &Context<'_>,
    rng: &mut dyn Rng,
) -> Result<Rollback, Vec<Finding>> {
    let mut past = PriorState::before([before]);
    let mut left = exclude_later_changes(&mut past, written, state);
    loop {
        let plan = revert(&PriorState::default(), state, context, rng)?;
        let mut builder = RollbackBuilder { past: &past, state, context, rng, keys: BTreeSet::new(), plan };
        let barred = builder.add_all(groups::of(&past, state));
        let (plan, keys) = (builder.plan, builder.keys);
        let remaining = |key: Key, findings: &PlanFindings| RemainingChange { why: findings.error_text(&key), key };
        let known = left.len();
        for (group, findings) in &barred {
            left.extend(groups::keep_names(&mut past, group, state).into_iter().map(|key| remaining(key, findings)));
        }
        if left.len() == known {
            for (group, findings) in barred {
                left.extend(group.into_iter().map(|key| remaining(key, &findings)));
            }
            left.extend(remainder::of(&plan, &past.only(&keys), state));
            return Ok(Rollback { plan, left });
        }
    }
}

/// Excludes later changes from the rollback, and returns the changes of the apply that remain because of them.
fn exclude_later_changes(
    past: &mut PriorState,
    written: &AppliedObjects,
    state: &ClusterState,
) -> Vec<RemainingChange> {
    let mut left = Vec::new();
    for wrote in &written.objects {
        let now = state.get(&wrote.key);
        let Some(why) = wrote.touched(now) else { continue };
        let was = past.object(&wrote.key).flatten();
        // The object did not exist before the apply and does not exist now.
        if was.is_none() && now.is_none_or(|now| now.phase == Phase::Deleting) {
            continue;
        }
        let merged = match (was, &wrote.content, now) {
            (Some(was), Some(content), Some(now)) if now.phase != Phase::Deleting => Some(merged(was, content, now)),
            _ => None,
        };
        let why = match merged {
            Some((object, both)) => {
                past.set(object);
                (!both.is_empty()).then(|| format!("{why}: {} stays", both.join(", ")))
            }
            None => {
                past.drop(&wrote.key);
                Some(why.to_owned())
            }
        };
        left.extend(why.map(|why| RemainingChange { key: wrote.key.clone(), why }));
    }
    left
}

/// A rollback that grows step by step.
struct RollbackBuilder<'a> {
    past: &'a PriorState,
    state: &'a ClusterState,
    context: &'a Context<'a>,
    rng: &'a mut dyn Rng,
    keys: BTreeSet<Key>,
    plan: Plan,
}

impl RollbackBuilder<'_> {
    /// Adds as many steps as possible, and returns the others with their errors.
    fn add_all(&mut self, mut steps: Vec<Vec<Key>>) -> Vec<(Vec<Key>, PlanFindings)> {
        loop {
            let (found, mut barred) = (self.keys.len(), Vec::new());
            self.add(&steps, &mut barred);
            // An object that could not be deleted because of its user can be deleted together with the user.
            if barred.is_empty() || self.keys.len() == found {
                return barred;
            }
            steps = barred.into_iter().map(|(group, _)| group).collect();
        }
    }

    /// Adds all steps if they can be planned together, and two parts one after the other if they cannot: the steps with errors
    /// last, so that the others stay together, or else the halves.
    fn add(&mut self, steps: &[Vec<Key>], barred: &mut Vec<(Vec<Key>, PlanFindings)>) {
        let mut keys = self.keys.clone();
        keys.extend(steps.iter().flatten().cloned());
        match (revert_with_subjects(&self.past.only(&keys), self.state, self.context, self.rng), steps) {
            (Ok(plan), _) => (self.keys, self.plan) = (keys, plan),
            (Err(_), []) => {}
            (Err(findings), [only]) => barred.push((only.clone(), findings)),
            (Err(findings), steps) => {
                let subjects = findings.error_subjects();
                let (failed, others): (Vec<_>, Vec<_>) =
                    steps.iter().cloned().partition(|group| group.iter().any(|key| subjects.contains(key)));
                let (first, second) = match failed.is_empty() || others.is_empty() {
                    true => steps.split_at(steps.len() / 2),
                    false => (&others[..], &failed[..]),
                };
                self.add(first, barred);
                self.add(second, barred);
            }
        }
    }
}

impl Rollback {
    /// The log entry that rolls back the apply in `pending`. `records` are those of earlier applies.
    pub fn write(
        &self,
        pending: (&Object, &PendingConfirmation),
        stamp: Stamp,
        state: &ClusterState,
        records: &[Object],
    ) -> Write {
        let (object, pending) = pending;
        let at = stamp.at;
        let why = pending.why();
        let mut write = if self.plan.is_empty() {
            let Stamp { request, at, by } = stamp;
            Write { request, at, by, origin: None, expect: Vec::new(), changes: Vec::new() }
        } else {
            self.plan.write_remembered(stamp, Occasion { why: &why, reason: "" }, state, records)
        };
        // The audit log has no field for a reason, so it is stored with the user.
        write.by = format!("{CLUSTER}: {why}");
        write.expect.push(Expect::unchanged(object));
        write.changes.extend([PendingConfirmation::key(), AppliedObjects::key()].map(|key| Change::Forget { key }));
        let removed = self.plan.changes.iter().filter(|change| change.action == Action::Delete);
        let going = removed.map(|change| change.key.clone()).filter(|key| is_placed(key, state)).collect();
        let left =
            IncompleteRollback { at, by: pending.by.clone(), applied_at: pending.at, left: self.left.clone(), going };
        if !left.left.is_empty() || !left.going.is_empty() {
            write.changes.push(record(IncompleteRollback::key(), spec_of(&left)));
        }
        write
    }
}

/// Whether members have to remove the object, which may fail.
fn is_placed(key: &Key, state: &ClusterState) -> bool {
    state.get(key).is_some_and(|object| !object.placements.is_empty())
}
