//! The background loops of recovery. They replace the store, so they outlive it.

use std::sync::Arc;

use crate::addresses;
use crate::follow::{self, EpochFollower};
use crate::renumber::{self, AddressChanges};
use crate::schedule::ScheduledBackups;
use crate::scratch::SCRATCH;
use seedbed_membership::durable;
use seedbed_membership::error::DaemonError;
use seedbed_membership::state::Membership;
use seedbed_reconcile::background::LoopDriver;

/// What a daemon does before it opens its ports and acts on its host.
pub async fn begin(membership: &Arc<Membership>) -> Result<(), DaemonError> {
    let (server, dir) = (&membership.server, &membership.dir);
    durable::remove_tree(&dir.path(SCRATCH))?;
    server.peers.address_changes.send_replace(addresses::read(dir).map_err(DaemonError::Api)?);
    renumber::forget_stored(dir, server).await.map_err(DaemonError::Api)?;
    Box::pin(follow::follow_newer_epoch(membership, follow::others(server))).await.map_err(DaemonError::Api)
}

/// Starts the loops. A copy for inspection has none.
pub fn start_loops(membership: &Arc<Membership>, driver: &mut LoopDriver) {
    if !membership.server.peers.is_isolated {
        driver.start(EpochFollower::new(Arc::clone(membership)));
        driver.start(AddressChanges::new(Arc::clone(membership)));
        driver.start(ScheduledBackups::new(Arc::clone(membership)));
    }
}
