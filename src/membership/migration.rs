//! The loop that waits for the lowest level that runs, and then commits the [`Migration`] of earlier records.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;

use seedbed_api::ApiError;
use seedbed_model::{Command, Reply};
use seedbed_plan::Migration;
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_reconcile::migration;
use seedbed_service::commit::{entry, level_check};
use seedbed_service::loop_context::LoopContext;
use seedbed_service::{Replica, store_failed};
use seedbed_store::TopicSubscription;

/// How often a blocked member reads the level.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Members that restart together are blocked for a moment, which is not worth a line in the log.
const QUIET_TIME: Duration = Duration::from_secs(5);

/// The loop. It runs on every member.
pub struct MigrationLoop {
    context: LoopContext,
    is_done: watch::Sender<bool>,
    begun: Instant,
    /// The last reason for being blocked that the log has.
    logged: String,
}

impl MigrationLoop {
    /// A loop that sets `is_done` once nothing is left to wait for or to migrate.
    pub fn new(context: LoopContext, is_done: watch::Sender<bool>) -> Self {
        Self { context, is_done, begun: Instant::now(), logged: String::new() }
    }
}

impl BackgroundLoop for MigrationLoop {
    const SCHEDULE: Schedule = Schedule { is_cancellable: true, ..Schedule::named("migration") };

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let LoopContext { server, node } = &self.context;
        if let Err(refusal) = level_check::require_floor(&server.replica) {
            if self.begun.elapsed() >= QUIET_TIME && self.logged != refusal.message {
                tracing::warn!("{}", refusal.message);
                self.logged = refusal.message;
            }
            return Ok(NextRound::After(POLL_INTERVAL));
        }
        let due = migration::due(&node.store, server.replica.now()).map_err(store_failed)?;
        if due.changes.is_empty() {
            self.is_done.send_replace(true);
            return Ok(NextRound::OnChange);
        }
        // After a refusal, the next round decides on the newer state.
        commit(&server.replica, "upgrade", due).await?;
        Ok(NextRound::After(POLL_INTERVAL))
    }

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.context.node.store.changes(&Migration::KINDS))
    }
}

/// Submits a migration, and logs its notes. Returns false if the state has changed since it was read.
///
/// It does not pass the checks of requests: they would judge stored objects by rules that are newer than those.
pub async fn commit(replica: &Replica, by: &str, migration: Migration) -> Result<bool, ApiError> {
    let Migration { expect, changes, notes } = migration;
    let write = entry(replica, by, (expect, changes));
    let reply = replica.store().submit(Command::Write(write)).await.map_err(store_failed)?;
    if !matches!(reply, Reply::Applied { .. }) {
        return Ok(false);
    }
    for note in notes {
        tracing::warn!("{note}");
    }
    Ok(true)
}
