//! Ranges of user and group numbers of the machine. Each container has one for itself: what breaks out of it is nobody,
//! and nobody of another container either.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::HostError;
use seedbed_model::ReasonCode;

/// Numbers of users and, the same ones, of groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct IdRange {
    /// The number on the machine of what is 0 in the container.
    pub first: u32,
    /// How many numbers there are.
    pub count: u32,
}

impl IdRange {
    /// As many as a container needs: POSIX's `nobody` is number 65534.
    pub const COUNT: u32 = 65_536;

    /// Stands for a range that the machine chooses, and remembers until the container is removed.
    pub const ANY: Self = Self { first: 0, count: 0 };

    /// The machine's own numbers: those of a privileged container.
    pub const MACHINE: Self = Self { first: 0, count: u32::MAX };

    /// Stands for a range of this size that the machine chooses.
    pub const fn any_of(count: u32) -> Self {
        Self { first: 0, count }
    }

    /// How many numbers the machine is to choose; `None` for a range that is given.
    pub(super) fn to_choose(self) -> Option<u32> {
        (self.first == 0 && self != Self::MACHINE).then_some(if self == Self::ANY { Self::COUNT } else { self.count })
    }

    /// This range, or one of the `machine` that none of the `taken` ones overlaps where it is [any](Self::ANY).
    pub fn chosen(self, machine: Self, taken: &[Self]) -> Option<Self> {
        let taken: Vec<Self> = taken.iter().copied().filter(|range| *range != Self::MACHINE).collect();
        self.to_choose().map_or(Some(self), |count| machine.free(count, &taken))
    }

    /// Whether two containers cannot have these ranges. Privileged ones have no range of their own.
    pub fn collides(self, other: Self) -> bool {
        self != Self::MACHINE && other != Self::MACHINE && self.overlaps(other)
    }

    /// Whether two ranges have a number in common.
    pub fn overlaps(self, other: Self) -> bool {
        u64::from(self.first) < other.end() && u64::from(other.first) < self.end()
    }

    /// The first `count` numbers of this range that none of the `taken` ones has; `None` when there are not so many in a row.
    pub fn free(self, count: u32, taken: &[Self]) -> Option<Self> {
        let mut taken = taken.to_vec();
        taken.sort();
        let fits = |first: u32| Self { first, count }.end() <= self.end();
        let mut first = self.first;
        for range in taken {
            let wanted = Self { first, count };
            if wanted.overlaps(range) {
                first = u32::try_from(range.end()).ok()?;
            }
        }
        (count > 0 && fits(first)).then_some(Self { first, count })
    }

    /// The refusal of one container more than the machine has numbers for.
    pub fn exhausted(doing: &str) -> HostError {
        HostError::permanent(doing, ReasonCode::NoIds, "all user ID ranges for containers are in use").hinting(
            "give root a larger range in /etc/subuid and /etc/subgid (`seedbed doctor` shows how), or remove containers",
        )
    }

    /// The number on the machine of a number in the container.
    pub fn outside(self, inside: u32) -> Option<u32> {
        (inside < self.count).then(|| self.first.checked_add(inside)).flatten()
    }

    /// The number in the container of a number on the machine.
    pub fn inside(self, outside: u32) -> Option<u32> {
        outside.checked_sub(self.first).filter(|inside| *inside < self.count)
    }

    fn end(self) -> u64 {
        u64::from(self.first) + u64::from(self.count)
    }
}

impl fmt::Display for IdRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} to {}", self.first, self.end().saturating_sub(1))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const ALL: IdRange = IdRange { first: 1_000_000, count: 1_000_000 };

    /// Pitfall 13: ranges of isolated containers overlapped, and an exact gap was not found.
    #[test]
    fn an_exact_gap_is_found_and_one_too_narrow_is_not() {
        let range = |first, count| IdRange { first, count };
        let taken = [range(1_000_000, 65_536), range(1_131_072, 65_536)];
        assert_eq!(ALL.free(65_536, &taken), Some(range(1_065_536, 65_536)));
        assert_eq!(ALL.free(65_537, &taken), Some(range(1_196_608, 65_537)));
        assert_eq!(ALL.free(1_000_000, &[]), Some(ALL));
        assert_eq!(ALL.free(1_000_001, &[]), None);
        assert_eq!(range(u32::MAX - 9, 20).free(20, &[range(u32::MAX - 9, 10)]), None, "numbers end at 32 bits");
    }

    #[test]
    fn a_range_is_chosen_only_where_none_is_asked_for() {
        let own = IdRange { first: 7, count: 3 };
        assert_eq!(own.chosen(ALL, &[]), Some(own));
        let first = IdRange::ANY.chosen(ALL, &[]).expect("there is room");
        let second = IdRange::ANY.chosen(ALL, &[first]).expect("there is room");
        assert!((first.count, second.count) == (IdRange::COUNT, IdRange::COUNT) && !first.overlaps(second));
        assert_eq!(IdRange::ANY.chosen(ALL, &[ALL]), None);
        assert_eq!(IdRange::any_of(9).chosen(ALL, &[IdRange::MACHINE]), Some(IdRange { count: 9, ..ALL }));
        assert_eq!(IdRange::MACHINE.chosen(ALL, &[ALL]), Some(IdRange::MACHINE));
    }

    #[test]
    fn numbers_are_the_same_there_and_back() {
        assert_eq!(
            (ALL.outside(0), ALL.outside(999_999), ALL.outside(1_000_000)),
            (Some(1_000_000), Some(1_999_999), None)
        );
        assert_eq!((ALL.inside(1_000_001), ALL.inside(999_999), ALL.inside(2_000_000)), (Some(1), None, None));
    }

    proptest! {
        #[test]
        fn ranges_never_overlap_and_as_many_fit_as_there_is_room_for(
            counts in proptest::collection::vec(1_u32..200_000, 1..40),
            gone in proptest::collection::vec(any::<prop::sample::Index>(), 0..20),
        ) {
            let mut taken: Vec<IdRange> = Vec::new();
            for (turn, count) in counts.iter().enumerate() {
                match ALL.free(*count, &taken) {
                    Some(range) => {
                        prop_assert!(taken.iter().all(|other| !other.overlaps(range)), "{range} of {taken:?}");
                        prop_assert!(range.first >= ALL.first && range.end() <= ALL.end());
                        taken.push(range);
                    }
                    None => prop_assert!(largest_gap(&taken) < u64::from(*count), "{count} in {taken:?}"),
                }
                if let Some(index) = gone.get(turn).filter(|_| !taken.is_empty()) {
                    taken.remove(index.index(taken.len()));
                }
            }
        }
    }

    fn largest_gap(taken: &[IdRange]) -> u64 {
        let mut taken = taken.to_vec();
        taken.sort();
        let starts = taken.iter().map(|range| u64::from(range.first)).chain([ALL.end()]);
        let ends = [u64::from(ALL.first)].into_iter().chain(taken.iter().map(|range| range.end()));
        starts.zip(ends).map(|(start, end)| start - end).max().unwrap_or(0)
    }
}
