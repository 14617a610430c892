//! The time that is left to confirm an apply, measured by every member that may have to roll it back.

use std::time::Duration;

use tokio::time::Instant;

use seedbed_kinds::records::confirmation::PendingConfirmation;
use seedbed_model::{Revision, Timestamp};

/// The time that is left. Every member measures it from the moment at which the apply reached it, so that neither a new
/// leader nor a wrong or changed clock makes it longer or shorter.
#[derive(Debug, Default)]
pub(super) struct Countdown {
    has_observed: bool,
    ends: Option<(Revision, Instant)>,
}

impl Countdown {
    /// Records, at `moment`, which apply waits, if any. `now` is the cluster's time. It is used only for an apply that
    /// was there before this member's first observation, because this member has missed when that one began.
    pub fn observe(&mut self, waits: Option<(Revision, &PendingConfirmation)>, now: Timestamp, moment: Instant) {
        let was_there_before = !self.has_observed;
        self.has_observed = true;
        self.ends = waits.map(|(uid, pending)| match self.ends {
            Some((known, end)) if known == uid => (uid, end),
            _ => (uid, moment + left(pending, now, was_there_before)),
        });
    }

    /// The time from `moment` until the deadline; `None` when no apply waits.
    pub fn left(&self, moment: Instant) -> Option<Duration> {
        self.ends.map(|(_, end)| end.saturating_duration_since(moment))
    }
}

/// The time until the deadline, never more than the apply was given.
fn left(pending: &PendingConfirmation, now: Timestamp, was_there_before: bool) -> Duration {
    let given = pending.until.since_ms(pending.at);
    let left = if was_there_before { pending.until.since_ms(now).min(given) } else { given };
    Duration::from_millis(left)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp(10_000_000);

    fn pending(at: i64) -> PendingConfirmation {
        PendingConfirmation { at: Timestamp(at), until: Timestamp(at + 60_000), ..PendingConfirmation::default() }
    }

    fn seconds(countdown: &Countdown, moment: Instant) -> Option<u64> {
        countdown.left(moment).map(|left| left.as_secs())
    }

    #[test]
    fn an_apply_is_timed_from_its_arrival_whatever_clocks_say() {
        for skew in [-7_200_000, 0, 7_200_000] {
            let (mut countdown, begun) = (Countdown::default(), Instant::now());
            let later = begun + Duration::from_secs(25);
            countdown.observe(None, NOW, begun);
            assert_eq!(seconds(&countdown, begun), None);
            let pending = pending(NOW.0 + skew);
            countdown.observe(Some((Revision(7), &pending)), NOW, begun);
            assert_eq!(seconds(&countdown, begun), Some(60), "a clock that differs by {skew} ms");
            countdown.observe(Some((Revision(7), &pending)), Timestamp(NOW.0 - skew), later);
            assert_eq!(seconds(&countdown, later), Some(35), "nor one that is set");
            countdown.observe(Some((Revision(9), &pending)), NOW, later);
            assert_eq!(seconds(&countdown, later), Some(60), "another apply");
            countdown.observe(None, NOW, later);
            assert_eq!(seconds(&countdown, later), None);
        }
    }

    #[test]
    fn an_apply_from_before_the_start_keeps_its_deadline_and_gets_no_extra_time() {
        for (at, expected) in [(NOW.0 - 20_000, 40), (NOW.0 - 90_000, 0), (NOW.0 + 7_200_000, 60)] {
            let (mut countdown, moment) = (Countdown::default(), Instant::now());
            countdown.observe(Some((Revision(7), &pending(at))), NOW, moment);
            assert_eq!(seconds(&countdown, moment), Some(expected));
        }
    }
}
