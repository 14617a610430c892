//! Refusals between this release and bc97785, whose members cannot work together.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use seedbed_api::ApiError;
use seedbed_model::MemberName;

/// The time between two lines in the log about one member.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

const STEPS: &str = "install the new seedbed on every member and restart its daemon; see docs/compatibility.md";

/// Marks a Raft call of a member that runs bc97785.
#[derive(Clone, Copy)]
pub struct Format0Caller;

/// The members that have made such calls, with the time of the last line in the log.
#[derive(Default)]
pub struct Format0Members(Mutex<BTreeMap<MemberName, Instant>>);

impl Format0Members {
    /// Records a call of `old`, and returns the answer to it.
    pub fn refuse(&self, old: &MemberName, me: &MemberName) -> ApiError {
        let text = format!("{old} runs seedbed bc97785 (format 0) and cannot work with {me} (format 1): {STEPS}");
        let mut logged = self.0.lock();
        if logged.get(old).is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
            logged.insert(old.clone(), Instant::now());
            tracing::error!("{text}");
        }
        ApiError::conflict(text)
    }
}

/// Refuses a join request that no proof has preceded. Only bc97785 begins a join that way.
pub fn joiner_is_old() -> ApiError {
    ApiError::forbidden_because(
        "the join did not begin with a proof; if this machine runs seedbed bc97785 (format 0), install the cluster's \
         version here, restart the daemon, and join again",
    )
}

/// The error of a joiner whose cluster lacks the first route of a join.
pub fn cluster_is_old() -> ApiError {
    ApiError::conflict(format!(
        "the cluster runs seedbed bc97785 (format 0), which this machine cannot join, so nothing was changed: {STEPS}"
    ))
}
