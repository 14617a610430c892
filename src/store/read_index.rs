//! Linearizable reads from any member, by Raft's ReadIndex: ask the leader for its commit index, then wait until this
//! member has applied that entry.

use std::time::Duration;

use openraft::ReadPolicy;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout_at};

use super::error::StoreError;
use super::freshness::no_leader;
use super::inner::{Inner, Owner};
use super::raft::transport::Rpc;
use super::raft::wire::{self, ReadIndex};
use seedbed_model::Revision;

/// How long one round waits for the leader.
const ROUND: Duration = Duration::from_millis(1000);

/// Returns once this member has applied everything that was acknowledged anywhere before the call.
pub(super) async fn catch_up(store: &Inner) -> Result<Revision, StoreError> {
    let started = Instant::now();
    let deadline = started + store.timing.wait();
    while Instant::now() < deadline {
        store.check()?;
        let (reader, index) = oneshot::channel();
        if store.readers.send(reader).is_err() {
            break;
        }
        if let Ok(Ok(Some(index))) = timeout_at(deadline, index).await {
            return Ok(store.wait_applied(index, started, deadline).await?.revision);
        }
        tokio::time::sleep(store.network.pacing.retry_pause(store.me.id.0)).await;
    }
    store.check()?;
    Err(no_leader(store))
}

/// Answers readers until the store closes. Readers that arrive during a round share the next one: the index of a round
/// is valid only for readers that were there before it began.
pub(super) async fn serve(store: Owner, mut readers: mpsc::UnboundedReceiver<oneshot::Sender<Option<u64>>>) {
    let mut waiting = Vec::new();
    while readers.recv_many(&mut waiting, usize::MAX).await > 0 {
        let Some(store) = store.upgrade() else { return };
        let index = tokio::time::timeout(ROUND, round(&store)).await.ok().flatten();
        for reader in waiting.drain(..) {
            // The reader may have timed out; its answer is dropped.
            let _gone = reader.send(index);
        }
    }
}

async fn round(store: &Inner) -> Option<u64> {
    let leader = store.wait_for_leader(Instant::now() + ROUND).await?;
    if leader.id == store.me.id {
        return match lead(store).await {
            ReadIndex::After(index) => Some(index),
            ReadIndex::NotLeader => None,
        };
    }
    let body = wire::json(leader.id, &store.me.id.0).ok()?;
    let answer = store.network.transport.call(&leader, Rpc::ReadIndex, body, ROUND).await.ok()?;
    match wire::read(&answer).ok()? {
        ReadIndex::After(index) => Some(index),
        ReadIndex::NotLeader => None,
    }
}

/// The answer of the leader, after most voters have confirmed that it still leads.
pub(super) async fn lead(store: &Inner) -> ReadIndex {
    match store.raft.get_read_log_id(ReadPolicy::ReadIndex).await {
        Ok((id, _)) => ReadIndex::After(id.index()),
        Err(_) => ReadIndex::NotLeader,
    }
}
