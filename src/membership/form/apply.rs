//! Applies the objects of a preseed without a cluster section, or of one whose cluster exists already.

use seedbed_service as service;
use std::sync::Arc;
use std::time::Duration;

use seedbed_api::ApiError;
use seedbed_model::{Desired, Revision, SyncPolicy};
use seedbed_plan::Mode;
use seedbed_service::{ApplyOptions, PlanOptions, ServerCore};

/// How long an init waits for all members by default.
const WAIT_MS: u64 = 60_000;

/// Applies objects as LXD's preseed does: no key is ever unset. Returns the revision when something was written.
pub async fn apply(
    server: &Arc<ServerCore>,
    mut desired: Desired,
    by: &str,
    timeout_ms: Option<u64>,
) -> Result<Option<Revision>, ApiError> {
    service::hide_secrets(server, &mut desired).await?;
    let terms = PlanOptions { mode: Mode::Merge, sync_policy: &SyncPolicy::default() };
    let applied = service::apply(server, &desired, terms, ApplyOptions::by(by), None).await?;
    server.trust.refresh(&server.replica.store());
    service::settle(&server.replica.store(), &applied.keys, limit(timeout_ms)).await?;
    Ok(applied.revision)
}

/// How long to wait until all objects exist.
pub fn limit(timeout_ms: Option<u64>) -> Duration {
    Duration::from_millis(timeout_ms.unwrap_or(WAIT_MS))
}
