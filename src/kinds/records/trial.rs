//! Trials: applies that the leader rolls back unless their objects become healthy in time.
//!
//! Each source has one record, and users share one. It is written in the entry of the apply, and stays until the next trial.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use seedbed_model::{Code, Condition, Finding, Key, MemberName, Timestamp, read_duration};
use serde::{Deserialize, Serialize};

use super::confirmation::{PendingConfirmation, RemainingChange};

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
    /// The conditions that were failing, or of silent members, before their objects were on trial. `None` once it has ended,
    /// and until the migration of a trial from below level 4.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub known: Option<BTreeSet<KnownCondition>>,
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

/// The condition of an object on a member at the start of a trial.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct KnownCondition {
    /// The object.
    pub key: Key,
    /// The member.
    pub member: MemberName,
    /// Tells it from every later condition. It is from the member's clock, and is compared with no other time.
    pub since: Timestamp,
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

    /// Whether the condition of an object on a member is still that from before the trial.
    pub fn has_known(&self, key: &Key, member: &MemberName, condition: &Condition) -> bool {
        let condition = KnownCondition { key: key.clone(), member: member.clone(), since: condition.since };
        self.known.as_ref().is_some_and(|known| known.contains(&condition))
    }

    /// The same trial with its verdict, and without what only an open one needs.
    #[must_use]
    pub fn ended(&self, verdict: TrialVerdict) -> Self {
        Self { verdict: Some(verdict), keys: Vec::new(), witnesses: BTreeSet::new(), known: None, ..self.clone() }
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
    /// The records that end with the apply.
    pub fn records(&self) -> [Key; 2] {
        [Self::key(), Trial::written_key(&self.apply)]
    }
}
