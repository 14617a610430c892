//! State machine that decides when a watched tree is read, and when the result is loaded. Pure: events and the clock go
//! in, the next action comes out.
//!
//! Notifications are hints: they may be lost, merged or spurious. The digest of the whole tree decides whether it has
//! changed. A changed tree is loaded after a quiet time without notifications. If there were none at all, two reads
//! with the quiet time in between must give the same digest.

use std::time::Duration;

use super::tree::Digest;
use seedbed_model::Backoff;
use seedbed_target::Verdict;

/// Monotonic time since the start.
pub type Elapsed = Duration;

/// The waiting times of a tracker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WatchTiming {
    /// Debounce: a changed tree is read after this long without notifications.
    pub quiet: Duration,
    /// A tree that keeps changing is read after this long anyway.
    pub settle_max: Duration,
    /// The poll interval. Polls find the changes whose notification was lost.
    pub poll: Duration,
    /// The first wait after a temporary failure of an apply. It doubles up to `poll`.
    pub retry: Duration,
}

impl Default for WatchTiming {
    fn default() -> Self {
        Self {
            quiet: Duration::from_millis(700),
            settle_max: Duration::from_secs(8),
            poll: Duration::from_secs(20),
            retry: Duration::from_secs(1),
        }
    }
}

/// Inputs of a tracker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TrackerEvent {
    /// Something may have changed: a notification, an overflow, a watch that could not be armed.
    Hint,
    /// The time of the last [`TrackerAction::Wait`] has come. An earlier call does no harm.
    Clock,
    /// The user requests a round now, even if nothing changed.
    Requested,
    /// The tree was read.
    Seen(Observation),
    /// The load has ended.
    Took(Verdict),
}

/// The result of a read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Observation {
    /// The whole tree, which did not change during the read.
    Whole(Digest),
    /// The tree changed during the read, or git is at work in it.
    Moving,
    /// There is nothing to load: no directory, no manifest, or no permission.
    Nothing,
}

/// The next action of the caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TrackerAction {
    /// Start the watches and read the tree; then pass [`TrackerEvent::Seen`].
    Scan,
    /// Load and apply the last read; then pass [`TrackerEvent::Took`].
    Load,
    /// Wait for a hint, at most until this time; then pass [`TrackerEvent::Clock`].
    Wait(Elapsed),
}

/// The state of one watched tree.
#[derive(Debug)]
pub struct Tracker {
    timing: WatchTiming,
    state: State,
    /// The last set that was loaded with a final verdict. Another load would change nothing.
    known: Option<Digest>,
    /// Set by [`TrackerEvent::Requested`] until the round has ended.
    is_requested: bool,
    /// Temporary failures in a row.
    failures: u32,
    counters: TrackerCounters,
}

/// Counters since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TrackerCounters {
    /// Reads of the tree.
    pub reads: u64,
    /// Reads that found the applied set.
    pub unchanged: u64,
    /// Sets that were loaded.
    pub loads: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum State {
    /// No change is known.
    Resting { until: Elapsed },
    /// A change was seen: the tracker waits for the quiet time. `last_event` is the time of the last change.
    Settling { since: Elapsed, last_event: Elapsed, rest: Rest },
    /// The tree is being read. `is_stale` after a hint in the meantime.
    Looking { since: Elapsed, rest: Rest, is_stale: bool },
    /// The last read is being loaded. `is_stale` after a hint in the meantime.
    Loading { digest: Digest, is_stale: bool },
}

/// How the end of a change is detected.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Rest {
    /// Notifications came, and then stopped.
    ByEvents,
    /// No notification came: the next read must give this digest again. `None` before the first read.
    ByDigest(Option<Digest>),
}

impl Tracker {
    /// A tracker that reads at once. `known` is the digest of the applied set.
    pub fn new(timing: WatchTiming, known: Option<Digest>) -> Self {
        let state = State::Resting { until: Elapsed::ZERO };
        Self { timing, state, known, is_requested: false, failures: 0, counters: TrackerCounters::default() }
    }

    /// Counters since the start.
    pub fn counters(&self) -> TrackerCounters {
        self.counters
    }

    /// Whether this is the last set that was loaded with a final verdict.
    pub fn is_known(&self, digest: &Digest) -> bool {
        self.known.as_ref() == Some(digest)
    }

