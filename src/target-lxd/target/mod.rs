//! An LXD or Incus as a [`Target`]. `server` has its objects, plans and commits, and the other files one further part each.

mod inspection;
mod kept;
mod lease;
mod ownership;
mod resume;
mod server;
mod sources;

use futures_util::future::BoxFuture;

use crate::link::READ_LIMIT;
use crate::snapshot::clock;
use crate::write::health_watch;
use seedbed_api::PlanRequest;
use seedbed_manifest::Dialect;
use seedbed_model::Timestamp;
use seedbed_target::health::{HealthOrders, HealthResults};
use seedbed_target::{Capability, OpenTrials, Target, TargetCapabilities, TargetFuture, UndoneTrial};
use tokio::sync::watch;

pub use server::LxdTarget;

const CAPABILITIES: &[Capability] =
    &[Capability::FormsFromManifests, Capability::DecidesKeys, Capability::ListsDriftWithStatus];

impl Target for LxdTarget {
    fn capabilities(&self) -> TargetCapabilities {
        TargetCapabilities { dialect: Dialect::Of(self.product), all: CAPABILITIES }
    }

    fn name(&self) -> String {
        self.info.display_name()
    }

    fn client_program(&self) -> &'static str {
        self.info.client_program()
    }

    fn plan_binding(&self) -> Option<&str> {
        Some(&self.info.fingerprint)
    }

    fn time(&self) -> TargetFuture<'_, Timestamp> {
        Box::pin(async move { Ok(clock::read(&self.link.client.with_timeout(READ_LIMIT)).await?) })
    }

    fn resume(&self, trials: OpenTrials) -> TargetFuture<'_, Option<UndoneTrial>> {
        Box::pin(self.resume_open_work(trials))
    }

    fn tidy<'a>(&'a self, request: &'a PlanRequest) -> TargetFuture<'a, ()> {
        Box::pin(self.tidy_records(request))
    }

    /// Later commits are refused too.
    fn interrupt(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.control.interrupt())
    }

    fn watch_health<'a>(
        &'a self,
        orders: watch::Receiver<HealthOrders>,
        results: &'a watch::Sender<HealthResults>,
    ) -> BoxFuture<'a, !> {
        Box::pin(health_watch::run((&self.link, &self.control), orders, results))
    }
}
