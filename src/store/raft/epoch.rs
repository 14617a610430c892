//! Epochs: each recovery or restore begins a new history of the cluster, which the members of the old one must not join
//! by Raft's own means. Two of them could elect a leader, and overwrite the new history with theirs.
//!
//! The epoch is the upper part of the Raft term. So it is in every call and on every disk, and a member refuses calls of
//! another epoch before Raft learns their term.

use seedbed_model::{Term, Timestamp};

/// The bits of a term that count the elections within an epoch.
const ELECTION_BITS: u32 = 24;
/// The bits of an epoch that tell members apart which were recovered in the same second.
const MEMBER_BITS: u32 = 8;
/// 2025-01-01, in seconds since 1970.
const ORIGIN_S: i64 = 1_735_689_600;

/// One history of a cluster; 0 until its first recovery. Of two, the greater one holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Epoch(pub u64);

impl Epoch {
    /// The epoch of a term.
    pub fn of(term: Term) -> Self {
        Self(term.0 >> ELECTION_BITS)
    }

    /// The number of a term within its epoch.
    pub fn elections(term: Term) -> u64 {
        term.0 % (1 << ELECTION_BITS)
    }

    /// The epoch that the member at `position` in the member list begins. It follows the clock, because a backup knows
    /// nothing of the recoveries after it.
    #[must_use]
    pub fn next(self, now: Timestamp, position: usize) -> Self {
        let seconds = (now.0 / 1000 - ORIGIN_S).clamp(0, i64::from(i32::MAX)).cast_unsigned();
        Self((seconds.max((self.0 >> MEMBER_BITS) + 1) << MEMBER_BITS) + position as u64 % (1 << MEMBER_BITS))
    }

    pub(crate) fn first_term(self) -> u64 {
        self.0 << ELECTION_BITS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_recovery_wins_and_no_two_members_begin_the_same_epoch() {
        let at = |seconds: i64| Timestamp((ORIGIN_S + seconds) * 1000);
        let first = Epoch(0).next(at(100), 2);
        assert_ne!(first, Epoch(0).next(at(100), 1));
        assert!(Epoch(0).next(at(101), 0) > first, "the same backup, restored again");
        assert!(first.next(Timestamp(0), 0) > first, "a clock that is behind");
        let term = Term(first.first_term() + 7);
        assert_eq!((Epoch::of(term), Epoch::elections(term)), (first, 7));
    }
}
