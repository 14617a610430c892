//! The released options of an apply, and the released way to commit.

use std::time::Duration;

use seedbed_api::ApiError;
use seedbed_model::{Change, Desired, Expect, Revision};
use seedbed_plan::AcceptedLosses;
use seedbed_service::{self as service, ApplyOutcome, PlanOptions, ServerCore};

/// The caller and the conditions of an apply.
#[derive(Clone, Copy, Debug)]
pub struct ApplyOptions<'a> {
    /// The caller in the audit log.
    pub by: &'a str,
    /// The digest of the plan that the caller has seen. Another plan is refused.
    pub expect: Option<&'a str>,
    /// Reverts the apply after this time unless it is confirmed.
    pub confirm: Option<Duration>,
    /// The reason that the caller gives, for the history; may be empty.
    pub reason: &'a str,
}

impl<'a> ApplyOptions<'a> {
    /// An apply of this caller without conditions.
    pub fn by(by: &'a str) -> Self {
        Self { by, expect: None, confirm: None, reason: "" }
    }
}

/// Plans and commits a desired state. The ports that it declares for this member are opened first.
pub async fn apply(
    server: &ServerCore,
    desired: &Desired,
    plan: PlanOptions<'_>,
    options: ApplyOptions<'_>,
) -> Result<ApplyOutcome, ApiError> {
    let ApplyOptions { by, expect, confirm, reason } = options;
    let options = service::ApplyOptions { expect, confirm, reason, ..service::ApplyOptions::by(by) };
    service::apply(server, desired, plan, options, None).await
}

/// Submits changes once, for loops that read the state again by themselves.
///
/// # Errors
/// When a precondition does not hold, or the cluster takes no writes.
pub async fn commit_once(
    server: &ServerCore,
    by: &str,
    changes: (Vec<Expect>, Vec<Change>),
) -> Result<Revision, ApiError> {
    service::commit::commit_once_losing(server, by, changes, &AcceptedLosses::Unchecked).await
}
