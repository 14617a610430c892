//! The background loops of workloads.

use std::sync::Arc;

use crate::follow_ups::FollowUpLoop;
use crate::images::requests::ImageRequestLoop;
use crate::images::unused::UnusedImages;
use crate::images::upkeep::{ImageUpdates, ImageUpkeep};
use crate::instances::count_names::CountNames;
use crate::instances::ephemeral::EphemeralCleanup;
use crate::instances::fan_names::FanNames;
use crate::snapshots::expiry::SnapshotExpiry;
use crate::snapshots::schedule::ScheduledSnapshots;
use crate::state::Workloads;
use crate::transfer::cleanup::BackupCleanup;
use seedbed_reconcile::background::LoopDriver;
use seedbed_service::loop_context::LoopContext;

/// Starts them for one store.
pub fn start_loops(workloads: &Arc<Workloads>, context: &LoopContext, driver: &mut LoopDriver) {
    driver.start(BackupCleanup(Arc::clone(workloads)));
    driver.start(EphemeralCleanup::new(context.clone()));
    driver.start(CountNames::new(context.clone()));
    driver.start(FanNames::new(context.clone()));
    driver.start(FollowUpLoop::new(context.clone()));
    driver.start(ScheduledSnapshots::new(context.clone()));
    driver.start(SnapshotExpiry(context.clone()));
    driver.start(ImageRequestLoop::new(Arc::clone(workloads)));
    driver.start(ImageUpkeep(context.clone()));
    driver.start(ImageUpdates::new(context.clone()));
    driver.start(UnusedImages(context.clone()));
}
