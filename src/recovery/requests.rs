//! Backups and restores of the database of a running daemon.

use std::sync::Arc;

use crate::prepare::{PreparedRecovery, Preparer};
use crate::run_mode::RunMode;
use crate::scratch::{Scratch, failed};
use crate::{archive, switch};
use seedbed_api::{ApiError, RecoveryReport, RestoreOptions};
use seedbed_host::ByteStream;
use seedbed_membership::state::Membership;
use seedbed_service::store_failed;
use seedbed_store::block_in_place;

/// A backup of the database.
pub async fn backup(membership: &Membership) -> Result<ByteStream, ApiError> {
    let (replica, dir) = (&membership.server.replica, &membership.dir);
    // Without a leader the answer says how old it is. Such a backup may be the last one to be had.
    if replica.outdated().is_none() {
        replica.store().read_index().await.map_err(store_failed)?;
    }
    let scratch = Scratch::beside(dir)?;
    let file = scratch.path().join("backup.tar");
    block_in_place(|| {
        let copy = scratch.copy_applied(&dir.database())?;
        archive::pack(&copy, &file, replica.now())
    })?;
    Ok(Box::pin(tokio::fs::File::open(&file).await.map_err(failed("read", &file))?))
}

/// Replaces the database by a backup. The other members follow.
pub async fn restore(
    membership: &Arc<Membership>,
    backup: ByteStream,
    options: &RestoreOptions,
    run: RunMode,
    by: &str,
) -> Result<RecoveryReport, ApiError> {
    let (server, dir) = (&membership.server, &membership.dir);
    let upload = Scratch::beside(dir)?;
    let file = archive::receive(backup, &upload).await?;
    let _one_at_a_time = membership.busy.lock().await;
    let preparer = Preparer { dir, own: server.credentials.server(), by, now: server.replica.now() };
    let PreparedRecovery { report, staged } = preparer.restore(&file, options).await?;
    if run == RunMode::Real {
        tracing::warn!(%by, revision = %report.revision, "the database is restored from a backup");
        switch::pause(membership).await;
        let replaced = switch::replace(membership, staged).await;
        replaced.and(switch::resume(membership).await)?;
    }
    Ok(report)
}
