//! The installed program: the file that has the name under which this daemon was started, which may be another by now.

use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use tokio::time::timeout;

use crate::error::DaemonError;
use seedbed_model::{Level, decode};
use seedbed_service::cluster::release::Release;

/// The time limit for the program to name its release.
const ANSWER_LIMIT: Duration = Duration::from_secs(30);

/// Not the path of the running file: an upgrade may have turned a link to another one.
fn path() -> PathBuf {
    std::env::args_os().next().unwrap_or_default().into()
}

/// Checks that the installed program runs, and speaks the level of the cluster.
///
/// # Errors
/// Why the member would not come back with it.
pub async fn check(common: Level) -> Result<(), String> {
    let shown = path().display().to_string();
    let Release { version, level, .. } =
        release().await.map_err(|cause| format!("`{shown}` cannot be run ({cause}): install it again"))?;
    if level < common {
        return Err(format!(
            "`{shown}` is {version} and supports only level {level}, but level {common} is finalized: install a newer version"
        ));
    }
    Ok(())
}

async fn release() -> Result<Release, String> {
    let mut command = tokio::process::Command::new(path());
    command.args(["daemon", "--release"]).stdin(Stdio::null()).kill_on_drop(true);
    let answer = timeout(ANSWER_LIMIT, command.output()).await.map_err(|_| "it does not end".to_owned())?;
    let output = answer.map_err(|cause| cause.to_string())?;
    // A wrapper may print lines of its own.
    let release = String::from_utf8_lossy(&output.stdout).lines().find_map(|line| decode::text(line).ok());
    release.ok_or_else(|| format!("it names no release, {}", output.status))
}

/// Becomes the installed program, with the same arguments and the same process id, so that no service manager is needed and
/// none is disturbed. Returns only when that fails.
pub fn execute() -> DaemonError {
    let cause = std::process::Command::new(path()).args(std::env::args_os().skip(1)).exec();
    DaemonError::Api(seedbed_api::ApiError::failed(format!(
        "cannot restart as `{}`: {cause}; install it, and start the daemon",
        path().display()
    )))
}
