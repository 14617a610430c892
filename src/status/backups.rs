//! The state of backups, as `status`, `doctor` and the web page show it.

use serde_json::{Value, json};

use super::time::{DisplayTime, rfc3339};
use seedbed_kinds::backups::{BackupActivity, BackupStatus};
use seedbed_model::{Key, Object, Phase, Timestamp, plural, suggest};

/// The backups of all objects that have a target.
#[derive(Clone, Debug, Default)]
pub struct BackupOverview {
    /// One for each object.
    pub rows: Vec<BackupRow>,
}

/// The backups of one object, or of the database in one target.
#[derive(Clone, Debug)]
pub struct BackupRow {
    /// What is stored.
    pub status: BackupStatus,
    /// Whether the member that had the files has left the cluster.
    is_lost: bool,
}

impl BackupOverview {
    /// The overview in these objects, which include the members.
    pub fn of(objects: &[Object]) -> Self {
        let is_member = |key: Key| objects.iter().any(|object| object.key == key && object.phase == Phase::Created);
        let mut members = std::collections::BTreeMap::new();
        let row = |status: BackupStatus| {
            let mut is_there =
                |member: &_| *members.entry(Key::member(member)).or_insert_with(|| is_member(Key::member(member)));
            BackupRow { is_lost: status.member.as_ref().is_some_and(|member| !is_there(member)), status }
        };
        Self { rows: objects.iter().filter_map(BackupStatus::of).map(row).collect() }
    }

    /// Each problem, with what to do about it.
    pub fn problems(&self, display_time: &DisplayTime) -> Vec<(String, String)> {
        self.rows.iter().flat_map(|row| row.problems(display_time)).collect()
    }

    /// The same as lines, in which the advice is indented.
    pub fn problem_lines(&self, display_time: &DisplayTime) -> Vec<String> {
        self.problems(display_time).into_iter().flat_map(|(problem, advice)| [problem, format!("  {advice}")]).collect()
    }

    /// One line with the age of the oldest of the last good backups; `None` without any target.
    pub fn summary(&self, display_time: &DisplayTime) -> Option<String> {
        let oldest = self.rows.iter().filter(|row| !row.is_off()).min_by_key(|row| row.taken_at())?;
        let (count, name, age) = (
            plural(self.rows.iter().filter(|row| !row.is_off()).count(), "object"),
            oldest.name(),
            oldest.age(display_time),
        );
        Some(match oldest.taken_at() {
            Some(_) => format!("backups of {count}; the oldest is that of {name}: {age}"),
            None => format!("backups of {count}; {name} has none yet"),
        })
    }

    /// The rows for programs.
    pub fn json(&self, display_time: &DisplayTime) -> Value {
        self.rows.iter().map(|row| row.json(display_time)).collect()
    }
}

impl BackupRow {
    /// What is backed up, for people.
    pub fn name(&self) -> String {
        if self.status.is_of_database() { "the database".to_owned() } else { self.status.object.to_string() }
    }

    fn taken_at(&self) -> Option<Timestamp> {
        self.status.good().map(|last| last.taken_at)
    }

    /// Whether it has no backup, and none is scheduled.
    fn is_off(&self) -> bool {
        self.status.last.is_none() && self.status.due.is_none()
    }

    /// The age of the last good backup: `3 h old`.
    pub fn age(&self, display_time: &DisplayTime) -> String {
        self.taken_at().map_or_else(|| "none".to_owned(), |at| format!("{} old", display_time.age(at)))
    }

    /// Lost, Failing, Overdue, Off, Waiting or Ready.
    pub fn state(&self, display_time: &DisplayTime) -> &'static str {
        match &self.status {
            _ if self.is_lost => "Lost",
            status if BackupActivity::ALL.into_iter().any(|it| status.is_failing(it)) => "Failing",
            status if status.is_overdue(display_time.moment()) => "Overdue",
            _ if self.is_off() => "Off",
            status if status.last.is_none() => "Waiting",
            _ => "Ready",
        }
    }

    fn problems(&self, display_time: &DisplayTime) -> Vec<(String, String)> {
        let (status, name, arguments) = (&self.status, self.name(), self.status.argument_words());
        let last = format!("last good backup: {}", self.age(display_time));
        if self.is_lost {
            let advice = format!(
                "To restore it: {}",
                suggest!("backup restore {}", seedbed_kinds::backups::argument_words(&status.object.unlocated()))
            );
            return Vec::from_iter(
                status.last.is_some().then(|| (format!("{name} was lost with its member; {last}"), advice)),
            );
        }
        let check_again =
            || format!("After a repair with restic: {}", suggest!("backup target check {}", status.target));
        let unlisted =
            status.listing_error.clone().filter(|_| !status.failures.contains_key(&BackupActivity::Verification));
        let missing = status.last.as_ref().filter(|last| last.is_missing).map(|last| {
            let subject =
                status.within.as_ref().map_or_else(|| arguments.clone(), seedbed_kinds::backups::argument_words);
            (
                format!("{}, the last backup of {name}, is missing from {}", last.id, status.target),
                format!("To make another: {}", suggest!("backup create {}", subject)),
            )
        });
        let failed = status.failures.iter().map(|(activity, failure)| {
            let (target, since, error) = (&status.target, display_time.since(failure.since), &failure.error);
            let (what, advice) = match activity {
                BackupActivity::Backup => (
                    format!("backup of {name} to {target}"),
                    format!("To try again: {}", suggest!("backup create {}", arguments)),
                ),
                BackupActivity::Verification if status.is_of_database() => {
                    (format!("check of {target}"), check_again())
                }
                BackupActivity::Verification => (
                    format!("verification of {name}"),
                    format!("To try again: {}", suggest!("backup verify {}", arguments)),
                ),
                BackupActivity::Retention => {
                    (format!("deletion of old backups in {target}"), format!("For details: {}", suggest!("logs")))
                }
            };
            (format!("the {what} has been failing for {since}, {last}; {error}"), advice)
        });
        let is_overdue = status.failures.is_empty() && status.is_overdue(display_time.moment());
        let overdue = status.due.filter(|_| is_overdue).map(|due| {
            let advice = format!("To see whether it is running: {}", suggest!("operation list"));
            (format!("the backup of {name} has been due for {}, {last}", display_time.since(due)), advice)
        });
        failed.chain(missing).chain(unlisted.map(|error| (error, check_again()))).chain(overdue).collect()
    }

    /// The row for programs.
    pub fn json(&self, display_time: &DisplayTime) -> Value {
        let status = &self.status;
        let failures = status.failures.iter().map(|(activity, failure)| {
            json!({"activity": activity, "since": rfc3339(failure.since), "error": failure.error})
        });
        let object =
            if status.is_of_database() { seedbed_api::backup_targets::DATABASE_OBJECT.to_owned() } else { self.name() };
        json!({
            "object": object,
            "target": status.target,
            "state": self.state(display_time),
            "within": status.within.as_ref().map(Key::to_string),
            "backup": status.good().map(|last| &last.id),
            "warnings": status.good().map_or(&[][..], |last| &last.warnings),
            "taken_at": self.taken_at().map(rfc3339),
            "due": status.due.map(rfc3339),
            "verified_at": status.verified_at.map(rfc3339),
            "failures": failures.collect::<Vec<_>>(),
        })
    }
}
