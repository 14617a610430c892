//! Stops a member's containers for a halt of the machine, after its daemon has ended.

use std::path::Path;

use seedbed_linux as linux;
use seedbed_membership::error::DaemonError;
use seedbed_membership::state_dir;
use seedbed_service::machine::failed;

/// Stops the containers of a state directory in order. The database is not opened, so this works without a quorum.
///
/// # Errors
/// When a daemon runs, which would take the containers for halted by themselves, and when a container does not end.
pub async fn stop_containers(state_dir: &Path) -> Result<(), DaemonError> {
    let _no_daemon_starts = state_dir::lock(state_dir)?;
    linux::stop_containers(state_dir).await.map_err(|error| DaemonError::Api(failed(error)))
}
