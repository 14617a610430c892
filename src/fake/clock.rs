//! A clock for tests, which only changes when it is set.

use std::sync::atomic::{AtomicI64, Ordering};

use seedbed_host::Clock;
use seedbed_model::Timestamp;

/// A clock that only changes when it is set.
#[derive(Debug, Default)]
pub struct FakeClock(AtomicI64);

impl FakeClock {
    /// Sets the time.
    pub fn set(&self, now: Timestamp) {
        self.0.store(now.0, Ordering::SeqCst);
    }

    /// Advances the time.
    pub fn advance_ms(&self, by: i64) {
        self.0.fetch_add(by, Ordering::SeqCst);
    }
}

impl Clock for FakeClock {
    fn now(&self) -> Timestamp {
        Timestamp(self.0.load(Ordering::SeqCst))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use seedbed_host::ClusterClock;

    #[test]
    fn followers_use_the_leaders_time_and_leaders_their_own() {
        let own = Arc::new(FakeClock::default());
        let clock = ClusterClock::new(Arc::clone(&own) as Arc<dyn Clock>);
        own.set(Timestamp(1_000));
        assert_eq!(clock.now(), Timestamp(1_000), "no leader has sent its time yet");
        clock.follow(Timestamp(7_200_000));
        own.set(Timestamp(5));
        assert!((7_200_000..7_260_000).contains(&clock.now().0), "the own clock does not matter");
        let own_time = clock.own(Timestamp(clock.now().0 + 60_000)).0;
        assert!((60_000..=60_005).contains(&own_time), "{own_time}");
        clock.lead();
        assert_eq!(clock.now(), Timestamp(5));
    }
}
