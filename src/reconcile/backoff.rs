//! The backoff before the next attempt: it grows with each failure, and is random, so that members do not retry in
//! step.

use seedbed_host::Lasting;
use seedbed_kinds::Rng;

/// The shortest and the longest wait after a failure that may pass.
const PASSING_MS: (u64, u64) = (250, 30_000);

/// The same for a failure that lasts until somebody acts: an attempt costs little, but a useless one should be rare.
const LASTING_MS: (u64, u64) = (5_000, 60_000);

/// The same after a failure of the store, which concerns all objects.
const STORE_MS: (u64, u64) = (200, 5_000);

/// The wait after a failure, in milliseconds.
pub(super) fn wait_ms(last_ms: Option<u64>, lasting: Lasting, rng: &mut dyn Rng) -> u64 {
    let bounds = match lasting {
        Lasting::Passing => PASSING_MS,
        Lasting::UntilMended => LASTING_MS,
    };
    longer(last_ms.unwrap_or(bounds.0), bounds, rng)
}

/// The wait after the store has failed, in milliseconds. `last_ms` is the one before, 0 after it worked.
pub(super) fn store_wait_ms(last_ms: u64, rng: &mut dyn Rng) -> u64 {
    longer(last_ms, STORE_MS, rng)
}

/// Decorrelated jitter: random between the shortest wait and three times the last one.
fn longer(last_ms: u64, (shortest, longest): (u64, u64), rng: &mut dyn Rng) -> u64 {
    let spread = (last_ms * 3).saturating_sub(shortest).max(1);
    (shortest + rng.below(spread)).min(longest)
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

    fn waits(rng: &mut dyn Rng, lasting: Lasting) -> Vec<u64> {
        let next = |last: &Option<u64>, rng: &mut dyn Rng| Some(wait_ms(*last, lasting, rng));
        let mut last = None;
        (0..8)
            .map(|_| {
                last = next(&last, rng);
                last.expect("just set")
            })
            .collect()
    }

    #[test]
    fn waits_grow_up_to_a_bound() {
        assert_eq!(waits(&mut Highest, Lasting::Passing), [749, 2246, 6737, 20210, 30000, 30000, 30000, 30000]);
        assert_eq!(waits(&mut Highest, Lasting::UntilMended).last(), Some(&60_000));
    }

    #[test]
    fn waits_never_fall_below_the_shortest() {
        assert!(waits(&mut Lowest, Lasting::Passing).iter().all(|wait| *wait == 250));
    }
}
