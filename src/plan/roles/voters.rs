//! Which members vote: a few, spread over failure domains. A change never leads to a set of voters that has no
//! majority.

use std::collections::{BTreeMap, BTreeSet};

use super::candidate::{Candidate, RoleLimits};
use super::standbys::standbys;
use seedbed_model::{CollectMap as _, MemberId};

/// The fewest voters of which one may fail.
const TOLERANT_VOTERS: usize = 3;

/// The next set of voters, or `None` while `current` is right or no safe change is possible.
///
/// Each call makes one step: first it replaces a voter that has left or is offline, then it corrects the number of
/// voters, then it follows the roles that were given by hand, then it spreads the voters. `leader` keeps its vote as
/// long as it is a member. A set is returned only when a majority of `current` and a majority of the new set answer,
/// because both have to commit the change.
pub fn voters(
    members: &[Candidate],
    current: &BTreeSet<MemberId>,
    leader: MemberId,
    limits: RoleLimits,
) -> Option<BTreeSet<MemberId>> {
    let candidates = Candidates::new(members, current, leader, limits);
    candidates.staying_leader()?;
    let next = candidates
        .without_gone(current)
        .or_else(|| candidates.without_offline(current))
        .or_else(|| candidates.of_right_size(current, limits))
        .or_else(|| candidates.as_preferred(current))
        .or_else(|| candidates.spread(current))?;
    candidates.if_safe(current, next)
}

/// The voters without `stopping`; `None` when it has no vote, or has to keep it.
pub fn resigned(
    members: &[Candidate],
    current: &BTreeSet<MemberId>,
    leader: MemberId,
    limits: RoleLimits,
    stopping: MemberId,
) -> Option<BTreeSet<MemberId>> {
    let candidates = Candidates::new(members, current, leader, limits);
    let mut next = current.clone();
    next.take(&stopping)?;
    next.extend(candidates.best_new(&next).filter(|_| next.len().is_multiple_of(2)));
    // An even number of voters tolerates no more failures than the same voters with a silent one.
    candidates.if_safe(current, next).filter(|next| !next.len().is_multiple_of(2))
}

/// The member that takes the lead because the roles ask for the vote of `leader`, which only another leader can take.
pub fn better_leader(
    members: &[Candidate],
    current: &BTreeSet<MemberId>,
    leader: MemberId,
    limits: RoleLimits,
) -> Option<MemberId> {
    let candidates = Candidates::new(members, current, leader, limits);
    let own = candidates.staying_leader()?;
    let better = || members.iter().filter(|member| member.is_available() && member.preference < own.preference);
    let is_wanted = !own.may_vote() || better().any(|member| !current.contains(&member.id));
    let next = better().min_by_key(|member| (!current.contains(&member.id), member.preference, member.id))?;
    (is_wanted && candidates.has_majority(current, Candidate::is_available)).then_some(next.id)
}

struct Candidates<'a> {
    members: BTreeMap<MemberId, &'a Candidate>,
    standbys: BTreeSet<MemberId>,
    /// Whether members with the role `database-client` have to vote, because the others are too few.
    needs_clients: bool,
    leader: MemberId,
}

impl<'a> Candidates<'a> {
    fn new(members: &'a [Candidate], current: &BTreeSet<MemberId>, leader: MemberId, limits: RoleLimits) -> Self {
        let standbys = standbys(members, current, limits);
        let needs_clients = members.iter().filter(|member| member.may_vote()).count() < TOLERANT_VOTERS;
        Self {
            members: members.iter().map(|member| (member.id, member)).collect_map(),
            standbys,
            needs_clients,
            leader,
        }
    }

