//! The wait between the attempts of a loop.

use std::time::Duration;

/// The wait after the first failure.
const DELAY_MIN: Duration = Duration::from_secs(1);

/// The wait after so many failures in a row: one second, which doubles up to `max`.
pub fn retry_delay(failures: u32, max: Duration) -> Duration {
    DELAY_MIN.saturating_mul(1 << failures.saturating_sub(1).min(16)).min(max)
}
