//! Looks after the containers that run: one that ends is told of at once, not at the next look at everything.

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;

use crate::process::Process;
use seedbed_host::task;

/// The engine's processes that are looked after.
#[derive(Default)]
pub struct ExitWatch {
    ended: Notify,
    watched: Mutex<BTreeSet<Process>>,
}

impl ExitWatch {
    /// Looks after the engine's process of a container, once.
    pub fn watch(self: &Arc<Self>, monitor: Process) {
        if !self.watched().insert(monitor) {
            return;
        }
        let this = Arc::clone(self);
        task::spawn(async move {
            let observed = monitor.ended().await;
            let was_watched = this.watched().remove(&monitor);
            match observed {
                Ok(()) if was_watched => this.ended.notify_one(),
                Ok(()) => {}
                Err(error) => tracing::warn!(%error, pid = monitor.pid, "a container cannot be monitored"),
            }
        });
    }

    /// Stops to look after one that is about to be ended.
    pub fn forget(&self, monitor: Process) {
        self.watched().remove(&monitor);
    }

    /// Waits until a container has ended.
    pub async fn next(&self) {
        self.ended.notified().await;
    }

    fn watched(&self) -> MutexGuard<'_, BTreeSet<Process>> {
        self.watched.lock()
    }
}