    /// A leader without a record has not written it yet, or is about to transfer the leadership, as one that stops is.
    fn staying_leader(&self) -> Option<&'a Candidate> {
        self.members.get(&self.leader).copied().filter(|leader| !leader.is_stopping)
    }

    fn may_vote(&self, member: &Candidate) -> bool {
        member.may_vote() || self.needs_clients
    }

    fn without_gone(&self, current: &BTreeSet<MemberId>) -> Option<BTreeSet<MemberId>> {
        let gone = current.iter().find(|id| !self.members.contains_key(id))?;
        let mut next = current.clone();
        next.remove(gone);
        next.extend(self.best_new(&next));
        (!next.is_empty()).then_some(next)
    }

    /// Without a replacement, an offline voter stays: fewer voters would not make a majority more likely.
    fn without_offline(&self, current: &BTreeSet<MemberId>) -> Option<BTreeSet<MemberId>> {
        let is_offline = |id: &&MemberId| self.members.get(id).is_some_and(|member| member.is_offline);
        let offline = current.iter().filter(|id| **id != self.leader).find(is_offline)?;
        let mut next = current.clone();
        next.remove(offline);
        let new = self.best_new(&next)?;
        next.insert(new);
        Some(next)
    }

    fn of_right_size(&self, current: &BTreeSet<MemberId>, limits: RoleLimits) -> Option<BTreeSet<MemberId>> {
        let voters_max = limits.voters_max.clamp(1, if self.needs_clients { TOLERANT_VOTERS } else { usize::MAX });
        let eligible = || self.members.values().filter(|member| self.may_vote(member) || member.id == self.leader);
        let able = eligible().filter(|member| current.contains(&member.id) || member.is_available()).count();
        let wanted = odd(able.min(voters_max));
        let mut next = current.clone();
        // This goes to the final size at once: an even number in between would need one more member for a majority.
        while next.len() < wanted {
            next.insert(self.best_new(&next)?);
        }
        let wanted_at_most = odd(eligible().count().min(voters_max));
        while next.len() > wanted_at_most {
            let worst = self.worst_first(&next).first()?.id;
            next.remove(&worst);
        }
        (next != *current).then_some(next)
    }

    /// Moves one vote to a member whose roles ask for it more.
    fn as_preferred(&self, current: &BTreeSet<MemberId>) -> Option<BTreeSet<MemberId>> {
        self.exchange(current, |old, new, _| new.preference < old.preference)
    }

    /// Moves one vote into a domain that has fewer.
    fn spread(&self, current: &BTreeSet<MemberId>) -> Option<BTreeSet<MemberId>> {
        self.exchange(current, |old, new, rest| {
            new.preference == old.preference && self.n_in_domain_of(new, rest) < self.n_in_domain_of(old, rest)
        })
    }

    /// Replaces the first voter for which `is_better` holds: it is given that voter, the best replacement and the rest.
    fn exchange(
        &self,
        current: &BTreeSet<MemberId>,
        is_better: impl Fn(&Candidate, &Candidate, &BTreeSet<MemberId>) -> bool,
    ) -> Option<BTreeSet<MemberId>> {
        self.worst_first(current).into_iter().find_map(|old| {
            let mut next = current.clone();
            next.remove(&old.id);
            let new = *self.members.get(&self.best_new(&next)?)?;
            let is_better = is_better(old, new, &next);
            next.insert(new.id);
            is_better.then_some(next)
        })
    }

    /// The member that would serve best as one more voter: by its roles, then by the voters in its domain, then a standby.
    fn best_new(&self, voters: &BTreeSet<MemberId>) -> Option<MemberId> {
        let free =
            self.members.values().filter(|it| it.is_available() && self.may_vote(it) && !voters.contains(&it.id));
        free.min_by_key(|it| (it.preference, self.n_in_domain_of(it, voters), !self.standbys.contains(&it.id), it.id))
            .map(|member| member.id)
    }

    /// The voters besides the leader, beginning with the one that is missed least.
    fn worst_first(&self, voters: &BTreeSet<MemberId>) -> Vec<&'a Candidate> {
        let others = voters.iter().filter(|id| **id != self.leader);
        let mut others: Vec<&'a Candidate> = others.filter_map(|id| self.members.get(id).copied()).collect();
        others.sort_by_key(|it| {
            (!it.may_vote(), !it.is_available(), it.preference, self.n_in_domain_of(it, voters), it.id)
        });
        others.reverse();
        others
    }

    fn n_in_domain_of(&self, member: &Candidate, voters: &BTreeSet<MemberId>) -> usize {
        let same =
            |id: &&MemberId| self.members.get(id).is_some_and(|other| other.failure_domain == member.failure_domain);
        voters.iter().filter(same).count()
    }

    /// A member that stops still helps to commit the change, but the new voters must do without it.
    fn if_safe(&self, current: &BTreeSet<MemberId>, next: BTreeSet<MemberId>) -> Option<BTreeSet<MemberId>> {
        let can_commit = self.has_majority(current, |member| member.is_reachable);
        (can_commit && self.has_majority(&next, Candidate::is_available)).then_some(next)
    }

    fn has_majority(&self, voters: &BTreeSet<MemberId>, counts: impl Fn(&Candidate) -> bool) -> bool {
        let answers = |id: &&MemberId| **id == self.leader || self.members.get(*id).copied().is_some_and(&counts);
        voters.iter().filter(answers).count() > voters.len() / 2
    }
}

