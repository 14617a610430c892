//! The wait between the attempts of a loop.

use std::time::Duration;

use seedbed_model::Backoff;

/// The wait after the first failure.
const DELAY_MIN: Duration = Duration::from_secs(1);

/// The wait after so many failures in a row: one second, which doubles up to `max`.
pub fn retry_delay(failures: u32, max: Duration) -> Duration {
    Backoff { first: DELAY_MIN, longest: max }.after(failures)
}
