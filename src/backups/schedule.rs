//! Which work for backups is due. Pure.

use seedbed_kinds::backups::{BackupActivity, BackupStatus, NEVER, next_time};
use seedbed_model::Timestamp;

/// The pause after a failure is as long as the failures have lasted, within these bounds.
const RETRY_MS_MIN: u64 = 60_000;
const RETRY_MS_MAX: u64 = 3_600_000;
/// A prune reads the whole index and holds the exclusive lock, so it runs at most this often.
const PRUNE_INTERVAL_MS: u64 = 24 * 3_600_000;

/// The clocks of members differ by less than this. A time that is further ahead was stored under a wrong clock.
const SKEW_MS_MAX: u64 = 600_000;

/// Whether a stored time can be right.
pub fn is_past(at: Timestamp, now: Timestamp) -> bool {
    at.since_ms(now) <= SKEW_MS_MAX
}

/// When the next backup is due. The first one is due at once, and one that was missed is made up for.
pub fn next_backup(status: &BackupStatus, schedule: &str, seed: u64, now: Timestamp) -> Option<Timestamp> {
    // A new site finds backups by the present name.
    match status
        .good()
        .filter(|last| !last.is_inherited)
        .map(|last| last.taken_at)
        .into_iter()
        .chain(status.cancelled_at)
        .filter(|at| is_past(*at, now))
        .max()
    {
        Some(last) => next_time(schedule, seed, last),
        None => (schedule != NEVER).then(|| status.due.filter(|at| is_past(*at, now)).unwrap_or(now)),
    }
}

/// Whether an activity that is `due` may begin. A change of the object or its target at `changed_at` ends the pause after a
/// failure.
pub fn may_begin(
    status: &BackupStatus,
    (activity, due): (BackupActivity, Option<Timestamp>),
    changed_at: Timestamp,
    now: Timestamp,
) -> bool {
    let has_paused = status.failures.get(&activity).is_none_or(|failure| {
        let pause = failure.at.since_ms(failure.since).clamp(RETRY_MS_MIN, RETRY_MS_MAX);
        changed_at > failure.at || !is_past(failure.at, now) || now.since_ms(failure.at) >= pause
    });
    has_paused && due.is_some_and(|due| due <= now)
}

/// Whether the repository of a target is to be pruned, after backups were deleted at `retained_at`.
pub fn needs_prune(retained_at: Option<Timestamp>, pruned_at: Option<Timestamp>, now: Timestamp) -> bool {
    let pruned_at = pruned_at.filter(|at| is_past(*at, now));
    retained_at > pruned_at && pruned_at.is_none_or(|at| now.since_ms(at) >= PRUNE_INTERVAL_MS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_kinds::backups::GoodBackup;
    use seedbed_model::{Key, Object};

    const HOUR: i64 = 3_600_000;

    fn status() -> BackupStatus {
        BackupStatus::new(&Object::blank(Key::new("instance", "db")), "offsite")
    }

    #[test]
    fn the_first_backup_is_due_at_once_and_a_missed_one_stays_due() {
        let (mut status, now) = (status(), Timestamp(100 * HOUR));
        assert_eq!(next_backup(&status, "0 * * * *", 0, now), Some(now));
        assert_eq!(next_backup(&status, NEVER, 0, now), None);
        status.last = Some(GoodBackup {
            id: "1".into(),
            taken_at: Timestamp(HOUR),
            finished_at: Timestamp(HOUR),
            ..GoodBackup::default()
        });
        assert_eq!(next_backup(&status, "0 * * * *", 0, now), Some(Timestamp(2 * HOUR)));
        status.cancelled_at = Some(now);
        assert_eq!(next_backup(&status, "0 * * * *", 0, now), Some(Timestamp(101 * HOUR)));
        status.due = Some(Timestamp(101 * HOUR));
        assert_eq!(next_backup(&status, "0 * * * *", 0, Timestamp(0)), Some(Timestamp(0)), "the clock was set back");
    }

    #[test]
    fn the_pause_after_failures_grows_to_an_hour_and_a_change_ends_it() {
        let (mut status, due) = (status(), (BackupActivity::Backup, Some(Timestamp(0))));
        status.record(BackupActivity::Backup, Some("full"), Timestamp(HOUR));
        let may =
            |status: &BackupStatus, changed_at, now| may_begin(status, due, Timestamp(changed_at), Timestamp(now));
        assert_eq!([may(&status, 0, HOUR + 59_000), may(&status, 0, HOUR + 60_000)], [false, true]);
        status.record(BackupActivity::Backup, Some("full"), Timestamp(9 * HOUR));
        assert_eq!([may(&status, 0, 10 * HOUR - 1), may(&status, 0, 10 * HOUR)], [false, true]);
        assert!(may(&status, 9 * HOUR + 1, 9 * HOUR + 2));
    }

    #[test]
    fn a_prune_follows_deletions_and_runs_once_a_day() {
        let at = |hours| Some(Timestamp(hours * HOUR));
        assert!(!needs_prune(None, None, Timestamp(0)) && needs_prune(at(1), None, Timestamp(HOUR)));
        assert!(!needs_prune(at(2), at(1), Timestamp(24 * HOUR)) && needs_prune(at(2), at(1), Timestamp(25 * HOUR)));
        assert!(!needs_prune(at(1), at(1), Timestamp(99 * HOUR)));
    }
}
