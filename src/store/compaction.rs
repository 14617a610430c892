//! Snapshots on request, and the limit of the log in bytes. openraft itself counts only entries, whatever their size.

use std::time::Duration;

use openraft::async_runtime::WatchReceiver as _;
use tokio::time::{Instant, sleep, timeout};

use super::error::StoreError;
use super::inner::{Inner, Owner};
use seedbed_model::millis;

/// The size at which the log is compacted, unless the state is larger: each snapshot copies the whole state.
const LOG_BYTES_MAX: u64 = 16 << 20;
/// What stays of it then, for members that were briefly away.
const KEPT_BYTES: u64 = 4 << 20;
/// The pause after a compaction. openraft does not purge entries that it is still sending.
const PAUSE: Duration = Duration::from_secs(1);
/// openraft ignores a request for a snapshot while it takes one: the request is repeated after this time.
const SNAPSHOT_RETRY: Duration = Duration::from_millis(200);

/// Compacts the log whenever it is too large, until the store closes.
pub(super) async fn keep(owner: Owner) {
    let Some(mut bytes) = owner.upgrade().map(|store| store.log.grown_beyond(LOG_BYTES_MAX)) else { return };
    while bytes.changed().await.is_ok() {
        let (Some(store), bytes) = (owner.upgrade(), *bytes.borrow_and_update()) else { return };
        if bytes > store.machine.file_bytes()
            && let Err(error) = compact(&store).await
        {
            tracing::warn!(%error, "the log could not be compacted; it is tried again after the next write");
        }
        drop(store);
        sleep(PAUSE).await;
    }
}

async fn compact(store: &Inner) -> Result<(), StoreError> {
    let Some(upto) = store.log.last_before_newest(KEPT_BYTES) else { return Ok(()) };
    if store.metrics().snapshot.is_none_or(|id| id.index < upto) {
        snapshot(store).await?;
    }
    store.raft.trigger().purge_log(upto).await.map_err(|fatal| store.fatal(&fatal))
}

/// Takes a snapshot now, and returns when it is on disk.
pub(super) async fn snapshot(store: &Inner) -> Result<(), StoreError> {
    let started = Instant::now();
    let goal = store.machine.progress().borrow().index();
    let mut metrics = store.raft.metrics();
    let taken = async {
        loop {
            store.machine.want_snapshot();
            store.raft.trigger().snapshot().await.map_err(|fatal| store.fatal(&fatal))?;
            let is_over =
                metrics.wait_until(|now| now.snapshot.is_some_and(|id| id.index >= goal) || now.running_state.is_err());
            if timeout(SNAPSHOT_RETRY, is_over).await.is_ok() {
                return Ok::<(), StoreError>(());
            }
        }
    };
    let result = timeout(store.timing.wait(), taken).await;
    store.failure.check()?;
    result.unwrap_or_else(|_| Err(StoreError::Timeout { waited_ms: millis(started.elapsed()) }))
}
