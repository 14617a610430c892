//! The members as the leader sees them: their records, and when Raft last heard from them.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_kinds::member::id_of;
use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_kinds::server::offline_threshold_ms;
use seedbed_model::{
    CollectMap as _, Config, Key, LastSeen, Liveness, MemberId, MemberLiveness, MemberName, Object, Phase,
    SILENT_MS_MAX, Timestamp, millis,
};
use seedbed_plan::roles::Candidate;
use seedbed_store::{Leadership, PeerStatus, Role, Store, StoreError};

/// All members, and which of them vote.
pub struct MemberSet {
    pub(super) leader: MemberId,
    pub(super) voters: BTreeSet<MemberId>,
    members: Vec<Entry>,
}

struct Entry {
    name: MemberName,
    silent_ms: u64,
    candidate: Candidate,
}

impl MemberSet {
    /// Reads the current members; `None` when this member no longer leads.
    pub fn read(store: &Store, leadership: &Leadership, config: &Config) -> Result<Option<Self>, StoreError> {
        let Some(leader) = leadership.leader.as_ref().map(|leader| leader.id) else { return Ok(None) };
        let peers: BTreeMap<MemberId, PeerStatus> = store.peers().into_iter().map(|it| (it.peer.id, it)).collect_map();
        let leading_ms = millis(leadership.since.elapsed());
        let records = store.list(Key::MEMBER)?;
        let joined = records.iter().filter(|record| record.phase == Phase::Created);
        let evacuations = store.list(Evacuation::KIND)?;
        let members = joined
            .map(|record| entry(store, record, &peers, leader, leading_ms, offline_threshold_ms(config)))
            .map(|it| Entry { candidate: it.candidate.considering(&evacuations), ..it })
            .collect();
        let is_voter = |peer: &&PeerStatus| peer.role == Role::Voter;
        let voters = peers.values().filter(is_voter).map(|peer| peer.peer.id).collect();
        Ok(Some(Self { leader, voters, members }))
    }

    pub(super) fn candidates(&self) -> Vec<Candidate> {
        self.members.iter().map(|member| member.candidate.clone()).collect()
    }

    /// The name of the member that leads, which is this one.
    pub(super) fn me(&self) -> Option<&MemberName> {
        self.members.iter().find(|member| member.candidate.id == self.leader).map(|member| &member.name)
    }

    /// For how long each member has been silent. If a new leader has not heard a member yet, the member counts as
    /// silent since that leader took over, and as reachable until then.
    pub fn seen(&self) -> BTreeMap<MemberName, MemberLiveness> {
        let seen = |member: &Entry| MemberLiveness {
            silent_ms: member.silent_ms,
            reachable: member.silent_ms <= SILENT_MS_MAX,
        };
        self.members.iter().map(|member| (member.name.clone(), seen(member))).collect_map()
    }

    /// The liveness for a decision that is made once: a member that a new leader has not heard yet counts as reachable.
    pub(super) fn presumed_liveness(&self, at: Timestamp) -> Liveness {
        let mut liveness = self.liveness(at);
        liveness.members.values_mut().for_each(|seen| seen.reachable = at.since_ms(seen.heard) <= SILENT_MS_MAX);
        liveness
    }

    pub(super) fn liveness(&self, at: Timestamp) -> Liveness {
        let seen = |member: &Entry| LastSeen {
            heard: Timestamp(at.0.saturating_sub_unsigned(member.silent_ms)),
            reachable: member.candidate.is_reachable,
        };
        Liveness { at, members: self.members.iter().map(|member| (member.name.clone(), seen(member))).collect_map() }
    }
}

fn entry(
    store: &Store,
    record: &Object,
    peers: &BTreeMap<MemberId, PeerStatus>,
    leader: MemberId,
    leading_ms: u64,
    offline_ms: u64,
) -> Entry {
    let id = id_of(record);
    let heard_ms = peers.get(&id).and_then(|peer| peer.silent_ms);
    let silent_ms = if id == leader { 0 } else { heard_ms.unwrap_or(leading_ms) };
    let is_stopping = store.stopping().contains(id);
    let candidate = Candidate {
        is_reachable: id == leader || heard_ms.is_some_and(|silent_ms| silent_ms <= SILENT_MS_MAX),
        // Who has announced its stop is not waited for: its hand-over may have failed.
        is_offline: silent_ms > if is_stopping { SILENT_MS_MAX } else { offline_ms },
        is_stopping,
        ..Candidate::of(record)
    };
    Entry { name: MemberName(record.key.name.clone()), silent_ms, candidate }
}
