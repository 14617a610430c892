//! Backoff: when a round, or the repair of one object, is tried again. Pure: the time is an argument.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;

use crate::retry::retry_delay;
use seedbed_kinds::instance::PowerState;
use seedbed_model::Key;
use seedbed_plan::{Action, FieldChange, PlannedChange};

/// The longest wait of one object.
pub(super) const DELAY_MAX: Duration = Duration::from_secs(300);
/// An object that needs no repair for this long has recovered.
const STEADY_TIME: Duration = Duration::from_secs(60);

/// The last attempt to change one object.
pub(super) struct ObjectAttempt {
    change: (Action, Vec<FieldChange>),
    ended: Instant,
    /// The attempts in a row that have failed, or have started an instance that ended again.
    pub count: u32,
    pub has_failed: bool,
    /// Whether the object is known to need another attempt.
    is_open: bool,
    /// Whether something has happened that may have ended the cause of its failure.
    is_due: bool,
}

impl ObjectAttempt {
    /// When the next attempt is allowed.
    pub fn next(&self) -> Instant {
        if self.is_due { self.ended } else { self.ended + retry_delay(self.count, DELAY_MAX) }
    }
}

/// The recent attempts of all objects.
///
/// Only failures and starts of instances are backed off. Other drift is repaired at once, however often it returns.
#[derive(Default)]
pub(super) struct ObjectBackoff(BTreeMap<Key, ObjectAttempt>);

impl ObjectBackoff {
    /// Takes note of the changes that a new plan still needs, and forgets the objects that have recovered.
    pub fn observe(&mut self, changes: &[PlannedChange], now: Instant) {
        let planned: BTreeSet<&Key> = changes.iter().map(|change| &change.key).collect();
        self.0.retain(|key, attempt| {
            let is_planned = planned.contains(key);
            let was_open = std::mem::replace(&mut attempt.is_open, is_planned);
            attempt.has_failed &= is_planned;
            (is_planned && was_open) || now < attempt.ended + STEADY_TIME
        });
        // An instance that has ended does not wait for its held-back change. All are tried, because one holds back the other.
        let has_ended = |change: &PlannedChange| {
            starts(&change.fields) && self.streak(change).is_some_and(|it| !starts(&it.change.1))
        };
        if changes.iter().any(has_ended) {
            self.retry_failures();
        }
    }

    /// Ends the backoff of all objects that have failed.
    pub fn retry_failures(&mut self) {
        self.0.values_mut().for_each(|attempt| attempt.is_due |= attempt.has_failed);
    }

    /// Records an attempt. After a failure, the next plan shows which of its changes were made.
    pub fn record(&mut self, changes: &[PlannedChange], has_failed: bool, now: Instant) {
        for change in changes {
            let count = self.streak(change).map_or(0, |attempt| attempt.count).saturating_add(1);
            let made = (change.action, change.fields.clone());
            let attempt =
                ObjectAttempt { change: made, ended: now, count, has_failed, is_open: has_failed, is_due: false };
            self.0.insert(change.key.clone(), attempt);
        }
    }

    /// The last attempt, if this change continues a series of failures or starts.
    pub fn streak(&self, change: &PlannedChange) -> Option<&ObjectAttempt> {
        let continues = |it: &&ObjectAttempt| it.has_failed || (starts(&it.change.1) && starts(&change.fields));
        self.0.get(&change.key).filter(continues)
    }

    /// Whether the last attempt was the same change.
    pub fn is_repeated(&self, change: &PlannedChange) -> bool {
        self.0.get(&change.key).is_some_and(|it| it.change.0 == change.action && it.change.1 == change.fields)
    }

    pub fn has_failures(&self) -> bool {
        self.0.values().any(|attempt| attempt.has_failed)
    }

    /// The first end of a backoff after this time.
    pub fn next_after(&self, time: Instant) -> Option<Instant> {
        let waits = |it: &&ObjectAttempt| it.is_open && (it.has_failed || starts(&it.change.1));
        self.0.values().filter(waits).map(ObjectAttempt::next).filter(|next| *next > time).min()
    }
}

fn starts(fields: &[FieldChange]) -> bool {
    fields.iter().any(|field| field.path == "state" && field.after.as_deref() == Some(PowerState::Running.word()))
}
