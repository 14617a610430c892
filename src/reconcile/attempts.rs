//! What a member remembers of its last attempt at each object. If this is lost, some attempts only come too early.

use std::collections::{BTreeMap, BTreeSet};

use super::status_update::StatusUpdate;
use super::task::{Task, TaskVersion};
use super::work_queue::{Gates, Trigger};
use seedbed_model::{CollectMap as _, Key, MemberName, Object, PlacementReport, Timestamp};

/// A report that was sent, but does not show in the state, is sent again after this time.
const RESEND_MS: u64 = 5_000;

/// The delay of an attempt that is due but cannot be made now.
const POSTPONED_MS: i64 = 1_000;

/// The last attempt at each placement of one member.
#[derive(Debug, Default)]
pub(super) struct Attempts(BTreeMap<Key, Attempt>);

#[derive(Debug)]
struct Attempt {
    version: TaskVersion,
    gates: Gates,
    status: StatusUpdate,
    next: Next,
    sent: Option<Timestamp>,
}

/// When to try again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// At the next resync.
    AtResync,
    /// At this time after a failure, with the number of failures in a row.
    At { due: Timestamp, failures: u32 },
}

impl Attempts {
    /// The objects whose last attempt failed, with the moment of the next one.
    pub fn failing(&self) -> impl Iterator<Item = (&Key, Timestamp)> {
        self.0.iter().filter_map(|(key, attempt)| Some((key, attempt.due()?)))
    }

    pub fn is_due(&self, key: &Key, version: &TaskVersion, trigger: Trigger, now: Timestamp) -> bool {
        match self.of(key, version).map(|attempt| attempt.next) {
            None => true,
            Some(Next::At { due, .. }) => due <= now,
            Some(Next::AtResync) => trigger == Trigger::Resync,
        }
    }

    /// The failed attempts in a row at this version; 0 after a success or a change.
    pub fn failures(&self, task: &Task) -> u32 {
        match self.of(&task.object.key, &task.version).map(|attempt| attempt.next) {
            Some(Next::At { failures, .. }) => failures,
            Some(Next::AtResync) | None => 0,
        }
    }

    pub fn record(&mut self, task: Task, status: StatusUpdate, next: Next) {
        let Task { object, version, gates, .. } = task;
        let before = self.of(&object.key, &version);
        let status = match before {
            Some(before) => status.after(&before.status),
            None => status,
        };
        // If the status is the same as before, its report has been sent already.
        let sent = before.filter(|attempt| attempt.status == status).and_then(|attempt| attempt.sent);
        self.0.insert(object.key, Attempt { version, gates, status, next, sent });
    }

    /// Makes failed attempts due at once that need this object, or a resource that it has freed.
    pub fn make_due(&mut self, key: &Key, freed: &BTreeSet<String>, now: Timestamp) {
        for attempt in self.0.values_mut() {
            if let Next::At { due, .. } = &mut attempt.next
                && (attempt.gates.needs.contains(key) || !attempt.gates.occupies.is_disjoint(freed))
            {
                *due = now.min(*due);
            }
        }
    }

    /// Makes the next attempt at an object due at once, unless it has failed.
    pub fn repeat(&mut self, key: &Key, now: Timestamp) {
        if let Some(attempt) = self.0.get_mut(key).filter(|attempt| attempt.next == Next::AtResync) {
            attempt.next = Next::At { due: now, failures: 0 };
        }
    }

    /// Delays attempts that are due but cannot be made now, for example because another member's wave comes first.
    pub fn postpone(&mut self, cannot: impl Fn(&Key) -> bool, now: Timestamp) {
        for (key, attempt) in &mut self.0 {
            if let Next::At { due, .. } = &mut attempt.next
                && *due <= now
                && cannot(key)
            {
                *due = Timestamp(now.0 + POSTPONED_MS);
            }
        }
    }

    /// The report on `object` if its status is not stored yet. It counts as sent from now on.
    pub fn unreported(&mut self, me: &MemberName, object: &Object, now: Timestamp) -> Option<PlacementReport> {
        let placement = object.placements.get(me)?;
        let attempt = self.0.get_mut(&object.key).filter(|attempt| attempt.version.is_of(object))?;
        if attempt.status.is_stored(object, placement) {
            attempt.sent = None;
            return None;
        }
        if attempt.sent.is_some_and(|sent| now.since_ms(sent) < RESEND_MS) {
            return None;
        }
        attempt.sent = Some(now);
        Some(attempt.status.report(me, object, placement, now))
    }

    /// Forgets attempts at objects that are gone, have changed, or were placed elsewhere. For successful attempts, only
    /// a resync shows which objects are gone.
    pub fn keep(&mut self, me: &MemberName, objects: &[Object], trigger: Trigger) {
        let here = objects.iter().filter(|object| object.placements.contains_key(me));
        let present: BTreeMap<&Key, &Object> = here.map(|object| (&object.key, object)).collect_map();
        self.0.retain(|key, attempt| match present.get(key) {
            Some(object) => attempt.version.is_of(object),
            None => trigger == Trigger::Change && attempt.next == Next::AtResync,
        });
    }

    fn of(&self, key: &Key, version: &TaskVersion) -> Option<&Attempt> {
        self.0.get(key).filter(|attempt| attempt.version == *version)
    }
}

impl Attempt {
    fn due(&self) -> Option<Timestamp> {
        match self.next {
            Next::AtResync => None,
            Next::At { due, .. } => Some(due),
        }
    }
}
