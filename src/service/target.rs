//! The store as a target.

use std::time::Duration;

use crate::blocking::block_in_place;
use crate::objects::listing;
use crate::plans::hand_over::hand_over;
use crate::plans::{drift_report, requests};
use crate::server::ServerCore;
use seedbed_api::{ApiError, ApplyReply, ApplyRequest, DriftReport, DriftRequest, ObjectsReply, PlanRequest};
use seedbed_model::{Key, Revision};
use seedbed_plan::Plan;
use seedbed_sync::target::{SecretsInPlan, Target, TargetCapabilities, TargetFuture};

/// The cluster of this member.
pub struct StoreTarget<'a> {
    /// The member.
    pub server: &'a ServerCore,
    /// The author of commits.
    pub by: &'a str,
}

impl Target for StoreTarget<'_> {
    type Error = ApiError;

    fn capabilities(&self) -> TargetCapabilities {
        TargetCapabilities::default()
    }

    fn read<'a>(&'a self, keys: &'a [Key]) -> TargetFuture<'a, ObjectsReply, ApiError> {
        Box::pin(async move { block_in_place(|| listing::since(self.server, &keys.iter().cloned().collect(), None)) })
    }

    fn plan(&self, request: PlanRequest, secrets: SecretsInPlan) -> TargetFuture<'_, Plan, ApiError> {
        Box::pin(requests::planned(self.server, request, secrets == SecretsInPlan::Shown))
    }

    fn drift<'a>(&'a self, request: &'a DriftRequest) -> TargetFuture<'a, DriftReport, ApiError> {
        Box::pin(drift_report::report(self.server, request))
    }

    fn commit<'a>(&'a self, request: &'a ApplyRequest) -> TargetFuture<'a, ApplyReply, ApiError> {
        Box::pin(hand_over(self.server, self.by, request))
    }

    fn wait<'a>(
        &'a self,
        keys: &'a [Key],
        after: Revision,
        limit: Duration,
    ) -> TargetFuture<'a, ObjectsReply, ApiError> {
        Box::pin(async move {
            let mut applied = self.server.replica.store().applied();
            drop(tokio::time::timeout(limit, applied.wait_for(|revision| *revision > after)).await);
            block_in_place(|| listing::since(self.server, &keys.iter().cloned().collect(), Some(after)))
        })
    }
}
