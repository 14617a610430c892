//! Who votes and who stands by, as this member knows it.

use std::collections::BTreeSet;

use crate::api::ApiError;
use crate::kinds::records::maintenance::Evacuation;
use crate::model::{Key, MemberId, MemberName, Object};
use crate::plan::roles::{Candidate, RoleLimits, resigned, standbys};
use crate::service::error::store_failed;
use crate::service::replica::Replica;
use crate::store::{Role, Store};

/// The members and their votes at one moment.
pub struct RoleAssignment {
    members: Vec<Candidate>,
    voters: BTreeSet<MemberId>,
    limits: RoleLimits,
}

impl RoleAssignment {
    /// Reads it. A member is offline after `offline_after_ms` of silence.
    ///
    /// # Errors
    /// When the replica cannot be read.
    pub fn read(replica: &Replica, offline_after_ms: u64) -> Result<Self, ApiError> {
        let (store, liveness) = (replica.store(), replica.liveness());
        let evacuations = store.list(Evacuation::KIND).map_err(store_failed)?;
        let candidate = |record: &Object| {
            let (name, candidate) =
                (MemberName(record.key.name.clone()), Candidate::of(record).considering(&evacuations));
            Candidate {
                is_reachable: liveness.is_reachable(&name),
                is_offline: liveness.silent_ms(&name).is_some_and(|silent_ms| silent_ms >= offline_after_ms),
                is_stopping: store.stopping().contains(candidate.id),
                ..candidate
            }
        };
        let members = replica.members()?.iter().map(candidate).collect();
        let config = store.get(&Key::server()).map_err(store_failed)?.map(|it| it.spec.config()).unwrap_or_default();
        Ok(Self { members, voters: voters(&store), limits: RoleLimits::of(&config) })
    }

    /// The members that are next to get a vote.
    pub fn standbys(&self) -> BTreeSet<MemberId> {
        standbys(&self.members, &self.voters, self.limits)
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
