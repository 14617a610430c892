//! The suspension of a source. It is stored as the time of its end.

use std::time::Duration;

use seedbed_model::Timestamp;

const YEAR: Duration = Duration::from_secs(365 * 24 * 3600);

/// For how long a source applies nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Suspension {
    /// Until this time.
    Until(Timestamp),
    /// Until a person resumes it, as after a rollback. Its last set is no longer in force.
    UntilResumed,
}

impl Suspension {
    /// The suspension with this stored end, if it still lasts.
    pub fn read(end: Option<Timestamp>, now: Timestamp) -> Option<Self> {
        let end = end.filter(|end| *end > now)?;
        Some(if end > now.after(5 * YEAR) { Self::UntilResumed } else { Self::Until(end) })
    }

    /// The end to store. Every release takes one that is ten years ahead for none.
    pub fn stored_end(self, now: Timestamp) -> Timestamp {
        match self {
            Self::Until(end) => end,
            Self::UntilResumed => now.after(10 * YEAR),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_suspension_is_read_for_as_long_as_it_lasts() {
        let now = Timestamp(1_800_000_000_000);
        let read_later =
            |suspension: Suspension, time| Suspension::read(Some(suspension.stored_end(now)), now.after(time));
        let for_a_year = Suspension::Until(now.after(YEAR));
        assert_eq!(read_later(for_a_year, YEAR / 2), Some(for_a_year));
        assert_eq!(read_later(for_a_year, YEAR), None);
        assert_eq!(read_later(Suspension::UntilResumed, YEAR), Some(Suspension::UntilResumed));
        assert_eq!(Suspension::read(None, now), None);
    }
}
