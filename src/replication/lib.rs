//! Instances that survive the loss of their member: a standby fetches increments of their volumes, and takes over.
//!
//! The leader derives one [record](seedbed_kinds::replication::Replication) from the keys of each instance. A failover is one
//! entry that replaces the instance and its volumes by new objects on the standby ([`seedbed_plan::failover`]). The files on the
//! earlier member are marked with the earlier uids, so no actuator starts or deletes them. [`lease`] has the argument that two
//! copies never run.

mod before_move;
mod collector;
mod failover;
mod fetch;
mod halt;
mod kept;
mod leader;
mod lease;
mod lease_loop;
mod moves;
mod overview;
mod records;
mod renames;
mod routes;
mod sender;
mod standby;
mod state;

use std::sync::Arc;

use seedbed_reconcile::background::LoopDriver;

pub use collector::advance as collect;
pub use halt::{hand_over, last_rounds};
pub use moves::MemberReplication;
pub use overview::metrics;
pub use routes::routes;
pub use state::ReplicationService;

/// Starts the loops of this feature.
pub fn start_loops(service: &Arc<ReplicationService>, driver: &mut LoopDriver) {
    let service = || Arc::clone(service);
    driver.start(leader::RecordLoop::new(service()));
    driver.start(lease_loop::LeaseLoop::new(service()));
    driver.start(standby::rounds::RoundLoop::new(service()));
    driver.start(standby::claims::ClaimLoop(service()));
    driver.start(standby::reports::ReadinessLoop(service()));
    driver.start(collector::Collector::new(service()));
    driver.start(collector::SweepLoop::new(service()));
}
