//! An apply that the leader may still roll back. A missed confirmation and a failed trial are two triggers of the same rollback.

use std::collections::BTreeSet;

use crate::rollback::history::{Occasion, record, spec_of};
use crate::rollback::prior_state::PriorState;
use crate::rollback::remainder::{self, Rollback};
use crate::rollback::revert::revert;

use super::next_step::{TrialClock, TrialStep};
use super::trial;
use crate::context::Context;
use crate::requests::Stamp;
use crate::rollback::undo::{RecordedApply, Undo, UndoTerms};
use crate::rules::effective;
use crate::rules::preconditions::receiving_members;
use crate::{expect_no_pending, kept, projects};
use seedbed_kinds::Rng;
use seedbed_kinds::records::confirmation::{PendingConfirmation, RemainingChange};
use seedbed_kinds::records::trial::{Trial, TrialVerdict};
use seedbed_model::{Change, ClusterState, Expect, Finding, Key, Object, PartialState, ReadSet, Timestamp, Write};

/// One or more applies without a verdict.
pub struct OpenApply {
    /// The stored record.
    pub record: Object,
    trigger: RollbackTrigger,
}

/// What leads to the rollback.
enum RollbackTrigger {
    Unconfirmed(PendingConfirmation),
    Unhealthy(Trial),
}

/// What is to be done with an open apply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ApplyVerdict {
    /// Nothing yet.
    Open,
    /// These preconditions and changes make it final.
    Passed(Vec<Expect>, Vec<Change>),
    /// Nothing yet, although its own objects are healthy.
    Watched,
    /// It is rolled back, for this cause.
    Failed(String),
}

/// What a rollback is decided on.
pub struct RollbackInput<'a> {
    /// That of [`ApplyVerdict::Failed`].
    pub cause: &'a str,
    /// The state that the undo reads.
    pub state: &'a ClusterState,
    /// The records of all applies.
    pub history: &'a [Object],
    /// The stamp of the entry.
    pub stamp: Stamp,
}

/// The entry that rolls back an open apply.
pub struct RollbackEntry {
    /// It has passed the check of losses.
    pub write: Write,
    /// Whether more could be rolled back once the members have finished a rename or a move.
    pub is_early: bool,
    /// What it does not restore, for the log: the client of a trial may have left.
    pub left: Vec<String>,
}

