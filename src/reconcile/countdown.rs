//! The time that is left to each open apply, measured by every member that may have to roll it back.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use seedbed_model::{CollectMap as _, Timestamp};

/// When the time of an apply has begun, and its deadline.
type ApplyTime = (Timestamp, Timestamp);

/// The time that is left. Every member measures it from the moment at which the apply reached it, so that neither a new
/// leader nor a wrong or changed clock makes it longer or shorter.
#[derive(Debug, Default)]
pub(super) struct Countdown {
    has_observed: bool,
    ends: BTreeMap<ApplyTime, Instant>,
}

impl Countdown {
    /// Records, at `moment`, which applies are open. `now` is the cluster's time. It is used only for an apply that
    /// was there before this member's first observation, because this member has missed when that one began.
    pub fn observe(&mut self, open: impl IntoIterator<Item = ApplyTime>, now: Timestamp, moment: Instant) {
        let was_there_before = !std::mem::replace(&mut self.has_observed, true);
        let end = |time| self.ends.get(&time).copied().unwrap_or_else(|| moment + left(time, now, was_there_before));
        self.ends = open.into_iter().map(|time| (time, end(time))).collect_map();
    }

    /// The time from `moment` until the deadline; `None` unless the apply is open.
    pub fn left(&self, apply: ApplyTime, moment: Instant) -> Option<Duration> {
        self.ends.get(&apply).map(|end| end.saturating_duration_since(moment))
    }
}

/// The time until the deadline, never more than the apply was given.
fn left((at, until): ApplyTime, now: Timestamp, was_there_before: bool) -> Duration {
    let given = until.since_ms(at);
    let left = if was_there_before { until.since_ms(now).min(given) } else { given };
    Duration::from_millis(left)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp(10_000_000);

    fn pending(at: i64) -> ApplyTime {
        (Timestamp(at), Timestamp(at + 60_000))
    }

    fn seconds(countdown: &Countdown, moment: Instant) -> Option<u64> {
        countdown.left(*countdown.ends.keys().next()?, moment).map(|left| left.as_secs())
    }

    #[test]
    fn an_apply_is_timed_from_its_arrival_whatever_clocks_say() {
        for skew in [-7_200_000, 0, 7_200_000] {
            let (mut countdown, begun) = (Countdown::default(), Instant::now());
            let later = begun + Duration::from_secs(25);
            countdown.observe(None, NOW, begun);
            assert_eq!(seconds(&countdown, begun), None);
            let first = pending(NOW.0 + skew);
            countdown.observe([first], NOW, begun);
            assert_eq!(seconds(&countdown, begun), Some(60), "a clock that differs by {skew} ms");
            countdown.observe([first], Timestamp(NOW.0 - skew), later);
            assert_eq!(seconds(&countdown, later), Some(35), "nor one that is set");
            countdown.observe([pending(NOW.0 + 1)], NOW, later);
            assert_eq!(seconds(&countdown, later), Some(60), "another apply");
            countdown.observe(None, NOW, later);
            assert_eq!(seconds(&countdown, later), None);
        }
    }

    #[test]
    fn an_apply_from_before_the_start_keeps_its_deadline_and_gets_no_extra_time() {
        for (at, expected) in [(NOW.0 - 20_000, 40), (NOW.0 - 90_000, 0), (NOW.0 + 7_200_000, 60)] {
            let (mut countdown, moment) = (Countdown::default(), Instant::now());
            countdown.observe([pending(at)], NOW, moment);
            assert_eq!(seconds(&countdown, moment), Some(expected));
        }
    }
}