    /// Handles an event and returns the next action, which during a read or a load is to go on with it.
    pub fn step(&mut self, now: Elapsed, event: TrackerEvent) -> TrackerAction {
        match event {
            TrackerEvent::Hint => self.hint(now),
            TrackerEvent::Clock => self.next(now),
            TrackerEvent::Requested => {
                self.is_requested = true;
                self.request_round(now)
            }
            TrackerEvent::Seen(seen) => self.seen(now, seen),
            TrackerEvent::Took(verdict) => self.took(now, verdict),
        }
    }

    fn hint(&mut self, now: Elapsed) -> TrackerAction {
        match &mut self.state {
            State::Resting { .. } => self.state = State::Settling { since: now, last_event: now, rest: Rest::ByEvents },
            State::Settling { last_event, rest, .. } => (*last_event, *rest) = (now, Rest::ByEvents),
            State::Looking { is_stale, .. } | State::Loading { is_stale, .. } => *is_stale = true,
        }
        self.next(now)
    }

    fn request_round(&mut self, now: Elapsed) -> TrackerAction {
        if let State::Resting { until } = &mut self.state {
            *until = now;
        }
        self.next(now)
    }

    fn next(&mut self, now: Elapsed) -> TrackerAction {
        match &self.state {
            State::Resting { until } if now >= *until => self.scan(now, Rest::ByDigest(None)),
            State::Resting { until } => TrackerAction::Wait(*until),
            State::Settling { since, last_event, rest } => {
                let due = (*last_event + self.timing.quiet).min(*since + self.timing.settle_max);
                if now < due {
                    return TrackerAction::Wait(due);
                }
                let (since, rest) = (*since, rest.clone());
                self.scan(since, rest)
            }
            State::Looking { .. } => TrackerAction::Scan,
            State::Loading { .. } => TrackerAction::Load,
        }
    }

    fn scan(&mut self, since: Elapsed, rest: Rest) -> TrackerAction {
        self.counters.reads += 1;
        self.state = State::Looking { since, rest, is_stale: false };
        TrackerAction::Scan
    }

    fn seen(&mut self, now: Elapsed, seen: Observation) -> TrackerAction {
        let State::Looking { since, rest, is_stale } = self.state.clone() else { return self.next(now) };
        match seen {
            Observation::Moving => self.settle_again(now, since, rest),
            Observation::Nothing => {
                self.is_requested = false;
                self.rest(now, is_stale)
            }
            Observation::Whole(digest) if self.known.as_ref() == Some(&digest) && !self.is_requested => {
                self.counters.unchanged += 1;
                self.failures = 0;
                self.rest(now, is_stale)
            }
            // The read was complete, but changes go on: it is read again, until `settle_max` has passed.
            Observation::Whole(_) if is_stale && now < since + self.timing.settle_max => {
                self.settle_again(now, since, Rest::ByEvents)
            }
            Observation::Whole(digest) => match rest {
                Rest::ByDigest(before) if before.as_ref() != Some(&digest) && self.known.as_ref() != Some(&digest) => {
                    self.state = State::Settling { since: now, last_event: now, rest: Rest::ByDigest(Some(digest)) };
                    self.next(now)
                }
                Rest::ByDigest(_) | Rest::ByEvents => {
                    self.counters.loads += 1;
                    self.state = State::Loading { digest, is_stale };
                    TrackerAction::Load
                }
            },
        }
    }

    // After `settle_max` the wait starts again: a tree that changes during every read is never loaded in part.
    fn settle_again(&mut self, now: Elapsed, since: Elapsed, rest: Rest) -> TrackerAction {
        let since = if now >= since + self.timing.settle_max { now } else { since };
        self.state = State::Settling { since, last_event: now, rest };
        self.next(now)
    }

    fn took(&mut self, now: Elapsed, verdict: Verdict) -> TrackerAction {
        let State::Loading { digest, is_stale } = self.state.clone() else { return self.next(now) };
        self.is_requested = false;
        match verdict {
            Verdict::Good | Verdict::Bad => {
                self.known = Some(digest);
                self.failures = 0;
                self.rest(now, is_stale)
            }
            Verdict::Later => {
                // The content is the same as before: the next read loads it only if its digest is unknown.
                self.known = None;
                self.failures += 1;
                let wait = Backoff { first: self.timing.retry, longest: self.timing.poll }.after(self.failures);
                let since = now + wait.saturating_sub(self.timing.quiet);
                self.state = match is_stale {
                    true => State::Settling { since: now, last_event: now, rest: Rest::ByEvents },
                    false => State::Settling { since, last_event: since, rest: Rest::ByDigest(Some(digest)) },
                };
                self.next(now)
            }
        }
    }

