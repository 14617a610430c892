//! Objects, plans and commits: all that a round needs of its target.

use std::time::Duration;

use super::error::TargetFuture;
use seedbed_api::{ApplyReply, ApplyRequest, ObjectsReply, PlanRequest};
use seedbed_model::{Key, Revision};
use seedbed_plan::Plan;

/// Whether a plan shows secret values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SecretsInPlan {
    /// They are masked.
    Masked,
    /// The user has asked for them.
    Shown,
}

/// Objects that can be read and changed.
///
/// A plan is a call of its own, because [`read`](Self::read) leaves out the secrets that it compares.
pub trait TargetCore: Send + Sync {
    /// The objects with these keys, or all objects for none, without their secrets.
    fn read<'a>(&'a self, keys: &'a [Key]) -> TargetFuture<'a, ObjectsReply>;

    /// What a commit would change.
    fn plan(&self, request: PlanRequest, secrets: SecretsInPlan) -> TargetFuture<'_, Plan>;

    /// Plans and commits. A request with `expect` is refused unless the plan still has that digest.
    fn commit<'a>(&'a self, request: &'a ApplyRequest) -> TargetFuture<'a, ApplyReply>;

    /// Waits at most for `limit` until there is a revision after `after`. The reply is for [`ObjectsReply::update`].
    fn wait<'a>(&'a self, keys: &'a [Key], after: Revision, limit: Duration) -> TargetFuture<'a, ObjectsReply>;
}
