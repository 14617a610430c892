//! How long a member may take to receive and store entries.
//!
//! openraft would allow only one heartbeat. An append that exceeds its limit is sent again from its first byte, so a limit that
//! is too short for the link blocks the log for ever.

use std::time::Duration;

/// The time for the member's disk.
const BASE: Duration = Duration::from_secs(1);
/// The time for a byte at 1 MB/s.
const PER_BYTE_MIN: Duration = Duration::from_micros(1);
/// The time for a byte at 50 kB/s.
const PER_BYTE_MAX: Duration = Duration::from_micros(20);
/// A smaller append says little about the link, and passes the slowest one within [`BASE`].
const MEASURED_BYTES_MIN: u32 = 50_000;

/// The time limit of the appends to one member. It allows each byte twice the time that it took in the last large append.
#[derive(Default)]
pub struct AppendLimit {
    last_per_byte: Duration,
}

impl AppendLimit {
    pub fn of(&self, bytes: u32) -> Duration {
        BASE + (2 * self.last_per_byte).clamp(PER_BYTE_MIN, PER_BYTE_MAX) * bytes
    }

    /// Whether a large append has used up the longest limit, so that another attempt gets no more time.
    pub fn is_exhausted(bytes: u32, elapsed: Duration) -> bool {
        bytes >= MEASURED_BYTES_MIN && elapsed >= BASE + PER_BYTE_MAX * bytes
    }

    /// Records how long an append took, until its answer or its failure.
    pub fn record(&mut self, bytes: u32, elapsed: Duration) {
        if bytes >= MEASURED_BYTES_MIN {
            self.last_per_byte = elapsed / bytes;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How many attempts an append needs on a link of this speed, if at most six.
    fn attempts(limit: &mut AppendLimit, bytes: u32, bytes_per_s: u32) -> Option<u32> {
        let needed = Duration::from_secs(bytes.into()) / bytes_per_s;
        (1..=6).find(|_| {
            let allowed = limit.of(bytes);
            limit.record(bytes, needed.min(allowed));
            needed <= allowed
        })
    }

    #[test]
    fn every_size_passes_a_slow_link_and_the_next_append_passes_at_once() {
        for bytes in (8..=23).map(|power| 1 << power) {
            for speed in [50_000, 200_000, 600_000, 100_000_000] {
                let mut limit = AppendLimit::default();
                assert!(attempts(&mut limit, bytes, speed).is_some(), "{bytes} B at {speed} B/s");
                limit.record(300, Duration::ZERO);
                assert_eq!(attempts(&mut limit, bytes, speed), Some(1), "{bytes} B at {speed} B/s");
            }
        }
    }

    #[test]
    fn the_limit_is_bounded_and_shrinks_when_the_link_recovers() {
        let (mut limit, bytes) = (AppendLimit::default(), 1_000_000);
        assert_eq!(attempts(&mut limit, bytes, 1), None);
        assert_eq!(limit.of(bytes), Duration::from_secs(21));
        assert!(AppendLimit::is_exhausted(bytes, limit.of(bytes)));
        limit.record(bytes, Duration::from_millis(10));
        assert_eq!(limit.of(bytes), Duration::from_secs(2));
        assert!(!AppendLimit::is_exhausted(bytes, limit.of(bytes)));
    }
}
