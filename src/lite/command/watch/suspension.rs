//! A Seedbed cluster suspends a source in the entry of a rollback. Its controller sees the changed objects before it gets
//! that order, so it asks between each plan and its commit.

use std::time::Duration;

use crate::status_view::DisplayTime;
use seedbed_api::{ApplyReply, ApplyRequest, DriftReport, DriftRequest, ObjectsReply, PlanRequest};
use seedbed_kinds::source::SourceSpec;
use seedbed_model::{Key, Revision};
use seedbed_plan::Plan;
use seedbed_sync::target::{SecretsInPlan, Target, TargetCapabilities, TargetFuture};
use seedbed_sync::{TargetError, TargetErrorKind};

/// A target that takes no commit while a source is suspended.
pub struct SuspendableTarget<'a> {
    pub target: &'a dyn Target,
    /// `None` where nothing suspends the loop without waiting for it.
    pub source: Option<Key>,
}

impl SuspendableTarget<'_> {
    /// Refuses a plan that was made during a suspension.
    pub async fn check(&self) -> Result<(), TargetError> {
        let Some(key) = &self.source else { return Ok(()) };
        let reply = self.target.read(std::slice::from_ref(key)).await?;
        let source = reply.objects.iter().find(|object| object.key == *key);
        let until = source.and_then(|source| source.spec.read::<SourceSpec>().ok()?.suspended_until);
        if until.is_some_and(|until| !DisplayTime::here().is_past(until)) {
            return Err(TargetError::new(TargetErrorKind::Stale, format!("{key} has been suspended")));
        }
        Ok(())
    }
}

impl Target for SuspendableTarget<'_> {
    fn capabilities(&self) -> TargetCapabilities {
        self.target.capabilities()
    }

    fn read<'a>(&'a self, keys: &'a [Key]) -> TargetFuture<'a, ObjectsReply> {
        self.target.read(keys)
    }

    fn plan(&self, request: PlanRequest, secrets: SecretsInPlan) -> TargetFuture<'_, Plan> {
        self.target.plan(request, secrets)
    }

    fn drift<'a>(&'a self, request: &'a DriftRequest) -> TargetFuture<'a, DriftReport> {
        self.target.drift(request)
    }

    fn commit<'a>(&'a self, request: &'a ApplyRequest) -> TargetFuture<'a, ApplyReply> {
        Box::pin(async move {
            self.check().await?;
            self.target.commit(request).await
        })
    }

    fn wait<'a>(&'a self, keys: &'a [Key], after: Revision, limit: Duration) -> TargetFuture<'a, ObjectsReply> {
        self.target.wait(keys, after, limit)
    }
}
