//! The tasks that work on a store for as long as it is open.

use std::sync::Arc;

use tokio::sync::{mpsc, oneshot};

use super::inner::{HeldReport, Inner, PendingProposal};
use super::raft::{heartbeat, metrics};
use super::{compaction, read_index, report_batches, submit};

/// Starts the tasks of the store beside those of openraft.
pub(super) fn start(
    inner: &Arc<Inner>,
    queue: mpsc::UnboundedReceiver<PendingProposal>,
    readers: mpsc::UnboundedReceiver<oneshot::Sender<Option<u64>>>,
    reports: mpsc::UnboundedReceiver<HeldReport>,
) {
    let tasks = [
        tokio::spawn(metrics::follow(Arc::downgrade(inner), inner.raft.server_metrics())),
        tokio::spawn(submit::forward(Arc::downgrade(inner), queue)),
        tokio::spawn(read_index::serve(Arc::downgrade(inner), readers)),
        tokio::spawn(heartbeat::keep(Arc::downgrade(inner))),
        tokio::spawn(report_batches::commit(Arc::downgrade(inner), reports)),
        tokio::spawn(compaction::keep(Arc::downgrade(inner))),
    ];
    inner.tasks.lock().extend(tasks);
}
