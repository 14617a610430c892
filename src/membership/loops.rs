//! The background loops of membership.

use std::sync::Arc;

use crate::cluster::certificate_follower::CertificateFollower;
use crate::cluster::shutdown::StartAnnouncement;
use crate::form::missed_calls::MissedCallSampler;
use crate::health::monitor::HealthMonitor;
use crate::liveness::LivenessLoop;
use crate::maintenance::evacuator::Evacuator;
use crate::maintenance::public_access::PublicAccessLoop;
use crate::renew::RecordRenewal;
use crate::settings::OwnSettings;
use crate::state::Membership;
use seedbed_reconcile::background::LoopDriver;
use seedbed_service::loop_context::LoopContext;

/// Starts them for one store.
pub fn start_loops(membership: &Arc<Membership>, context: &LoopContext, driver: &mut LoopDriver) {
    driver.start(LivenessLoop::new(Arc::clone(membership), context.clone()));
    driver.start(StartAnnouncement(context.clone()));
    driver.start(HealthMonitor(Arc::clone(membership)));
    driver.start(CertificateFollower::new(Arc::clone(membership), context.clone()));
    driver.start(RecordRenewal::new(context.clone()));
    driver.start(PublicAccessLoop::new(context.clone()));
    driver.start(MissedCallSampler {
        server: Arc::clone(&membership.server),
        calls: Arc::clone(&membership.missed_calls),
    });
    driver.start(Evacuator::new(context.clone()));
    driver.start(OwnSettings::new(Arc::clone(membership), context.clone()));
}
