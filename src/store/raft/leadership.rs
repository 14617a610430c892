//! Who leads and who takes part, as this member knows it.

use openraft::ServerState;
use openraft::metrics::RaftServerMetrics;
use tokio::time::Instant;

use super::types::{Config, peer};
use crate::options::Peer;
use seedbed_model::{Level, LogFault, Term};

/// Who leads, as this member knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leadership {
    /// The leader, if there is one.
    pub leader: Option<Peer>,
    /// The term that this member is in.
    pub term: Term,
    /// Whether this member leads.
    pub is_me: bool,
    /// Since when this is so.
    pub since: Instant,
}

/// One member of the Raft group, as this member sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerStatus {
    /// Its identity and address.
    pub peer: Peer,
    /// The level that it speaks.
    pub level: Level,
    /// Whether it votes.
    pub role: Role,
    /// On the leader: milliseconds since the peer last answered; `None` elsewhere, and for a peer never heard.
    pub silent_ms: Option<u64>,
    /// On the leader: the index of the last committed entry that the peer has confirmed.
    pub confirmed: Option<u64>,
    /// On the leader: what is wrong with the peer's log.
    pub fault: Option<LogFault>,
}

/// Whether a member votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// It votes.
    Voter,
    /// It only follows.
    Learner,
}

impl Leadership {
    /// No leader: the value before Raft has reported one.
    pub fn nobody() -> Self {
        Self { leader: None, term: Term(0), is_me: false, since: Instant::now() }
    }

    pub(super) fn of(metrics: &RaftServerMetrics<Config>) -> Self {
        let is_me = metrics.state == ServerState::Leader && metrics.current_leader == Some(metrics.id);
        // After a restart, the vote of a former leader still names this member as the leader.
        let named = metrics.current_leader.filter(|id| is_me || *id != metrics.id);
        let known = named.and_then(|id| {
            let node = metrics.membership_config.membership().get_node(&id)?;
            Some(peer(id, node))
        });
        Self { leader: known, term: Term(metrics.vote.leader_id.term), is_me, since: Instant::now() }
    }

    pub(super) fn is_equivalent_to(&self, other: &Self) -> bool {
        let Self { leader, term, is_me, since: _ } = self;
        (leader, term, is_me) == (&other.leader, &other.term, &other.is_me)
    }
}
