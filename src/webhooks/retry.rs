//! The limits of webhooks, as pure functions: the backoff after failures, and how often the progress is stored.

use std::time::Duration;

use seedbed_kinds::Rng;
use seedbed_model::Backoff;

/// A receiver that has come back gets its messages after the longest wait at the latest.
const RETRY: Backoff = Backoff { first: Duration::from_millis(500), longest: Duration::from_secs(120) };
/// The most messages that wait for one webhook. Beyond that, the oldest ones are dropped.
pub const WAITING_MAX: usize = 1_000;
/// How often the progress of the messages is stored.
const PROGRESS_MS: u64 = 30_000;
/// How often it is stored that the receiver starts or stops accepting messages.
const TURN_MS: u64 = 2_000;

/// The wait after `failures` failures in a row, at least one. Half of it is random, so that webhooks do not retry in
/// step.
pub fn wait_ms(failures: u32, rng: &mut dyn Rng) -> u64 {
    RETRY.jittered_ms(failures, |bound| rng.below(bound))
}

/// The part of the status that is not stored yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StatusChange {
    /// Everything is stored.
    None,
    /// More messages were delivered.
    Progress,
    /// The receiver has started or stopped accepting messages.
    Turn,
}

/// How long a change of the status has to wait when the last one was stored so long ago; `None` when there is no
/// change.
pub fn hold_ms(status_change: StatusChange, written_ms: Option<u64>) -> Option<u64> {
    let pause = match status_change {
        StatusChange::None => return None,
        StatusChange::Progress => PROGRESS_MS,
        StatusChange::Turn => TURN_MS,
    };
    Some(written_ms.map_or(0, |ago| pause.saturating_sub(ago)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_kinds::registry::fixed_rng::{Highest, Lowest};

    #[test]
    fn waits_double_up_to_a_bound_and_half_of_each_is_by_chance() {
        let waits = |rng: &mut dyn Rng| [1, 2, 3, 8, 9, 64, u32::MAX].map(|failures| wait_ms(failures, rng));
        assert_eq!(waits(&mut Highest), [500, 1_000, 2_000, 64_000, 120_000, 120_000, 120_000]);
        assert_eq!(waits(&mut Lowest), [250, 500, 1_000, 32_000, 60_000, 60_000, 60_000]);
    }

    #[test]
    fn transitions_are_stored_soon_and_progress_rarely() {
        assert_eq!(hold_ms(StatusChange::None, None), None);
        assert_eq!(hold_ms(StatusChange::Progress, None), Some(0));
        assert_eq!(hold_ms(StatusChange::Progress, Some(10_000)), Some(20_000));
        assert_eq!(hold_ms(StatusChange::Turn, Some(500)), Some(1_500));
        assert_eq!(hold_ms(StatusChange::Turn, Some(60_000)), Some(0));
    }
}
