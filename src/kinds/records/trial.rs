//! Trials: applies that the leader rolls back unless their objects become healthy in time.
//!
//! Each source has one record, and users share one. It is written in the entry of the apply, and stays until the next trial.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use seedbed_model::{Code, Finding, Key, MemberName, Timestamp, read_duration};
use serde::{Deserialize, Serialize};

use super::confirmation::{AppliedObjects, PendingConfirmation, RemainingChange};

const TIME: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(24 * 3600);

/// One trial.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Trial {
    /// The source; empty for a user.
    pub source: String,
    /// The reason of the last apply. That of a source names its set.
    pub reason: String,
    /// The names of the applies in the history, oldest first. A source may apply again before the verdict.
    pub applies: Vec<String>,
    /// The objects that they have changed.
    pub keys: Vec<Key>,
    /// The instances that were healthy before, and belong to the source or depend on a changed object. They must stay healthy.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub witnesses: BTreeSet<Key>,
    /// For how long they are watched once the changed objects are healthy.
    #[serde(skip_serializing_if = "Duration::is_zero")]
    pub watch_time: Duration,
    /// The members that were silent before. Nothing waits for them.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub silent: BTreeSet<MemberName>,
    /// The changes of which the verdict says nothing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub untried: Vec<RemainingChange>,
    /// When the first was committed.
    pub begun: Timestamp,
    /// The deadline.
    pub until: Timestamp,
    /// The verdict; `None` while the trial is open.
    pub verdict: Option<TrialVerdict>,
}

/// How a trial has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TrialVerdict {
    /// The applies stay.
    Passed,
    /// They were rolled back.
    RolledBack {
        /// The object that has failed, with the message of its member.
        cause: String,
        /// The changes that remain.
        left: Vec<RemainingChange>,
    },
}

impl Trial {
    /// The kind of these records.
    pub const KIND: &'static str = "trial";

    /// The kind of the records of [`Self::written_key`]. They exist while a trial or a confirmation is open.
    pub const WRITTEN_KIND: &'static str = "trial-written";
    /// What a valid time is, for errors.
    pub const TIME_RULE: &'static str = "a duration from 1s to 24h";

    /// The key of the record of a source, or with an empty name that of users.
    pub fn key(source: &str) -> Key {
        Key::new(Self::KIND, &if source.is_empty() { "apply".to_owned() } else { format!("source-{source}") })
    }

    /// The key of the record with the objects as an open apply has left them.
    pub fn written_key(apply: &str) -> Key {
        Key::new(Self::WRITTEN_KIND, apply)
    }

    /// A warning for each change that is [untried](Self::untried).
    pub fn warnings(&self) -> impl Iterator<Item = Finding> {
        self.untried
            .iter()
            .map(|it| Code::NoRollback.warning(format!("the change of {} was not tried: {}", it.key, it.why)))
    }

    /// Whether a trial may take so long.
    pub fn may_take(time: &Duration) -> bool {
        TIME.contains(time)
    }

    /// Reads the time that a trial may take.
    pub fn read_time(text: &str) -> Option<Duration> {
        read_duration(text).filter(Self::may_take)
    }
}

impl PendingConfirmation {
    /// The records that end with the apply. Only one below level 3 has [`AppliedObjects`].
    #[doc(hidden)]
    pub fn records(&self) -> [Key; 3] {
        [Self::key(), AppliedObjects::key(), Trial::written_key(&self.apply)]
    }
}
