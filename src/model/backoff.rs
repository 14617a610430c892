//! How long to wait before the next attempt.

use std::time::Duration;

/// A wait that doubles with each failure in a row.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    /// The wait after the first failure.
    pub first: Duration,
    /// The wait that is never exceeded.
    pub longest: Duration,
}

impl Backoff {
    /// The wait after so many failures.
    pub fn after(self, failures: u32) -> Duration {
        self.first.saturating_mul(2_u32.saturating_pow(failures.saturating_sub(1))).min(self.longest)
    }

    /// Between half of that wait and all of it, in milliseconds, so that those who fail together do not retry in step.
    /// `below` draws a number below its argument.
    pub fn jittered_ms(self, failures: u32, below: impl FnOnce(u64) -> u64) -> u64 {
        let half = crate::millis(self.after(failures)) / 2;
        half + below(half + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_double_up_to_a_bound_and_half_of_each_is_by_chance() {
        let backoff = Backoff { first: Duration::from_millis(500), longest: Duration::from_secs(120) };
        let failures = [0, 1, 2, 3, 8, 9, 64, u32::MAX];
        let whole = [500, 500, 1_000, 2_000, 64_000, 120_000, 120_000, 120_000];
        assert_eq!(failures.map(|count| backoff.after(count)), whole.map(Duration::from_millis));
        assert_eq!(failures.map(|count| backoff.jittered_ms(count, |bound| bound - 1)), whole);
        assert_eq!(failures.map(|count| backoff.jittered_ms(count, |_| 0)), whole.map(|wait| wait / 2));
    }
}
