//! A Seedbed cluster as a target, through the API of one member.

use std::time::Duration;

use crate::target::{SecretsInPlan, Target, TargetCapabilities, TargetFuture};
use seedbed_api::{ApplyReply, ApplyRequest, DriftReport, DriftRequest, ObjectsReply, PlanRequest, paths};
use seedbed_client::{Client, ClientError, Waited};
use seedbed_model::{Key, Revision};
use seedbed_plan::Plan;

impl Target for Client {
    type Error = ClientError;

    fn capabilities(&self) -> TargetCapabilities {
        TargetCapabilities::default()
    }

    fn read<'a>(&'a self, keys: &'a [Key]) -> TargetFuture<'a, ObjectsReply, ClientError> {
        Box::pin(self.objects(keys))
    }

    fn plan(&self, request: PlanRequest, secrets: SecretsInPlan) -> TargetFuture<'_, Plan, ClientError> {
        let query = if secrets == SecretsInPlan::Shown { "?secrets=1" } else { "" };
        Box::pin(async move { self.post(&format!("{}{query}", paths::PLAN), &request).await })
    }

    fn drift<'a>(&'a self, request: &'a DriftRequest) -> TargetFuture<'a, DriftReport, ClientError> {
        Box::pin(self.post(paths::DRIFT, request))
    }

    fn commit<'a>(&'a self, request: &'a ApplyRequest) -> TargetFuture<'a, ApplyReply, ClientError> {
        Box::pin(self.apply(request))
    }

    fn wait<'a>(
        &'a self,
        keys: &'a [Key],
        after: Revision,
        limit: Duration,
    ) -> TargetFuture<'a, ObjectsReply, ClientError> {
        Box::pin(async move {
            let (Waited::Changed(reply) | Waited::Unchanged(reply)) = self.objects_after(keys, after, limit).await?;
            Ok(reply)
        })
    }
}
