//! When the rounds of a loop run.

use std::time::Duration;

use seedbed_model::Backoff;

/// The backoff grows to this, unless it begins higher.
const BACKOFF_MAX: Duration = Duration::from_secs(30);

/// What does not change of the timing of a loop.
#[derive(Clone, Copy, Debug)]
pub struct Schedule {
    /// The name in the status, the metrics and the log.
    pub name: &'static str,
    /// The pause before the first round.
    pub delay: Duration,
    /// The shortest pause between two rounds, in which a burst of changes ends.
    pub settle: Duration,
    /// The pause after the first failure. It doubles with each further one.
    pub retry: Duration,
    /// Whether rounds run only while this member leads. A round is cancelled when it loses the lead.
    pub is_leader_only: bool,
    /// Whether a change of the leader starts a round.
    pub follows_leadership: bool,
    /// Whether a round may be cancelled when the loops end. Otherwise it has some seconds to finish.
    pub is_cancellable: bool,
}

/// When a round that has succeeded wants the next one. A change that the loop watches starts it earlier.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NextRound {
    /// Only after a change.
    OnChange,
    /// After this time at the latest.
    After(Duration),
    /// The loop has done its work.
    Never,
}

impl Schedule {
    /// A loop that runs on every member, at once after each change.
    pub const fn named(name: &'static str) -> Self {
        Self {
            name,
            delay: Duration::ZERO,
            settle: Duration::ZERO,
            retry: Duration::from_secs(1),
            is_leader_only: false,
            follows_leadership: false,
            is_cancellable: false,
        }
    }

    /// The pause after so many failures in a row.
    pub(super) fn backoff(&self, failures: u32) -> Duration {
        Backoff { first: self.retry, longest: BACKOFF_MAX.max(self.retry) }.after(failures)
    }
}
