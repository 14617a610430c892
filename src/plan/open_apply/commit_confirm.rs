//! Commit-confirm: an apply that is rolled back automatically unless it is confirmed in time.

use std::collections::{BTreeMap, BTreeSet};

use crate::change::{Action, unchanged};
use crate::kept::losses::ALWAYS;
use crate::report::Plan;
use crate::requests::Stamp;
use crate::rollback::history::{Occasion, record, spec_of};
use crate::rollback::remainder::Rollback;
use seedbed_kinds::data::{KeptRecord, Retirement};
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::records::confirmation::{CLUSTER, IncompleteRollback, PendingConfirmation};
use seedbed_kinds::records::history::{ApplyRecord, NAMED_MAX};
use seedbed_kinds::records::trial::Trial;
use seedbed_model::{Change, ClusterState, Expect, Key, Object, Phase, PriorAction, Timestamp, Write};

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
    /// Stores the objects as the entry of the plan leaves them, for any trigger of a rollback.
    pub fn add_written(&self, write: &mut Write) {
        let objects =
            self.changes.iter().map(|change| (change.key.clone(), PriorAction::Written.to_string())).collect();
        write
            .changes
            .push(Change::Remember { key: Trial::written_key(&ApplyRecord::name(write.at, &write.request)), objects });
    }

    /// Stores the deadline of a confirmation, and what its rollback needs. `records` are those of earlier applies.
    pub fn add_confirmation(&self, write: &mut Write, confirm: &Confirm, records: &[Object]) {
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
        self.add_written(write);
    }
}

impl Rollback {
    /// The entry with the changes of the rollback, on the condition that the `record` of its `applies` is unchanged.
    pub(super) fn entry(
        &self,
        (record, applies): (&Object, &[String]),
        (stamp, occasion): (Stamp, Occasion<'_>),
        state: &ClusterState,
        history: &[Object],
    ) -> Write {
        let mut write = match self.plan.is_empty() {
            true => self.plan.envelope(stamp, Vec::new()),
            false => self.plan.write_remembered(stamp, occasion, state, history),
        };
        write.expect.push(Expect::unchanged(record));
        self.keep_unrestored(&mut write, applies, state);
        write
    }

    /// Adds to the entry of the rollback that the data of these `applies` which does not return is kept until a person deletes it.
    fn keep_unrestored(&self, write: &mut Write, applies: &[String], state: &ClusterState) {
        let is_of_them = |it: &Retirement| it.held_by.iter().any(|apply| applies.contains(apply));
        for record in KeptRecord::available(state).filter(|it| it.kept.retirement.as_ref().is_some_and(is_of_them)) {
            if self.plan.changes.iter().all(|change| change.all_kept_data().all(|id| id != record.id())) {
                let (expect, change) = record.change_to(&record.kept.pinned());
                write.expect.push(expect);
                write.changes.push(change);
            }
        }
        // An instance that is not rolled back is still rebuilt in its turn.
        let left: BTreeSet<&Key> = self.left.iter().map(|it| &it.key).collect();
        for instance in left.into_iter().filter_map(|key| state.get(key)).filter(|it| it.phase != Phase::Deleting) {
            let Some(turn) = InstanceTurn::of(&instance.spec).filter(|turn| turn.rebuild.is_some()) else { continue };
            if self.plan.changes.iter().all(|change| change.stored_key() != instance.key) {
                let mut put = unchanged(instance);
                InstanceTurn { kept_for: Some(ALWAYS.to_owned()), ..turn }.write(&mut put.spec);
                write.expect.push(Expect::unchanged(instance));
                write.changes.push(Change::Put(put));
            }
        }
    }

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
        let applies = std::slice::from_ref(&pending.apply);
        let mut write = self.entry((object, applies), (stamp, Occasion { why: &why, reason: "" }), state, records);
        // The audit log has no field for a reason, so it is stored with the user.
        write.by = format!("{CLUSTER}: {why}");
        write.changes.extend(pending.records().map(|key| Change::Forget { key }));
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
