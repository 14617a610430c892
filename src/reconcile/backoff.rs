//! The backoff before the next attempt: it grows with each failure, and is random, so that members do not retry in
//! step.

use std::time::Duration;

use seedbed_host::Lasting;
use seedbed_kinds::Rng;
use seedbed_model::Backoff;

/// After a failure that may pass.
const PASSING: Backoff = Backoff { first: Duration::from_millis(500), longest: Duration::from_secs(30) };

/// After a failure that lasts until somebody acts: an attempt costs little, but a useless one should be rare.
const LASTING: Backoff = Backoff { first: Duration::from_secs(10), longest: Duration::from_secs(60) };

/// After a failure of the store, which concerns all objects.
const STORE: Backoff = Backoff { first: Duration::from_millis(400), longest: Duration::from_secs(5) };

/// The wait after so many failures in a row, in milliseconds.
pub(super) fn wait_ms(failures: u32, lasting: Lasting, rng: &mut dyn Rng) -> u64 {
    let backoff = match lasting {
        Lasting::Passing => PASSING,
        Lasting::UntilMended => LASTING,
    };
    backoff.jittered_ms(failures, |bound| rng.below(bound))
}

/// The same after failures of the store.
pub(super) fn store_wait_ms(failures: u32, rng: &mut dyn Rng) -> u64 {
    STORE.jittered_ms(failures, |bound| rng.below(bound))
}

/// A bound of the wait in words. It has few steps, because each new message of a placement costs a write.
pub(super) fn within(wait_ms: u64) -> &'static str {
    match wait_ms {
        0..=1_000 => "within 1 s",
        1_001..=5_000 => "within 5 s",
        5_001..=15_000 => "within 15 s",
        15_001.. => "within a minute",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_kinds::registry::fixed_rng::{Highest, Lowest};

    #[test]
    fn a_failure_that_lasts_waits_longer_than_one_that_may_pass() {
        let range =
            |failures, lasting| [wait_ms(failures, lasting, &mut Lowest), wait_ms(failures, lasting, &mut Highest)];
        assert_eq!(range(1, Lasting::Passing), [250, 500]);
        assert_eq!(range(20, Lasting::Passing), [15_000, 30_000]);
        assert_eq!(range(1, Lasting::UntilMended), [5_000, 10_000]);
        assert_eq!(range(20, Lasting::UntilMended), [30_000, 60_000]);
    }
}
