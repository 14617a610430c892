//! A Seedbed cluster suspends a source in the entry of a rollback. Its controller sees the changed objects before it gets
//! that order, so it asks between each plan and its commit.

use std::time::Duration;

use seedbed_api::{ApplyReply, ApplyRequest, ObjectsReply, PlanRequest};
use seedbed_model::{Key, Revision};
use seedbed_plan::Plan;
use seedbed_target::{OpenTrials, SecretsInPlan, Target, TargetCore, TargetFuture};
use seedbed_target::{TargetError, TargetErrorKind};

/// A target that takes no commit while a source is suspended.
pub struct SuspendableTarget<'a> {
    pub target: &'a dyn Target,
    /// `None` where nothing suspends the loop without waiting for it.
    pub source: Option<&'a str>,
    pub is_dry_run: bool,
}

impl SuspendableTarget<'_> {
    /// Refuses a plan that was made during a suspension.
    pub async fn check(&self) -> Result<(), TargetError> {
        let Some(name) = self.source else { return Ok(()) };
        let until = self.target.suspended_until(name).await?;
        if let Some(until) = until
            && self.target.time().await? < until
        {
            return Err(TargetError::new(TargetErrorKind::Stale, format!("source {name} has been suspended")));
        }
        Ok(())
    }
}

impl TargetCore for SuspendableTarget<'_> {
    fn read<'a>(&'a self, keys: &'a [Key]) -> TargetFuture<'a, ObjectsReply> {
        self.target.read(keys)
    }

    /// A repair must not work against an open trial.
    fn plan(&self, request: PlanRequest, secrets: SecretsInPlan) -> TargetFuture<'_, Plan> {
        Box::pin(async move {
            if !self.is_dry_run {
                self.target.resume(OpenTrials::End).await?;
            }
            self.target.plan(request, secrets).await
        })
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
