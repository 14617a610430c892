//! The background loops of membership.

use std::sync::Arc;

use tokio::sync::watch;

use crate::cluster::certificate_follower::CertificateFollower;
use crate::cluster::shutdown::StartAnnouncement;
use crate::form::missed_calls::MissedCallSampler;
use crate::health::monitor::HealthMonitor;
use crate::liveness::LivenessLoop;
use crate::maintenance::evacuator::Evacuator;
use crate::migration::MigrationLoop;
use crate::renew::RecordRenewal;
use crate::settings::OwnSettings;
use crate::state::Membership;
use seedbed_reconcile::background::LoopDriver;
use seedbed_service::loop_context::LoopContext;

/// Starts them for one store. The loops that the driver gets afterwards wait until that store is migrated.
pub fn start_loops(membership: &Arc<Membership>, context: &LoopContext, driver: &mut LoopDriver) {
    driver.start(LivenessLoop::new(Arc::clone(membership), context.clone()));
    driver.start(StartAnnouncement(context.clone()));
    driver.start(HealthMonitor(Arc::clone(membership)));
    driver.start(CertificateFollower::new(Arc::clone(membership), context.clone()));
    driver.start(RecordRenewal::new(context.clone()));
    driver.start(MissedCallSampler {
        server: Arc::clone(&membership.server),
        calls: Arc::clone(&membership.missed_calls),
    });
    driver.start(OwnSettings::new(Arc::clone(membership), context.clone()));
    let (sender, is_migrated) = watch::channel(false);
    driver.start(MigrationLoop::new(context.clone(), sender));
    driver.hold_until(is_migrated);
    driver.start(Evacuator::new(context.clone()));
}
