//! The cluster's clock: that of the leader. Every member sets and checks deadlines by it.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::Clock;
use seedbed_model::Timestamp;

/// The leader's clock as this member knows it. A member that leads, or has not heard from a leader, uses its own clock.
/// The others use the last timestamp of the leader, plus the time since it came.
pub struct ClusterClock {
    own: Arc<dyn Clock>,
    heard: Mutex<Option<(Instant, Timestamp)>>,
}

impl ClusterClock {
    /// A clock that shows this member's own time at first.
    pub fn new(own: Arc<dyn Clock>) -> Self {
        Self { own, heard: Mutex::new(None) }
    }

    /// Sets the clock to the timestamp of the leader.
    pub fn follow(&self, now: Timestamp) {
        self.set(Some((Instant::now(), now)));
    }

    /// Uses this member's own clock from now on, because it leads.
    pub fn lead(&self) {
        self.set(None);
    }

    /// Converts a time of this clock into one of the machine's own clock.
    pub fn own(&self, moment: Timestamp) -> Timestamp {
        Timestamp(moment.0.saturating_sub(self.now().0 - self.own.now().0))
    }

    fn set(&self, heard: Option<(Instant, Timestamp)>) {
        *self.heard.lock() = heard;
    }
}

impl Clock for ClusterClock {
    fn now(&self) -> Timestamp {
        match *self.heard.lock() {
            Some((then, reported)) => reported.after(then.elapsed()),
            None => self.own.now(),
        }
    }
}