impl OpenApply {
    /// The kinds of the records.
    pub const KINDS: [&'static str; 2] = [PendingConfirmation::KIND, Trial::KIND];

    /// Reads a record of these kinds; `None` unless it is open.
    pub fn of(record: Object) -> Option<Self> {
        let trigger = if record.key == PendingConfirmation::key() {
            RollbackTrigger::Unconfirmed(record.spec.read().ok()?)
        } else {
            RollbackTrigger::Unhealthy(
                record
                    .spec
                    .read()
                    .ok()
                    .filter(|it: &Trial| it.verdict.is_none() && record.key == Trial::key(&it.source))?,
            )
        };
        Some(Self { record, trigger })
    }

    /// The names of the applies in the history, the oldest first.
    pub fn applies(&self) -> &[String] {
        match &self.trigger {
            RollbackTrigger::Unconfirmed(pending) => std::slice::from_ref(&pending.apply),
            RollbackTrigger::Unhealthy(trial) => &trial.applies,
        }
    }

    /// When its time has begun, and its deadline.
    pub fn time(&self) -> (Timestamp, Timestamp) {
        match &self.trigger {
            RollbackTrigger::Unconfirmed(pending) => (pending.at, pending.until),
            RollbackTrigger::Unhealthy(trial) => (self.record.updated_at, trial.until),
        }
    }

    /// Whether it waits for a person. No other apply and no other rollback is committed meanwhile.
    pub fn needs_confirmation(&self) -> bool {
        matches!(self.trigger, RollbackTrigger::Unconfirmed(_))
    }

    /// The read set of [`Self::judge`]. Later applies answer for the `superseded` objects.
    pub fn read_set(&self, superseded: &BTreeSet<Key>, known: &PartialState) -> ReadSet {
        match &self.trigger {
            RollbackTrigger::Unconfirmed(_) => ReadSet::default(),
            RollbackTrigger::Unhealthy(trial) => trial::read_set(trial, superseded, known),
        }
    }

    /// The verdict. `lacks_inherited` says whether the member of an object has yet to take up a changed profile.
    pub fn judge(
        &self,
        clock: TrialClock,
        (superseded, state): (&BTreeSet<Key>, &ClusterState),
        lacks_inherited: &dyn Fn(&Object) -> bool,
    ) -> ApplyVerdict {
        match &self.trigger {
            RollbackTrigger::Unconfirmed(it) if clock.is_late || !it.given_up_by.is_empty() => {
                ApplyVerdict::Failed(it.why())
            }
            RollbackTrigger::Unconfirmed(_) => ApplyVerdict::Open,
            RollbackTrigger::Unhealthy(trial) => {
                let progress = trial::progress(trial, (superseded, state), lacks_inherited);
                match progress.next_step(trial.watch_time, clock) {
                    TrialStep::Wait => ApplyVerdict::Open,
                    TrialStep::Watch => ApplyVerdict::Watched,
                    TrialStep::Pass => {
                        let trial = &Trial { untried: trial::untried(trial, (superseded, state)), ..trial.clone() };
                        ApplyVerdict::Passed(vec![Expect::unchanged(&self.record)], ended(trial, TrialVerdict::Passed))
                    }
                    TrialStep::Undo(cause) => ApplyVerdict::Failed(cause),
                }
            }
        }
    }

    /// The undo of those of its applies that the history still has.
    pub fn undo(&self, recorded: Vec<RecordedApply>, superseded: BTreeSet<Key>) -> (Undo, UndoTerms) {
        let keys = match &self.trigger {
            RollbackTrigger::Unconfirmed(pending) => &pending.named,
            RollbackTrigger::Unhealthy(trial) => &trial.keys,
        };
        let known: BTreeSet<&Key> = recorded.iter().flat_map(|it| &it.before.objects).map(|was| &was.key).collect();
        let unknown = keys.iter().filter(|key| !known.contains(key)).cloned().collect();
        (
            Undo::of(recorded),
            UndoTerms { recreates_empty: self.needs_confirmation(), first_apply: None, superseded, unknown },
        )
    }

    /// Rolls back as much as is possible, and ends the apply.
    ///
    /// # Errors
    /// When not even an empty plan can be made.
    pub fn roll_back(
        &self,
        (undo, terms): (Undo, UndoTerms),
        input: &RollbackInput<'_>,
        context: &Context<'_>,
        rng: &mut dyn Rng,
    ) -> Result<RollbackEntry, String> {
        let text = |findings: Vec<Finding>| Vec::from_iter(findings.into_iter().map(|it| it.message)).join("; ");
        let (mut rollback, is_early) = undo.as_far_as_possible(&terms, input.state, context, rng).map_err(text)?;
        if let RollbackTrigger::Unhealthy(trial) = &self.trigger {
            rollback.left.extend(trial::taken_over(trial, &terms.superseded));
        }
        let write = self.entry(&rollback, input).or_else(|why| {
            // The apply ends all the same: its verdict names the refusal, and its retired data stays.
            let refused =
                rollback.plan.changes.iter().map(|it| RemainingChange { key: it.stored_key(), why: why.clone() });
            let plan = revert(&PriorState::default(), input.state, context, rng).map_err(text)?;
            rollback = Rollback { plan, left: refused.chain(rollback.left.drain(..)).collect() };
            self.entry(&rollback, input)
        })?;
        let left = rollback.left.iter().map(|it| remainder::warning(it).message).collect();
        // An unconfirmed apply may have locked its user out, so its rollback waits for nothing.
        Ok(RollbackEntry { write, left, is_early: is_early && !self.needs_confirmation() })
    }

    /// The entry of a rollback, unless the check of losses refuses it.
    fn entry(&self, rollback: &Rollback, input: &RollbackInput<'_>) -> Result<Write, String> {
        let (&RollbackInput { cause, state, history, .. }, stamp) = (input, input.stamp.clone());
        let mut write = match &self.trigger {
            RollbackTrigger::Unconfirmed(pending) => rollback.write((&self.record, pending), stamp, state, history),
            RollbackTrigger::Unhealthy(trial) => {
                let occasion = Occasion { why: "rolled back, because it was not healthy", reason: &trial.reason };
                let mut write = rollback.entry((&self.record, &trial.applies), (stamp, occasion), state, history);
                expect_no_pending(&mut write);
                write.changes.extend(ended(
                    trial,
                    TrialVerdict::RolledBack { cause: cause.to_owned(), left: rollback.left.clone() },
                ));
                write
            }
        };
        kept::admit(&mut write, &rollback.plan.losses(state), state)?;
        let changes = Vec::from_iter(&write.changes);
        write.expect.extend(
            effective::preconditions(&changes, state).into_iter().chain(projects::preconditions(&changes, state)),
        );
        write.expect.extend(receiving_members(&write.changes, &|key| Ok::<_, String>(state.get(key).cloned()))?);
        Ok(write)
    }
}

/// The changes that store the verdict of a trial.
fn ended(trial: &Trial, verdict: TrialVerdict) -> Vec<Change> {
    let written = trial.applies.iter().map(|apply| Change::Forget { key: Trial::written_key(apply) });
    written.chain([record(Trial::key(&trial.source), spec_of(&trial.ended(verdict)))]).collect()
}