    fn rest(&mut self, now: Elapsed, is_stale: bool) -> TrackerAction {
        self.state = match is_stale {
            true => State::Settling { since: now, last_event: now, rest: Rest::ByEvents },
            false => State::Resting { until: now + self.timing.poll },
        };
        self.next(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(number: u64) -> Elapsed {
        Elapsed::from_millis(number)
    }

    fn digest(text: &str) -> Digest {
        Digest::of_bytes(text.as_bytes())
    }

    fn whole(text: &str) -> TrackerEvent {
        TrackerEvent::Seen(Observation::Whole(digest(text)))
    }

    /// A tracker with `content` applied, at rest since 0.
    fn resting(content: &str) -> Tracker {
        let mut tracker = Tracker::new(WatchTiming::default(), Some(digest(content)));
        assert_eq!(tracker.step(ms(0), TrackerEvent::Clock), TrackerAction::Scan);
        assert_eq!(tracker.step(ms(0), whole(content)), TrackerAction::Wait(ms(20_000)));
        tracker
    }

    /// Passes the events at their times, and returns the last action.
    fn play(tracker: &mut Tracker, events: &[(u64, TrackerEvent)]) -> TrackerAction {
        let answers = events.iter().map(|(at, event)| tracker.step(ms(*at), event.clone()));
        answers.last().expect("an event")
    }

    #[test]
    fn a_save_is_loaded_after_the_quiet_time() {
        let mut tracker = resting("old");
        assert_eq!(
            play(&mut tracker, &[(1_000, TrackerEvent::Hint), (1_100, TrackerEvent::Hint)]),
            TrackerAction::Wait(ms(1_800))
        );
        assert_eq!(tracker.step(ms(1_800), TrackerEvent::Clock), TrackerAction::Scan);
        assert_eq!(tracker.step(ms(1_810), whole("new")), TrackerAction::Load);
        assert_eq!(tracker.step(ms(1_900), TrackerEvent::Took(Verdict::Good)), TrackerAction::Wait(ms(21_900)));
    }

    #[test]
    fn a_touch_is_counted_and_not_loaded() {
        let mut tracker = resting("same");
        let end =
            play(&mut tracker, &[(1_000, TrackerEvent::Hint), (1_700, TrackerEvent::Clock), (1_700, whole("same"))]);
        assert_eq!(end, TrackerAction::Wait(ms(21_700)));
        assert_eq!(tracker.counters(), TrackerCounters { reads: 2, unchanged: 2, loads: 0 });
    }

    #[test]
    fn a_tree_that_never_rests_is_read_after_eight_seconds() {
        let mut tracker = resting("old");
        let mut last = TrackerAction::Scan;
        for at in (1_000..9_000).step_by(100) {
            last = tracker.step(ms(at), TrackerEvent::Hint);
        }
        assert_eq!(last, TrackerAction::Wait(ms(9_000)));
        assert_eq!(tracker.step(ms(9_000), TrackerEvent::Clock), TrackerAction::Scan);
        assert_eq!(play(&mut tracker, &[(9_000, TrackerEvent::Hint), (9_001, whole("new"))]), TrackerAction::Load);
    }

    #[test]
    fn half_of_a_tree_is_never_loaded_however_long_it_moves() {
        let mut tracker = resting("old");
        tracker.step(ms(1_000), TrackerEvent::Hint);
        for at in (2_000..60_000).step_by(1_000) {
            assert_eq!(tracker.step(ms(at), TrackerEvent::Clock), TrackerAction::Scan, "at {at}");
            assert_eq!(
                tracker.step(ms(at), TrackerEvent::Seen(Observation::Moving)),
                TrackerAction::Wait(ms(at + 700))
            );
        }
    }

    #[test]
    fn a_change_without_notifications_must_read_the_same_twice() {
        let mut tracker = resting("old");
        assert_eq!(tracker.step(ms(20_000), TrackerEvent::Clock), TrackerAction::Scan);
        assert_eq!(tracker.step(ms(20_000), whole("half")), TrackerAction::Wait(ms(20_700)));
        assert_eq!(tracker.step(ms(20_700), TrackerEvent::Clock), TrackerAction::Scan);
        assert_eq!(tracker.step(ms(20_700), whole("whole")), TrackerAction::Wait(ms(21_400)));
        assert_eq!(play(&mut tracker, &[(21_400, TrackerEvent::Clock), (21_400, whole("whole"))]), TrackerAction::Load);
    }

    #[test]
    fn the_first_look_must_read_the_same_twice_too() {
        let mut tracker = Tracker::new(WatchTiming::default(), None);
        assert_eq!(tracker.step(ms(0), TrackerEvent::Clock), TrackerAction::Scan);
        assert_eq!(tracker.step(ms(0), whole("new")), TrackerAction::Wait(ms(700)));
        assert_eq!(play(&mut tracker, &[(700, TrackerEvent::Clock), (700, whole("new"))]), TrackerAction::Load);
    }

    #[test]
    fn a_hint_while_reading_or_loading_is_not_lost() {
        let mut tracker = resting("old");
        play(&mut tracker, &[(1_000, TrackerEvent::Hint), (1_700, TrackerEvent::Clock)]);
        assert_eq!(
            play(&mut tracker, &[(1_700, TrackerEvent::Hint), (1_710, whole("new"))]),
            TrackerAction::Wait(ms(2_410))
        );
        assert_eq!(play(&mut tracker, &[(2_410, TrackerEvent::Clock), (2_420, whole("newer"))]), TrackerAction::Load);
        let end = play(&mut tracker, &[(2_500, TrackerEvent::Hint), (2_600, TrackerEvent::Took(Verdict::Good))]);
        assert_eq!(end, TrackerAction::Wait(ms(3_300)), "the hint came while the set was handed on");
    }

    #[test]
    fn a_bad_set_is_not_loaded_again_until_it_changes() {
        let mut tracker = resting("old");
        play(&mut tracker, &[(1_000, TrackerEvent::Hint), (1_700, TrackerEvent::Clock), (1_700, whole("bad"))]);
        assert_eq!(tracker.step(ms(1_800), TrackerEvent::Took(Verdict::Bad)), TrackerAction::Wait(ms(21_800)));
        let again =
            play(&mut tracker, &[(3_000, TrackerEvent::Hint), (3_700, TrackerEvent::Clock), (3_700, whole("bad"))]);
        assert_eq!(again, TrackerAction::Wait(ms(23_700)));
        let back =
            play(&mut tracker, &[(24_000, TrackerEvent::Hint), (24_700, TrackerEvent::Clock), (24_700, whole("old"))]);
        assert_eq!(back, TrackerAction::Load, "what was good once is judged again: the state may have moved");
    }

    #[test]
    fn temporary_failures_are_retried_with_growing_waits() {
        let mut tracker = resting("old");
        play(&mut tracker, &[(1_000, TrackerEvent::Hint), (1_700, TrackerEvent::Clock), (1_700, whole("new"))]);
        let mut now = 2_000;
        for wait in [1_000, 2_000, 4_000, 8_000, 16_000, 20_000, 20_000] {
            assert_eq!(tracker.step(ms(now), TrackerEvent::Took(Verdict::Later)), TrackerAction::Wait(ms(now + wait)));
            now += wait;
            assert_eq!(tracker.step(ms(now), TrackerEvent::Clock), TrackerAction::Scan);
            assert_eq!(tracker.step(ms(now), whole("new")), TrackerAction::Load);
        }
    }

    #[test]
    fn a_vanished_tree_loads_nothing_and_is_looked_for_again() {
        let mut tracker = resting("old");
        let gone = [
            (1_000, TrackerEvent::Hint),
            (1_700, TrackerEvent::Clock),
            (1_700, TrackerEvent::Seen(Observation::Nothing)),
        ];
        assert_eq!(play(&mut tracker, &gone), TrackerAction::Wait(ms(21_700)));
        let back =
            play(&mut tracker, &[(2_000, TrackerEvent::Hint), (2_700, TrackerEvent::Clock), (2_700, whole("old"))]);
        assert_eq!(back, TrackerAction::Wait(ms(22_700)), "the same content is back: nothing to do");
    }

    #[test]
    fn a_request_starts_a_round_at_once_even_without_a_change() {
        let mut tracker = resting("same");
        assert_eq!(tracker.step(ms(1_000), TrackerEvent::Requested), TrackerAction::Scan);
        assert_eq!(tracker.step(ms(1_000), whole("same")), TrackerAction::Load);
        assert_eq!(tracker.step(ms(1_800), TrackerEvent::Took(Verdict::Good)), TrackerAction::Wait(ms(21_800)));
    }
}
