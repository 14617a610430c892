//! The input of decisions about maintenance.

use std::collections::BTreeSet;

use crate::requests::{ApiRequest, Stamp};
use seedbed_kinds::Resource as _;
use seedbed_kinds::cluster_group::ClusterGroup;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::member::{VotePreference, id_of};
use seedbed_kinds::profile::Profile;
use seedbed_kinds::project::Project;
use seedbed_kinds::records::maintenance::{Evacuation, Finalization, RollingRestart};
use seedbed_kinds::replication::Replication;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::storage_volume::StorageVolume;
use seedbed_model::{ClusterState, Key, KindName, Liveness, MemberId, MemberName, ReadSet};

/// The cluster at one moment.
#[derive(Clone, Debug)]
pub struct Situation {
    /// What is stored.
    pub state: ClusterState,
    /// Which members answer.
    pub liveness: Liveness,
    /// `cluster.offline_threshold`.
    pub offline_after_ms: u64,
    /// The members that vote.
    pub voters: BTreeSet<MemberId>,
    /// The member that decides.
    pub here: MemberName,
    /// The time, and who asks.
    pub stamp: Stamp,
}

impl Situation {
    /// The read set of decisions that look at no instance.
    pub fn of_members() -> ReadSet {
        let kinds = [Key::MEMBER, Evacuation::KIND].map(KindName::from).into();
        let keys = [Key::server(), Key::membership(), RollingRestart::key(), Finalization::key()].into();
        ReadSet { kinds, keys, ..ReadSet::default() }
    }

    /// The read set of all others.
    pub fn of_instances() -> ReadSet {
        let mut reads = Self::of_members();
        let kinds = [
            Instance::KIND,
            Profile::KIND,
            Project::KIND,
            StoragePool::KIND,
            StorageVolume::KIND,
            ClusterGroup::KIND,
            Replication::KIND,
        ];
        reads.kinds.extend(kinds.map(KindName::from));
        reads
    }

    /// The name of a member; `None` when it has left.
    pub fn name_of(&self, id: MemberId) -> Option<MemberName> {
        self.state.of_kind(Key::MEMBER).find(|it| id_of(it) == id).map(|it| MemberName(it.key.name.clone()))
    }

    /// Whether a member answers.
    pub fn answers(&self, member: &MemberName) -> bool {
        *member == self.here || self.liveness.is_reachable(member)
    }

    /// Whether a member has been silent for longer than an election or a restart takes.
    pub fn is_offline(&self, member: &MemberName) -> bool {
        !self.answers(member) && self.liveness.silent_ms(member).is_some_and(|ms| ms >= self.offline_after_ms)
    }

    /// Why the others would have no quorum without a member. Evacuated ones may be switched off at any moment.
    pub fn quorum_risk(&self, member: MemberId) -> Option<String> {
        let name = self.name_of(member).filter(|_| self.voters.contains(&member))?;
        let absence = |other: MemberName| match Evacuation::of(&self.state, &other) {
            _ if !self.answers(&other) => Some(format!("; {other} does not answer")),
            Some(evacuation) if evacuation.is_cordoned() => Some(format!("; {other} is evacuated")),
            Some(_) | None => None,
        };
        let others = self.voters.iter().filter(|id| **id != member).filter_map(|id| self.name_of(*id));
        let absent: Vec<String> = others.filter_map(absence).collect();
        let (all, left) = (self.voters.len(), self.voters.len() - 1 - absent.len());
        (left + self.n_replacements() <= all / 2).then(|| {
            format!("without {name} the cluster would have no quorum ({left} of {all} voters{})", absent.concat())
        })
    }

    /// The number of members that could take over a vote.
    pub(super) fn n_replacements(&self) -> usize {
        let is_free = |name: &&MemberName| {
            let record = self.state.get(&Key::member(name));
            record
                .is_some_and(|it| !self.voters.contains(&id_of(it)) && VotePreference::of(it) != VotePreference::Never)
                && self.answers(name)
                && Evacuation::of(&self.state, name).is_none_or(|it| !it.is_cordoned())
        };
        self.state.members().iter().filter(is_free).count()
    }

    pub(super) fn request<'a>(&'a self, key: &'a Key) -> ApiRequest<'a> {
        ApiRequest { state: &self.state, liveness: &self.liveness, here: &self.here, key, stamp: self.stamp.clone() }
    }
}
