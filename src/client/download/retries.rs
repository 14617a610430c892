//! When a request is made again. Pure.

use std::time::Duration;

/// So many attempts in a row may fail.
pub const ATTEMPTS_MAX: u32 = 5;
/// The pause after the first one. It doubles with each.
const FIRST_PAUSE: Duration = Duration::from_millis(500);
/// A longer `Retry-After` is shortened to this: somebody waits for the file.
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// Whether a request that has failed may succeed later.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// No: the server's answer is final.
    Never,
    /// Yes, if the server can be reached from here at all.
    IfReachable,
    /// Yes, after at least this pause.
    After(Duration),
}

/// The failed attempts at one file.
#[derive(Default)]
pub struct Retries {
    failed: u32,
    /// Whether the server has answered before. One that never has is most likely out of this member's reach.
    is_reachable: bool,
}

impl Retries {
    /// No failure yet, at a server that has answered before.
    pub fn of_reachable() -> Self {
        Self { failed: 0, is_reachable: true }
    }

    /// Counts a failure. Returns the pause before the next attempt; `None` when there is to be none.
    pub fn next_pause(&mut self, retry: Retry) -> Option<Duration> {
        let requested = match retry {
            Retry::After(pause) => pause,
            Retry::IfReachable if self.is_reachable => Duration::ZERO,
            Retry::IfReachable | Retry::Never => return None,
        };
        (self.failed, self.is_reachable) = (self.failed + 1, true);
        (!self.is_spent()).then(|| requested.clamp(FIRST_PAUSE * (1 << (self.failed - 1)), PAUSE_MAX))
    }

    /// Whether all attempts have failed.
    pub fn is_spent(&self) -> bool {
        self.failed >= ATTEMPTS_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pauses_ms(mut retries: Retries, retry: Retry) -> Vec<u128> {
        std::iter::from_fn(|| retries.next_pause(retry)).map(|pause| pause.as_millis()).collect()
    }

    #[test]
    fn pauses_grow_and_heed_the_server_and_what_is_final_is_not_tried_again() {
        let after = |seconds| Retry::After(Duration::from_secs(seconds));
        assert_eq!(pauses_ms(Retries::default(), after(0)), [500, 1000, 2000, 4000]);
        assert_eq!(pauses_ms(Retries::default(), after(3)), [3000, 3000, 3000, 4000]);
        assert_eq!(pauses_ms(Retries::default(), after(u64::MAX)), [30_000; 4]);
        assert_eq!(pauses_ms(Retries::of_reachable(), Retry::IfReachable).len(), 4);
        assert_eq!(pauses_ms(Retries::default(), Retry::IfReachable), [0; 0]);
        assert_eq!(pauses_ms(Retries::of_reachable(), Retry::Never), [0; 0]);
    }
}
