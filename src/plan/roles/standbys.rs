//! Which members stand by: they are the next to get a vote. Every member follows the whole log, so the role needs no
//! change of the Raft group, and each member computes it by itself.

use std::collections::BTreeSet;

use super::candidate::{Candidate, RoleLimits};
use seedbed_model::MemberId;

/// The standbys beside these voters: not offline, and spread so that many failure domains have a replacement.
pub fn standbys(members: &[Candidate], voters: &BTreeSet<MemberId>, limits: RoleLimits) -> BTreeSet<MemberId> {
    let n_in_domain_of = |member: &Candidate, among: &BTreeSet<MemberId>| {
        members.iter().filter(|it| among.contains(&it.id) && it.failure_domain == member.failure_domain).count()
    };
    let mut chosen: BTreeSet<MemberId> = BTreeSet::new();
    while chosen.len() < limits.standbys_max {
        let able = members.iter().filter(|it| it.may_vote() && !it.is_offline);
        let free = able.filter(|it| !voters.contains(&it.id) && !chosen.contains(&it.id));
        let best =
            free.min_by_key(|it| (it.preference, n_in_domain_of(it, &chosen), n_in_domain_of(it, voters), it.id));
        let Some(best) = best else { break };
        chosen.insert(best.id);
    }
    chosen
}
