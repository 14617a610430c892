//! Snapshots that no client asks for by itself: those of a schedule, and those before a start.

use std::time::Duration;

use super::{EXPIRY, begin_with_expiry};
use crate::instances::view::View;
use seedbed_api::{ApiError, InstanceSnapshotsPost};
use seedbed_model::{Key, Object};
use seedbed_service::access::caller::Caller;
use seedbed_service::commit::settle;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::server::ServerCore;

/// A snapshot that takes longer is given up.
const SNAPSHOT_MAX: Duration = Duration::from_secs(3600);

/// Makes the snapshot of `@startup`, if the schedule of an instance that is about to start has that. A failure is only logged.
pub async fn before_start(server: &ServerCore, instance: &Object) {
    let config = View::new(&server.replica).and_then(|view| view.expanded(instance)).unwrap_or_default().config;
    let mut schedules = config.value("snapshots.schedule").unwrap_or_default().split(", ");
    if schedules.any(|schedule| schedule.eq_ignore_ascii_case("@startup"))
        && let Err(error) = snapshot(server, &instance.key).await
    {
        tracing::warn!(object = %instance.key, error = error.message, "the snapshot before its start has failed");
    }
}

/// Makes a snapshot with the usual name and expiry, and waits for it.
///
/// # Errors
/// Why it was not made.
pub async fn snapshot(server: &ServerCore, key: &Key) -> Result<(), ApiError> {
    let Some(path) = ObjectPath::of(key) else { return Ok(()) };
    let caller = Caller::Member(server.replica.node().name.clone());
    let snapshot = begin_with_expiry(server, &caller, &path, &InstanceSnapshotsPost::default(), &[EXPIRY]).await?;
    let Err(error) = settle(&server.replica.store(), std::slice::from_ref(key), SNAPSHOT_MAX).await else {
        return Ok(());
    };
    snapshot.take_back(server, &caller, error).await
}
