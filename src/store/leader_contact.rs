//! When this member has heard the leader, and when its copy of the state was the present.

use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;

/// The contacts of this member with the leader.
pub(super) struct LeaderContact {
    pub(super) opened: Instant,
    times: Mutex<ContactTimes>,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ContactTimes {
    /// When the leader last sent something.
    pub(super) heard: Option<Instant>,
    /// The commit index that the leader sent, and when: once it is applied, the copy is as fresh as that moment.
    leader_commit: Option<(Instant, u64)>,
    /// The last moment at which the copy was current.
    pub(super) present: Option<Instant>,
}

impl LeaderContact {
    pub(super) fn new() -> Self {
        Self { opened: Instant::now(), times: Mutex::default() }
    }

    /// When the leader last sent something.
    pub(super) fn last_heard(&self) -> Option<Instant> {
        self.lock().heard
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, ContactTimes> {
        self.times.lock()
    }
}

impl ContactTimes {
    /// Records an append from the leader, with its commit index if that is reliable. `applied` is the last entry that
    /// this member has applied.
    pub(super) fn record_append(&mut self, now: Instant, committed: Option<u64>, applied: u64) {
        self.settle(applied);
        self.heard = Some(now);
        // The oldest commit index is kept until it is applied: under load, newer ones arrive before that.
        if let (None, Some(committed)) = (self.leader_commit, committed) {
            self.leader_commit = Some((now, committed));
            self.settle(applied);
        }
    }

    /// Records that most voters acknowledged this member as the leader at that moment.
    pub(super) fn lead(&mut self, acknowledged: Instant) {
        self.leader_commit = None;
        self.present = self.present.max(Some(acknowledged));
    }

    pub(super) fn settle(&mut self, applied: u64) {
        if let Some((at, committed)) = self.leader_commit
            && applied >= committed
        {
            self.present = self.present.max(Some(at));
            self.leader_commit = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_copy_is_of_the_moment_at_which_what_it_has_was_all_there_was() {
        let (start, second) = (Instant::now(), Duration::from_secs(1));
        let mut times = ContactTimes::default();
        times.record_append(start, Some(9), 7);
        times.settle(8);
        assert_eq!((times.heard, times.present), (Some(start), None), "an entry is missing");
        times.record_append(start + second, Some(20), 8);
        times.settle(9);
        assert_eq!(times.present, Some(start), "what was said a second ago has been applied");
        times.record_append(start + 2 * second, Some(20), 20);
        assert_eq!(times.present, Some(start + 2 * second));
        times.record_append(start + 3 * second, None, 20);
        assert_eq!(times.present, Some(start + 2 * second), "a new leader does not know what is committed");
    }

    #[test]
    fn one_that_led_does_not_fall_back_to_what_it_had_heard_before() {
        let (start, hour) = (Instant::now(), Duration::from_secs(3600));
        let mut times = ContactTimes::default();
        times.record_append(start, Some(5), 5);
        times.lead(start + hour);
        times.settle(5);
        assert_eq!(times.present, Some(start + hour));
    }
}
