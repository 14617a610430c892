//! Joins that were never finished: the leader removes their member records after a while, and learners without a record
//! from Raft.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;

use seedbed_kinds::member::id_of;
use seedbed_model::{Change, Expect, Key, MemberId, Object, Phase, Timestamp, Write};
use seedbed_store::{Role, Store, StoreError};

/// The time after which a join has failed: a joiner commits within some 50 s, or gives up.
pub(super) const JOIN_TIMEOUT: Duration = Duration::from_secs(60);

/// The members that are still joining, and since when this leader has known of them.
#[derive(Debug, Default)]
pub(super) struct PendingJoins {
    since: BTreeMap<MemberId, Instant>,
}

impl PendingJoins {
    /// Removes the records of joins that have timed out, and learners that have no record.
    pub async fn reconcile(&mut self, store: &Store, join_timeout: Duration, at: Timestamp) -> Result<(), StoreError> {
        let records = store.list(Key::MEMBER)?;
        let waiting: Vec<&Object> = records.iter().filter(|record| record.phase == Phase::Pending).collect();
        let ids: Vec<MemberId> = waiting.iter().map(|record| MemberId(record.uid.0)).collect();
        let overdue = self.overdue(&ids, Instant::now(), join_timeout);
        for record in waiting.into_iter().filter(|record| overdue.contains(&MemberId(record.uid.0))) {
            tracing::warn!(member = %record.key.name, "the join of this member was not finished in time: its record is removed");
            forget(store, record, at).await?;
        }
        self.remove_orphans(store).await
    }

    /// Forgets all times, because this member no longer leads: the next leader counts anew.
    pub fn clear(&mut self) {
        self.since.clear();
    }

    fn overdue(&mut self, waiting: &[MemberId], now: Instant, join_timeout: Duration) -> BTreeSet<MemberId> {
        self.since.retain(|id, _| waiting.contains(id));
        for id in waiting {
            self.since.entry(*id).or_insert(now);
        }
        self.since.iter().filter(|(_, since)| now.duration_since(**since) >= join_timeout).map(|(id, _)| *id).collect()
    }

    /// Removes learners without a record. A record is written before its learner is added, and removed before the
    /// learner is.
    async fn remove_orphans(&self, store: &Store) -> Result<(), StoreError> {
        // A voter has to lose its vote first.
        let learners = store.peers().into_iter().filter(|peer| peer.role == Role::Learner);
        let learner_ids: Vec<MemberId> = learners.map(|peer| peer.peer.id).collect();
        if orphans(&learner_ids, &store.list(Key::MEMBER)?).is_empty() {
            return Ok(());
        }
        // A new leader may know the learners from its log before it has applied their records: after the read index it
        // has.
        store.read_index().await?;
        for id in orphans(&learner_ids, &store.list(Key::MEMBER)?) {
            tracing::info!(%id, "a learner in Raft has no member record: it is removed");
            store.remove(id).await?;
        }
        Ok(())
    }
}

/// The learners that have no record. Without any record, nothing is known yet.
fn orphans(seats: &[MemberId], records: &[Object]) -> Vec<MemberId> {
    if records.is_empty() {
        return Vec::new();
    }
    let known: BTreeSet<MemberId> = records.iter().map(id_of).collect();
    seats.iter().copied().filter(|id| !known.contains(id)).collect()
}

async fn forget(store: &Store, record: &Object, at: Timestamp) -> Result<(), StoreError> {
    let key = record.key.clone();
    let write = Write {
        // The request id depends only on the record, so that a retry is applied once.
        request: format!("forget-{}-{}", record.uid, record.generation),
        at,
        by: "reconciler".to_owned(),
        origin: None,
        expect: vec![Expect::unchanged(record)],
        changes: vec![Change::Forget { key }],
    };
    // A refusal is fine, too: the joiner has committed after all.
    crate::loss_check::submit(store, write).await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_join_times_out_after_the_given_time() {
        let (begun, mut joins) = (Instant::now(), PendingJoins::default());
        let mut at = |seconds: u64, waiting: &[u64]| {
            let waiting: Vec<MemberId> = waiting.iter().copied().map(MemberId).collect();
            let overdue = joins.overdue(&waiting, begun + Duration::from_secs(seconds), JOIN_TIMEOUT);
            overdue.into_iter().map(|id| id.0).collect::<Vec<u64>>()
        };
        assert_eq!(at(0, &[7]), Vec::<u64>::new());
        assert_eq!(at(30, &[7, 9]), Vec::<u64>::new());
        assert_eq!(at(60, &[7, 9]), [7], "the second came later");
        assert_eq!(at(90, &[9]), [9]);
        assert_eq!(at(100, &[]), Vec::<u64>::new());
        assert_eq!(at(110, &[9]), Vec::<u64>::new(), "a new join with the same id counts anew");
    }
}
