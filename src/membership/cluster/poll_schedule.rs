//! Spreads out the calls that all members make at once when the leader or another member is silent.
//!
//! Each of them may cost a TLS handshake. If all members polled all, a large cluster would be too busy to elect a leader,
//! and so would never stop polling.

use seedbed_model::MemberId;
use seedbed_service::LocalMember;
use seedbed_store::Role;

/// About how many non-voters poll in one round, however many there are.
const POLLING_MAX: usize = 5;
/// How many members one of them polls in a round.
const POLLED_MAX: usize = 4;

/// In which rounds of a loop a member polls, and whom.
pub struct PollSchedule {
    round: usize,
    next_polled: usize,
}

impl PollSchedule {
    /// The schedule of a member. Each begins at another place.
    pub fn of(member: MemberId) -> Self {
        let offset = usize::try_from(member.0).unwrap_or_default();
        Self { round: offset, next_polled: offset }
    }

    /// Counts a round, and returns whether this member polls in it.
    pub fn begin_round(&mut self, node: &LocalMember) -> bool {
        self.advance(period(node))
    }

    fn advance(&mut self, period: usize) -> bool {
        self.round = self.round.wrapping_add(1);
        self.round.is_multiple_of(period)
    }

    /// The candidates to poll in this round. The next round continues after them.
    pub fn select<T>(&mut self, mut candidates: Vec<T>) -> Vec<T> {
        if candidates.len() > POLLED_MAX {
            let first = self.next_polled % candidates.len();
            self.next_polled = first + POLLED_MAX;
            candidates.rotate_left(first);
            candidates.truncate(POLLED_MAX);
        }
        candidates
    }

    /// All `preferred` candidates, and a selection of the others.
    pub fn select_with<T>(&mut self, candidates: Vec<T>, preferred: impl Fn(&T) -> bool) -> Vec<T> {
        let (mut selected, others): (Vec<T>, Vec<T>) = candidates.into_iter().partition(preferred);
        selected.extend(self.select(others));
        selected
    }
}

/// Whether this member is one of so many non-voters that they take turns.
pub fn takes_turns(node: &LocalMember) -> bool {
    period(node) > 1
}

/// The number of rounds from one poll to the next. Voters poll in each: an outdated one could help to elect a leader.
fn period(node: &LocalMember) -> usize {
    let mut learners = node.store.peers();
    learners.retain(|it| it.role == Role::Learner);
    if learners.iter().any(|it| it.peer.id == node.id) { learners.len().div_ceil(POLLING_MAX) } else { 1 }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn members_poll_in_different_rounds() {
        let mut all: Vec<_> = (1..=100).map(|id| PollSchedule::of(MemberId(id))).collect();
        let mut have_polled = BTreeSet::new();
        for _ in 0..20 {
            let polling: Vec<usize> = (0..100).filter(|index| all[*index].advance(20)).collect();
            assert_eq!(polling.len(), POLLING_MAX);
            have_polled.extend(polling);
        }
        assert_eq!(have_polled.len(), 100);
    }

    #[test]
    fn preferred_candidates_are_polled_in_every_round_and_displace_no_others() {
        let (mut schedule, voters, mut polled) = (PollSchedule::of(MemberId(7)), [3, 40, 98], BTreeSet::new());
        for _ in 0..24 {
            let selected = schedule.select_with((0..99).collect(), |it| voters.contains(it));
            assert_eq!((&selected[..3], selected.len()), (&voters[..], 3 + POLLED_MAX));
            polled.extend(selected);
        }
        assert_eq!(polled.len(), 99);
    }

    #[test]
    fn every_candidate_is_polled_in_the_fewest_rounds() {
        for count in 0..30_usize {
            let (mut schedule, mut polled) = (PollSchedule::of(MemberId(7)), BTreeSet::new());
            for _ in 0..count.div_ceil(POLLED_MAX) {
                let selected: Vec<usize> = schedule.select((0..count).collect());
                assert_eq!(selected.len(), count.min(POLLED_MAX));
                polled.extend(selected);
            }
            assert_eq!(polled.len(), count);
        }
    }
}
