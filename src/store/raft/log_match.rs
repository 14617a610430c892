//! Detects logs of members that contradict the log of the leader.
//!
//! Raft relies on the disks. A member whose disk was restored from an old copy has lost entries that it confirmed. When
//! such a member and one that lags elect a leader, that leader's log lacks entries that were acknowledged and applied
//! elsewhere. Both cases are detected and reported here, and repaired where that is safe:
//!
//! - The leader detects a follower whose log ends before an entry that the follower had confirmed to it, or to an
//!   earlier leader that has told the members. It sends the missing entries again, or a snapshot. This goes unnoticed
//!   when all members that knew what the follower had confirmed have restarted since: the follower's own record was
//!   restored along with its log.
//! - A follower detects a leader that has a different entry at an index that the follower has applied, in its log or in
//!   the snapshot that it sends. The applied state cannot be undone, and openraft would continue from it or overwrite it:
//!   the store stops. What it never applied may differ.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use openraft::raft::AppendEntriesRequest;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;

use super::messages::{AppendReply, last_entry};
use super::types::{Config, Vote};
use seedbed_model::{LogFault, MemberId, millis};

/// A member that answers, but stores no entries for this time, is stuck.
const STUCK_AFTER: Duration = Duration::from_secs(10);
/// A refusal is reported after this time. A member also refuses for a moment while it stops, or switches its database in a join.
const REFUSING_AFTER: Duration = Duration::from_secs(5);

type Request = AppendEntriesRequest<Config>;
type Response = AppendReply;

/// What this member knows about the logs of the other members.
#[derive(Clone, Default)]
pub struct Replicas(Arc<Mutex<Logs>>);

#[derive(Default)]
struct Logs {
    /// Known as the leader.
    replicas: BTreeMap<u64, Replica>,
    /// The last committed entry that each member had confirmed to earlier leaders, as far as those reported it. No
    /// leader may truncate these entries.
    confirmed_before: BTreeMap<u64, u64>,
}

#[derive(Default)]
struct Replica {
    /// The vote under which the rest was recorded: another leader may rightly have truncated uncommitted entries.
    vote: Option<Vote>,
    /// The last entry that it confirmed.
    confirmed: u64,
    /// Since when it has not confirmed the entries that were sent.
    behind_since: Option<Instant>,
    /// When it was found to have lost entries, and the last entry that it had confirmed.
    put_back: Option<(Instant, u64)>,
    /// Since when it has refused appends or snapshots, and its last error.
    refusal: Option<(Instant, String)>,
}

impl Replicas {
    /// Records the answer to an append or a heartbeat.
    pub fn answered(&self, id: u64, request: &Request, response: &Response) {
        let sent = last_entry(request).map_or(0, |id| id.index);
        let mut logs = self.lock();
        let Logs { replicas, confirmed_before } = &mut *logs;
        let replica = replicas.entry(id).or_default();
        if replica.vote != Some(request.vote) {
            *replica = Replica { vote: Some(request.vote), ..Replica::default() };
        }
        replica.refusal = None;
        match response {
            Response::Success => replica.confirm(sent),
            Response::PartialSuccess(last) => replica.confirm(last.map_or(0, |id| id.index)),
            Response::Conflict => {
                let previous = request.prev_log_id.map_or(0, |id| id.index);
                replica.behind_since.get_or_insert_with(Instant::now);
                let confirmed = confirmed_before.get(&id).map_or(0, |before| *before).max(replica.confirmed);
                if previous <= confirmed && previous > 0 {
                    tracing::warn!(
                        member = id,
                        "this member lost entries of its log, up to {confirmed}, which it had confirmed: it was put back \
                         to an old copy of its disk. It is sent what is missing",
                    );
                    replica.put_back = Some((Instant::now(), confirmed));
                    replica.confirmed = 0;
                    confirmed_before.remove(&id);
                }
            }
            Response::HigherVote(_) => {}
        }
    }

    /// Records that entries are being sent to this member.
    pub fn sending(&self, id: u64, request: &Request) {
        if !request.entries.is_empty() {
            self.lock().replicas.entry(id).or_default().behind_since.get_or_insert_with(Instant::now);
        }
    }

    /// Records that this member refused an append or a snapshot.
    pub fn refused(&self, id: u64, reason: &str) {
        let mut logs = self.lock();
        let refusal = &mut logs.replicas.entry(id).or_default().refusal;
        *refusal = Some((refusal.as_ref().map_or_else(Instant::now, |(since, _)| *since), reason.to_owned()));
    }

    /// The last entry that this member has confirmed, as the leader knows it.
    pub fn confirmed(&self, id: u64) -> Option<u64> {
        self.lock().replicas.get(&id).map(|replica| replica.confirmed).filter(|confirmed| *confirmed > 0)
    }

    /// Remembers the last committed entries that members had confirmed to earlier leaders.
    pub fn remember(&self, confirmed: &BTreeMap<MemberId, u64>) {
        let mut logs = self.lock();
        for (id, index) in confirmed {
            let known = logs.confirmed_before.entry(id.0).or_default();
            *known = (*known).max(*index);
        }
    }

    /// The problem with the log of this member, which was last heard `silent_ms` milliseconds ago.
    pub fn fault(&self, id: u64, silent_ms: Option<u64>) -> Option<LogFault> {
        let logs = self.lock();
        let replica = logs.replicas.get(&id)?;
        if let Some((_, why)) = replica.refusal.as_ref().filter(|(since, _)| since.elapsed() >= REFUSING_AFTER) {
            return Some(LogFault::Refused { why: why.clone() });
        }
        let put_back = replica.put_back.and_then(|(at, lost)| {
            let is_healed = replica.confirmed >= lost;
            LogFault::PutBack { age_ms: 0, is_healed }.later(millis(at.elapsed()))
        });
        if put_back.is_some() {
            return put_back;
        }
        // An unreachable member stores nothing either, but that is reported elsewhere.
        let is_away = silent_ms.is_none_or(|silent_ms| u128::from(silent_ms) > STUCK_AFTER.as_millis() / 2);
        let waited = replica.behind_since.map(|since| since.elapsed());
        let stuck = waited.filter(|waited| *waited > STUCK_AFTER && !is_away)?;
        Some(LogFault::Stuck { age_ms: millis(stuck) })
    }

    fn lock(&self) -> MutexGuard<'_, Logs> {
        self.0.lock()
    }
}

impl Replica {
    fn confirm(&mut self, index: u64) {
        if index > self.confirmed || self.confirmed == 0 {
            self.confirmed = index;
        }
        self.behind_since = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_lasting_refusal_is_a_fault() {
        let replicas = Replicas::default();
        replicas.refused(2, "it is shutting down");
        assert_eq!(replicas.fault(2, Some(0)), None);
        tokio::time::advance(REFUSING_AFTER).await;
        replicas.refused(2, "its disk is full");
        assert_eq!(replicas.fault(2, Some(0)), Some(LogFault::Refused { why: "its disk is full".to_owned() }));
    }
}
