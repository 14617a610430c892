//! What manifests are applied to. `plan`, `apply`, `drift`, `export` and the round of a source use nothing else of it.

use std::time::Duration;

use futures_util::future::BoxFuture;

use super::target_error::TargetError;
use seedbed_api::{ApplyReply, ApplyRequest, DriftReport, DriftRequest, ObjectsReply, PlanRequest};
use seedbed_manifest::Dialect;
use seedbed_model::{Key, Revision};
use seedbed_plan::Plan;

/// The future of a call. It is boxed, so that a command can choose its target at run time.
pub type TargetFuture<'a, T> = BoxFuture<'a, Result<T, TargetError>>;

/// What a target accepts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TargetCapabilities {
    /// The column of the table of capabilities that its manifests are validated against.
    pub dialect: Dialect,
}

/// Whether a plan shows secret values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SecretsInPlan {
    /// They are masked.
    Masked,
    /// The user has asked for them.
    Shown,
}

/// A cluster that can be read and changed.
///
/// Plans and drift are calls of their own, because [`read`](Self::read) leaves the secrets out, and both compare them.
pub trait Target: Send + Sync {
    /// What it accepts.
    fn capabilities(&self) -> TargetCapabilities;

    /// The objects with these keys, or all objects for none, without their secrets.
    fn read<'a>(&'a self, keys: &'a [Key]) -> TargetFuture<'a, ObjectsReply>;

    /// What a commit would change.
    fn plan(&self, request: PlanRequest, secrets: SecretsInPlan) -> TargetFuture<'_, Plan>;

    /// What differs from the last applied declarations.
    fn drift<'a>(&'a self, request: &'a DriftRequest) -> TargetFuture<'a, DriftReport>;

    /// Plans and commits. A request with `expect` is refused unless the plan still has that digest.
    fn commit<'a>(&'a self, request: &'a ApplyRequest) -> TargetFuture<'a, ApplyReply>;

    /// Waits at most for `limit` until there is a revision after `after`. The reply is for [`ObjectsReply::update`].
    fn wait<'a>(&'a self, keys: &'a [Key], after: Revision, limit: Duration) -> TargetFuture<'a, ObjectsReply>;
}
