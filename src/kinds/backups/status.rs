//! The status of an object's backups, as a record of its own: every member shows it, and it outlasts the object's member.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::data::DataId;
use seedbed_model::{Key, MemberName, Object, Revision, ShellWords, Timestamp, words};

/// A backup that is this late is overdue.
const OVERDUE_MS: u64 = 3_600_000;

/// The status of an instance or a volume. That of a backup target is about the backups of the database.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupStatus {
    /// The object.
    pub object: Key,
    /// Distinguishes it from a later object of the name.
    pub uid: Revision,
    /// Its data; `None` for the database, and in the statuses of earlier releases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data: Option<DataId>,
    /// The name of the target.
    pub target: String,
    /// The member that has the files; `None` for the database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member: Option<MemberName>,
    /// The instance whose backups include this volume, which has no target of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub within: Option<Key>,
    /// The last complete backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last: Option<GoodBackup>,
    /// When the next backup is due.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub due: Option<Timestamp>,
    /// When a backup was last cancelled. The next one is the next in the schedule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cancelled_at: Option<Timestamp>,
    /// When a backup was last verified.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verified_at: Option<Timestamp>,
    /// The activities whose last attempt has failed.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub failures: BTreeMap<BackupActivity, BackupFailure>,
    /// The address of the repository. A target has it once the repository exists, which is then never created again.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub repository: String,
    /// Of a target: the retention rules were applied to all backups that had finished by then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retained_at: Option<Timestamp>,
    /// Of a target: when it was last pruned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pruned_at: Option<Timestamp>,
    /// Of a target: why not all of its backups could be listed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub listing_error: Option<String>,
}

/// A complete backup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GoodBackup {
    /// Its id in the repository.
    pub id: String,
    /// When its files were captured.
    pub taken_at: Timestamp,
    /// When its upload had finished.
    pub finished_at: Timestamp,
    /// Whether it was made before a rename, a move or a failover.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_inherited: bool,
    /// Whether the repository lacked it when that was last listed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_missing: bool,
    /// What it may not restore as it was.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// The kinds of work for backups.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BackupActivity {
    /// Making a backup.
    Backup,
    /// Restoring one into a scratch volume.
    Verification,
    /// Deleting old backups.
    Retention,
}

/// Failures in a row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupFailure {
    /// When the first attempt failed.
    pub since: Timestamp,
    /// When the last one did.
    pub at: Timestamp,
    /// Its error.
    pub error: String,
}

impl BackupActivity {
    /// All of them.
    pub const ALL: [Self; 3] = [Self::Backup, Self::Verification, Self::Retention];

    /// The name in messages and metrics.
    pub fn word(self) -> &'static str {
        match self {
            Self::Backup => "backup",
            Self::Verification => "verification",
            Self::Retention => "retention",
        }
    }
}

impl BackupStatus {
    /// The kind of these records.
    pub const KIND: &'static str = "backup-status";

    /// The key of an object's status.
    pub fn key(object: &Key) -> Key {
        Key::new(Self::KIND, &super::record_name(object))
    }

    /// The status in a record; `None` for any other object.
    pub fn of(record: &Object) -> Option<Self> {
        (record.key.kind.as_str() == Self::KIND).then(|| record.spec.read().ok()).flatten()
    }

    /// The status of an object before its first backup to this target.
    pub fn new(object: &Object, target: &str) -> Self {
        Self {
            object: object.key.clone(),
            uid: object.uid,
            data: DataId::of(object),
            target: target.to_owned(),
            member: object.assigned().next().map(|(member, _)| member.clone()),
            within: None,
            last: None,
            due: None,
            cancelled_at: None,
            verified_at: None,
            failures: BTreeMap::new(),
            repository: String::new(),
            retained_at: None,
            pruned_at: None,
            listing_error: None,
        }
    }

    /// The last backup, if the repository has it. The schedule, the status and the metrics all go by this.
    pub fn good(&self) -> Option<&GoodBackup> {
        self.last.as_ref().filter(|last| !last.is_missing)
    }

    /// Whether it is about the data of this object.
    pub fn is_about(&self, object: &Object) -> bool {
        (&self.object, self.uid) == (&object.key, object.uid) || self.data.is_some() && self.data == DataId::of(object)
    }

    /// The same status for the object that has its data now.
    #[must_use]
    pub fn passed_to(self, holder: &Object) -> Self {
        let new = Self::new(holder, &self.target);
        if (&self.object, self.uid) == (&holder.key, holder.uid) {
            return Self { member: new.member, data: new.data, ..self };
        }
        let last = self.last.map(|last| GoodBackup { is_inherited: true, ..last });
        Self { last, within: self.within, verified_at: self.verified_at, repository: self.repository, ..new }
    }

    /// Records the result of an attempt.
    pub fn record(&mut self, activity: BackupActivity, error: Option<&str>, at: Timestamp) {
        let since = self.failures.remove(&activity).map_or(at, |earlier| earlier.since);
        self.failures.extend(error.map(|error| (activity, BackupFailure { since, at, error: error.to_owned() })));
    }

    /// Whether the last attempt at an activity has failed, or the repository contradicts its result.
    pub fn is_failing(&self, activity: BackupActivity) -> bool {
        self.failures.contains_key(&activity)
            || match activity {
                BackupActivity::Backup => self.last.is_some() && self.good().is_none(),
                BackupActivity::Verification => self.listing_error.is_some(),
                BackupActivity::Retention => false,
            }
    }

    /// Whether a backup should have finished long ago.
    pub fn is_overdue(&self, now: Timestamp) -> bool {
        self.due.is_some_and(|due| now.since_ms(due) >= OVERDUE_MS)
    }

    /// Whether it is about files that were lost with a member, and that an object of this key and uid would replace.
    pub fn is_of_lost_files(&self, (key, uid): (&Key, Revision), members: &[MemberName]) -> bool {
        let is_placed_anew = (&self.object, self.uid) == (key, uid);
        let has_left = self.member.as_ref().is_some_and(|member| !members.contains(member));
        self.last.is_some() && (is_placed_anew || has_left && self.object.unlocated() == key.unlocated())
    }

    /// Whether it is about the database.
    pub fn is_of_database(&self) -> bool {
        self.object.kind.as_str() == super::TARGET_KIND
    }

    /// The arguments with which the commands of `seedbed backup` name the object.
    pub fn argument_words(&self) -> ShellWords {
        if self.is_of_database() {
            words!("--database --from {}", self.target)
        } else {
            super::argument_words(&self.object)
        }
    }
}
