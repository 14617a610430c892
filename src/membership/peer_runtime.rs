//! A runtime of its own for Raft, so that requests of clients cannot delay heartbeats.
//!
//! The store with openraft and all connections between members run here; see `http::serve` for the server. Nothing here
//! may compute for long or block.

use parking_lot::Mutex;
use tokio::runtime::{Builder, Handle, Runtime};

use super::error::DaemonError;

/// A second thread would be woken for nearly every message and find nothing to do. Files are read and synced on other
/// threads, and `block_in_place` hands the tasks to a new one.
const THREADS: usize = 1;

/// The runtime of Raft and of its connections.
pub struct PeerRuntime {
    handle: Handle,
    runtime: Mutex<Option<Runtime>>,
}

impl PeerRuntime {
    /// Starts the threads.
    ///
    /// # Errors
    /// When the system cannot start threads.
    pub fn start() -> Result<Self, DaemonError> {
        let built = Builder::new_multi_thread().worker_threads(THREADS).thread_name("raft").enable_all().build();
        let runtime = built.map_err(|source| DaemonError::disk("start threads of Raft of", "/", source))?;
        Ok(Self { handle: runtime.handle().clone(), runtime: Mutex::new(Some(runtime)) })
    }

    /// The handle with which tasks are started in it.
    pub fn handle(&self) -> &Handle {
        &self.handle
    }

    /// Ends all tasks in it, without waiting for them.
    pub fn end(&self) {
        if let Some(runtime) = self.runtime.lock().take() {
            runtime.shutdown_background();
        }
    }
}

/// A runtime must not be dropped by a task: it would wait for itself.
impl Drop for PeerRuntime {
    fn drop(&mut self) {
        self.end();
    }
}
