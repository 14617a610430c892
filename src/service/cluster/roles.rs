//! Who votes and who stands by, as this member knows it.

use std::collections::BTreeSet;

use crate::cluster::member_records::MemberRecords;
use crate::replica::Replica;
use seedbed_model::{MemberId, MemberName, Object};
use seedbed_plan::roles::{Candidate, RoleLimits, resigned, standbys};
use seedbed_store::{Role, Store};

/// The members and their votes at one moment.
pub struct RoleAssignment {
    members: Vec<Candidate>,
    voters: BTreeSet<MemberId>,
    limits: RoleLimits,
}

impl RoleAssignment {
    /// That of these members, with the votes and the liveness that this replica knows now.
    pub fn new(replica: &Replica, records: &MemberRecords) -> Self {
        let (store, liveness, offline_after_ms) = (replica.store(), replica.liveness(), records.offline_after_ms());
        let candidate = |record: &Object| {
            let (name, candidate) =
                (MemberName(record.key.name.clone()), Candidate::of(record).considering(&records.evacuations));
            Candidate {
                is_reachable: liveness.is_reachable(&name),
                is_offline: liveness.silent_ms(&name).is_some_and(|silent_ms| silent_ms >= offline_after_ms),
                is_stopping: store.stopping().contains(candidate.id),
                ..candidate
            }
        };
        let members = records.members.iter().map(candidate).collect();
        Self { members, voters: voters(&store), limits: RoleLimits::of(&records.config) }
    }

    /// The members that are next to get a vote. One that has shut down, or does not answer, is not among them.
    pub fn standbys(&self) -> BTreeSet<MemberId> {
        let absent = |it: &Candidate| it.is_offline || it.is_stopping || !it.is_reachable;
        let members: Vec<Candidate> =
            self.members.iter().map(|it| Candidate { is_offline: absent(it), ..it.clone() }).collect();
        standbys(&members, &self.voters, self.limits)
    }

    /// The voters without a member that stops; `None` when they stay as they are.
    pub fn without(&self, stopping: MemberId, leader: MemberId) -> Option<BTreeSet<MemberId>> {
        resigned(&self.members, &self.voters, leader, self.limits, stopping)
    }
}

/// The members that vote.
pub fn voters(store: &Store) -> BTreeSet<MemberId> {
    store.peers().iter().filter(|it| it.role == Role::Voter).map(|it| it.peer.id).collect()
}