/// The largest odd number up to `n`: an even number of voters needs one more for a majority, and tolerates no more
/// failures.
fn odd(n: usize) -> usize {
    if n.is_multiple_of(2) { n.saturating_sub(1) } else { n }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_kinds::member::VotePreference;

    const LIMITS: RoleLimits = RoleLimits { voters_max: 3, standbys_max: 2 };

    fn ids(numbers: &[u64]) -> BTreeSet<MemberId> {
        numbers.iter().copied().map(MemberId).collect()
    }

    /// Members as `1a 2a! 3b?`: id, domain, `?` for one that does not answer, `!` for one that is offline, `.`
    /// for one that stops; `+` in front is `control-plane`, and `-` is `database-client`.
    fn members(text: &str) -> Vec<Candidate> {
        let member = |word: &str| {
            let id = word.chars().filter(char::is_ascii_digit).collect::<String>().parse().expect("an id");
            let failure_domain = word.chars().filter(char::is_ascii_alphabetic).collect();
            let is_offline = word.ends_with('!');
            Candidate {
                id: MemberId(id),
                failure_domain,
                is_reachable: !is_offline && !word.ends_with('?'),
                is_offline,
                is_stopping: word.ends_with('.'),
                preference: match word.chars().next() {
                    Some('+') => VotePreference::First,
                    Some('-') => VotePreference::Never,
                    _ => VotePreference::Usual,
                },
            }
        };
        text.split_whitespace().map(member).collect()
    }

    fn next(text: &str, current: &[u64], voters_max: usize) -> Option<Vec<u64>> {
        let current = current.iter().copied().map(MemberId).collect();
        let next = voters(&members(text), &current, MemberId(1), RoleLimits { voters_max, ..LIMITS })?;
        Some(next.into_iter().map(|id| id.0).collect())
    }

    #[test]
    fn voters_move_one_safe_step_at_a_time() {
        for (why, text, current, voters_max, wanted) in [
            ("one member is enough for itself", "1a", &[1][..], 3, None),
            ("two members would need both", "1a 2a", &[1], 3, None),
            ("three members all vote", "1a 2a 3a", &[1], 3, Some(vec![1, 2, 3])),
            ("a silent member does not become a voter", "1a 2a 3a?", &[1], 3, None),
            ("nothing moves without need", "1a 2a 3a 4a", &[1, 2, 3], 3, None),
            ("five may vote when asked for", "1a 2a 3a 4a 5a", &[1, 2, 3], 5, Some(vec![1, 2, 3, 4, 5])),
            ("an even limit counts as one less", "1a 2a 3a 4a", &[1, 2, 3], 4, None),
            ("an offline voter is replaced", "1a 2a 3a! 4a", &[1, 2, 3], 3, Some(vec![1, 2, 4])),
            ("a moment of silence replaces nobody", "1a 2a 3a? 4a", &[1, 2, 3], 3, None),
            ("an offline voter without a replacement stays", "1a 2a 3a!", &[1, 2, 3], 3, None),
            ("without a majority nothing is tried", "1a 2a! 3a! 4a", &[1, 2, 3], 3, None),
            ("a voter that left is replaced", "1a 2a 4a", &[1, 2, 3], 3, Some(vec![1, 2, 4])),
            ("a voter that left without a replacement is dropped", "1a 2a", &[1, 2, 3], 3, Some(vec![1, 2])),
            ("and then two become one", "1a 2a", &[1, 2], 3, Some(vec![1])),
            ("a lower limit takes votes away, not the leader's", "1a 2a 3a", &[1, 2, 3], 1, Some(vec![1])),
            ("votes spread over domains", "1a 2a 3a 4b", &[1, 2, 3], 3, Some(vec![1, 2, 4])),
            ("new voters come from other domains", "1a 2a 3b 4c", &[1], 3, Some(vec![1, 3, 4])),
            ("the replacement fills the domain that lost", "1a 2b 3c! 4a 5c", &[1, 2, 3], 3, Some(vec![1, 2, 5])),
            ("no domain has most votes", "1a 2a 3a 4b 5c 6c", &[1, 2, 3, 4, 5], 5, Some(vec![1, 2, 4, 5, 6])),
            ("a standby comes before a spare", "1a 2b 3c! 4c 5d 6e", &[1, 2, 3], 3, Some(vec![1, 2, 5])),
            ("a member that stops does not get its vote back", "1a 2a +3b. 4a", &[1, 2, 4], 3, None),
            ("a leader that stops does not undo its hand-over", "1a. 2a", &[1, 2], 3, None),
            ("a client gives its vote away", "1a -2b 3a 4a", &[1, 2, 3], 3, Some(vec![1, 3, 4])),
            ("no role leaves a single voter", "1a 2a -3a", &[1, 2, 3], 3, None),
            ("clients fill up to three only", "1a 2a -3a -4a -5a", &[1], 5, Some(vec![1, 2, 3])),
            ("a client replaces nobody", "1a 2a 3a! -4a", &[1, 2, 3], 3, None),
            ("a client keeps a vote that is needed", "1a -2a 3a! 4a!", &[1, 2, 3], 3, None),
            ("the control plane comes before domains", "1a 2b 3c +4a", &[1, 2, 3], 3, Some(vec![1, 2, 4])),
        ] {
            assert_eq!(next(text, current, voters_max), wanted, "{why}");
        }
    }

    #[test]
    fn standbys_are_limited_online_and_spread() {
        let members = members("1a 2b 3c 4a! -5b 6a 7a 8b");
        let of = |standbys_max| standbys(&members, &ids(&[1, 2, 3]), RoleLimits { standbys_max, ..LIMITS });
        assert_eq!([of(0), of(2), of(5)], [ids(&[]), ids(&[6, 8]), ids(&[6, 7, 8])]);
    }

    #[test]
    fn a_vote_is_handed_to_a_member_that_stays() {
        let of =
            |text: &str, current: &[u64]| resigned(&members(text), &ids(current), MemberId(1), LIMITS, MemberId(2));
        assert_eq!(of("1a 2a. 3a 4a. 5a", &[1, 2, 3]), Some(ids(&[1, 3, 5])));
        assert_eq!(of("1a 2a. 3a", &[1, 2, 3]), None);
        assert_eq!(of("1a 2a.", &[1, 2]), Some(ids(&[1])));
    }

    #[test]
    fn the_lead_moves_only_when_the_vote_of_the_leader_is_wanted() {
        let of = |text: &str| better_leader(&members(text), &ids(&[1, 2, 3]), MemberId(1), LIMITS).map(|id| id.0);
        assert_eq!([of("-1a 2a? 3a"), of("1a +2a +3a +4a")], [Some(3), Some(2)]);
        assert_eq!([of("1a +2a 3a"), of("-1a -2a -3a"), of("-1a 2a! 3a! 4a")], [None; 3]);
    }

    #[test]
    fn repeated_steps_end() {
        for text in
            ["1a 2a 3b 4b 5c 6c", "1a 2b 3a! 4c? 5a", "1a 2a 3a 4a!", "1a 2b", "-1a -2b +3a +4a 5c", "-1a -2a -3a"]
        {
            let members = members(text);
            let mut current: BTreeSet<MemberId> = [1, 2, 9].map(MemberId).into();
            let mut n_steps = 0;
            while let Some(next) = voters(&members, &current, MemberId(1), LIMITS) {
                assert!(next.contains(&MemberId(1)), "{text}: the leader lost its vote");
                current = next;
                n_steps += 1;
                assert!(n_steps < 10, "{text}: it never ends");
            }
        }
    }
}
