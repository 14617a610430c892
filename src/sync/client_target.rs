//! A Seedbed cluster as a target, through the API of one member.

use std::time::Duration;

use futures_util::TryFutureExt as _;

use crate::target::{SecretsInPlan, Target, TargetCapabilities, TargetFuture};
use seedbed_api::{ApplyReply, ApplyRequest, DriftReport, DriftRequest, ObjectsReply, PlanRequest, paths};
use seedbed_client::{Client, Waited};
use seedbed_model::{Key, Revision};
use seedbed_plan::Plan;

impl Target for Client {
    fn capabilities(&self) -> TargetCapabilities {
        TargetCapabilities::default()
    }

    fn read<'a>(&'a self, keys: &'a [Key]) -> TargetFuture<'a, ObjectsReply> {
        Box::pin(self.objects(keys).err_into())
    }

    fn plan(&self, request: PlanRequest, secrets: SecretsInPlan) -> TargetFuture<'_, Plan> {
        let query = if secrets == SecretsInPlan::Shown { "?secrets=1" } else { "" };
        Box::pin(self.plan_with(query, request).err_into())
    }

    fn drift<'a>(&'a self, request: &'a DriftRequest) -> TargetFuture<'a, DriftReport> {
        Box::pin(self.post(paths::DRIFT, request).err_into())
    }

    fn commit<'a>(&'a self, request: &'a ApplyRequest) -> TargetFuture<'a, ApplyReply> {
        Box::pin(self.apply(request).err_into())
    }

    fn wait<'a>(&'a self, keys: &'a [Key], after: Revision, limit: Duration) -> TargetFuture<'a, ObjectsReply> {
        Box::pin(async move {
            let (Waited::Changed(reply) | Waited::Unchanged(reply)) = self.objects_after(keys, after, limit).await?;
            Ok(reply)
        })
    }
}
