//! How old this member's copy of the state is. No timer is needed: the store records when it hears the leader, and
//! computes the age on request.

use std::time::Duration;

use openraft::RaftMetrics;
use openraft::async_runtime::{Instant as _, WatchReceiver as _};
use openraft::raft::AppendEntriesRequest;
use tokio::time::Instant;

use super::error::StoreError;
use super::inner::Inner;
use super::leader_contact::ContactTimes;
use super::raft::messages::AppendReply;
use super::raft::types::Config;
use seedbed_model::{SILENT_MS_MAX, StaleReason};

/// How old a member's copy of the state is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Freshness {
    /// The time since the copy was last known to be current; `None` if it never was since the store was opened.
    pub age: Option<Duration>,
    /// How long the store has been open.
    pub open_for: Duration,
    /// What is missing for a current copy; `None` while it is current.
    pub lack: Option<StaleReason>,
}

/// The commit index of an append, if it is reliable. A leader that has not committed an entry of its own does not know
/// yet what its predecessors had committed. One of them may have led in the same term.
pub(super) fn committed(request: &AppendEntriesRequest<Config>) -> Option<u64> {
    request.leader_commit.filter(|id| id.leader_id == request.vote.leader_id).map(|id| id.index)
}

/// Records an append from the leader, unless the answer was that a newer leader exists.
pub(super) fn heard(store: &Inner, committed: Option<u64>, answer: &AppendReply) {
    if !matches!(answer, AppendReply::HigherVote(_)) {
        let applied = store.machine.progress().borrow().index();
        store.contact.lock().record_append(Instant::now(), committed, applied);
    }
}

/// How old the copy is.
pub(super) fn freshness(store: &Inner) -> Freshness {
    let (leads, term) = {
        let leadership = store.leadership.borrow();
        (leadership.is_me, leadership.term.0)
    };
    let applied = store.machine.progress().borrow().applied;
    // Until it has applied an entry of its own, a leader may lack what its predecessors had committed.
    let has_all = applied.is_some_and(|id| (id.leader_id.term, id.leader_id.node_id) == (term, store.me.id.0));
    let acknowledged = if leads && has_all { acknowledged(&store.raft.metrics().borrow_watched()) } else { None };
    let ContactTimes { heard, present, .. } = {
        let mut times = store.contact.lock();
        times.settle(applied.map_or(0, |id| id.index));
        acknowledged.into_iter().for_each(|at| times.lead(at));
        *times
    };
    let is_recent = |at: Instant| at.elapsed() <= Duration::from_millis(SILENT_MS_MAX);
    let lack = match present {
        _ if store.failure.check().is_err() => Some(StaleReason::Store),
        Some(at) if is_recent(at) => None,
        _ if leads => Some(StaleReason::Quorum),
        _ if heard.is_some_and(is_recent) => Some(StaleReason::Entries),
        _ => Some(StaleReason::Leader),
    };
    Freshness { age: present.map(|at| at.elapsed()), open_for: store.contact.opened.elapsed(), lack }
}

/// The error of a call that no leader has answered.
pub(super) fn no_leader(store: &Inner) -> StoreError {
    let Freshness { age, open_for, .. } = freshness(store);
    StoreError::NoLeader { age: age.unwrap_or(open_for) }
}

/// When most voters last acknowledged this leader. While one set of voters replaces another, both need a majority.
fn acknowledged(metrics: &RaftMetrics<Config>) -> Option<Instant> {
    let now = Instant::now();
    let at = |id: &u64| match *id == metrics.id {
        true => Some(now),
        false => metrics
            .heartbeat
            .as_ref()?
            .get(id)
            .copied()
            .flatten()
            .and_then(|at| now.checked_sub(at.into_inner().elapsed())),
    };
    let most = |voters: &std::collections::BTreeSet<u64>| {
        let mut times: Vec<Option<Instant>> = voters.iter().map(at).collect();
        times.sort_unstable_by(|one, other| other.cmp(one));
        times.get(voters.len() / 2).copied().flatten()
    };
    metrics.membership_config.membership().get_joint_config().iter().map(most).min().flatten()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::codec::log_id;
    use crate::raft::types::Vote;

    #[test]
    fn a_leader_knows_what_is_committed_once_that_is_its_own() {
        let request = |by| AppendEntriesRequest {
            vote: Vote::new_committed(4, 3),
            prev_log_id: None,
            entries: Vec::new(),
            leader_commit: Some(log_id(4, by, 17)),
        };
        let another = committed(&request(1));
        assert_eq!(another, None, "openraft's votes count within a term too: two may lead in it, one after the other");
        assert_eq!(committed(&request(3)), Some(17));
    }
}
