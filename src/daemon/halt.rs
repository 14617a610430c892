//! The halt of the machine: how the daemon learns of it, and the stop of its containers after it has ended.

use std::path::Path;
use std::time::Duration;

use seedbed_linux as linux;
use seedbed_membership::error::DaemonError;
use seedbed_membership::state_dir;
use seedbed_service::machine::failed;
use tokio::time::timeout;

/// The signal with which another init than systemd announces the halt.
pub const SIGPWR: i32 = 30;
const SYSTEMCTL_MAX: Duration = Duration::from_secs(10);

/// Whether systemd is stopping the whole machine, and not only the daemon.
pub async fn is_systemd_stopping() -> bool {
    let state = tokio::process::Command::new("systemctl")
        .arg("is-system-running")
        .env_remove("NOTIFY_SOCKET")
        .kill_on_drop(true)
        .output();
    matches!(timeout(SYSTEMCTL_MAX, state).await, Ok(Ok(output)) if output.stdout.starts_with(b"stopping"))
}

/// Stops the containers of a state directory in order. The database is not opened, so this works without a quorum.
///
/// # Errors
/// When a daemon runs, which would take the containers for halted by themselves, and when a container does not end.
pub async fn stop_containers(state_dir: &Path) -> Result<(), DaemonError> {
    let _no_daemon_starts = state_dir::lock(state_dir)?;
    linux::stop_containers(state_dir).await.map_err(|error| DaemonError::Api(failed(error)))
}
