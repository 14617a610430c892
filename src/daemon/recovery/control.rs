//! Connects backups, recoveries and new addresses with a running daemon.

use std::sync::{Arc, Weak};

use tokio::sync::watch;

use super::prepare::{PreparedRecovery, Preparer};
use super::scratch::{SCRATCH, Scratch, failed};
use super::{addresses, archive, follow, renumber, schedule, switch};
use crate::context::DaemonContext;
use crate::durable;
use crate::error::DaemonError;
use seedbed_api::{ApiError, RecoveryReport, RestoreOptions};
use seedbed_host::ByteStream;
use seedbed_model::MemberName;
use seedbed_service::recovery::control::{RecoveryControl, RunMode};
use seedbed_service::{LifecycleFuture, Server, store_failed};
use seedbed_store::block_in_place;

/// What a daemon does before it opens its ports and acts on its host.
pub async fn begin(daemon: &DaemonContext, server: &Arc<Server>) -> Result<(), DaemonError> {
    durable::remove_tree(&daemon.dir.path(SCRATCH))?;
    server.peers.address_changes.send_replace(addresses::read(&daemon.dir).map_err(DaemonError::Api)?);
    renumber::forget_stored(&daemon.dir, server).await.map_err(DaemonError::Api)?;
    Box::pin(follow::follow_newer_epoch(daemon, server, follow::others(server))).await.map_err(DaemonError::Api)
}

/// Starts the tasks that outlive a store. They run until `stop`.
pub fn spawn_tasks(daemon: Arc<DaemonContext>, server: Arc<Server>, mut stop: watch::Receiver<bool>) {
    if server.peers.is_isolated {
        return;
    }
    let (daemon_too, server_too, mut stop_too) = (Arc::clone(&daemon), Arc::clone(&server), stop.clone());
    tokio::spawn(async move {
        tokio::select! {
            () = follow::run(&daemon, &server) => {}
            () = renumber::run(&daemon.dir, &server) => {}
            _ = stop.changed() => {}
        }
    });
    // A backup blocks its task.
    tokio::spawn(async move {
        tokio::select! {
            () = schedule::run(&daemon_too, &server_too) => {}
            _ = stop_too.changed() => {}
        }
    });
}

/// Carries out the requests of one server.
pub struct Control {
    /// Its daemon.
    pub daemon: Arc<DaemonContext>,
    /// The server, which owns this.
    pub server: Weak<Server>,
}

impl Control {
    fn server(&self) -> Result<Arc<Server>, ApiError> {
        self.server.upgrade().ok_or_else(|| ApiError::unavailable("the daemon is shutting down"))
    }
}

impl RecoveryControl for Control {
    fn backup(&self) -> LifecycleFuture<'_, ByteStream> {
        Box::pin(async move {
            let (server, dir) = (self.server()?, &self.daemon.dir);
            // Without a leader the answer says how old it is. Such a backup may be the last one to be had.
            if server.replica.outdated().is_none() {
                server.replica.store().read_index().await.map_err(store_failed)?;
            }
            let scratch = Scratch::beside(dir)?;
            let file = scratch.path().join("backup.tar");
            block_in_place(|| {
                let copy = scratch.copy_applied(&dir.database())?;
                archive::pack(&copy, &file, server.replica.now())
            })?;
            let bytes: ByteStream = Box::pin(tokio::fs::File::open(&file).await.map_err(failed("read", &file))?);
            Ok(bytes)
        })
    }

    fn restore(
        &self,
        backup: ByteStream,
        options: RestoreOptions,
        run: RunMode,
        by: String,
    ) -> LifecycleFuture<'_, RecoveryReport> {
        Box::pin(async move {
            let (server, daemon) = (self.server()?, &*self.daemon);
            let upload = Scratch::beside(&daemon.dir)?;
            let file = archive::receive(backup, &upload).await?;
            let _one_at_a_time = daemon.busy.lock().await;
            let preparer =
                Preparer { dir: &daemon.dir, own: server.credentials.server(), by: &by, now: server.replica.now() };
            let PreparedRecovery { report, staged } = preparer.restore(&file, &options).await?;
            if run == RunMode::Real {
                tracing::warn!(%by, revision = %report.revision, "the database is restored from a backup");
                switch::pause(daemon, &server).await;
                let replaced = switch::replace(daemon, &server, staged).await;
                replaced.and(switch::resume(daemon, &server).await)?;
            }
            Ok(report)
        })
    }

    fn renumber(&self, address: String, by: String) -> LifecycleFuture<'_, ()> {
        Box::pin(async move {
            let server = self.server()?;
            renumber::renumber(&self.daemon.dir, &server, &address, &by).await
        })
    }

    fn redirect(&self, member: MemberName, address: String, run: RunMode) -> LifecycleFuture<'_, ()> {
        Box::pin(async move {
            let server = self.server()?;
            renumber::redirect(&self.daemon.dir, &server, &member, &address, run).await
        })
    }
}
