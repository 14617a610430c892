//! Runs git in a checkout of the user.

use std::path::Path;
use std::process::{Command, Stdio};

/// A command that runs in this directory.
pub fn git(dir: &Path) -> Command {
    let mut command = Command::new("git");
    // In a hook these are set for another working directory.
    command.current_dir(dir).env_remove("GIT_DIR").env_remove("GIT_WORK_TREE").stdin(Stdio::null());
    command
}

/// What it prints, or why it has failed.
pub fn output(command: &mut Command) -> Result<String, String> {
    let output = command.output().map_err(|cause| format!("cannot run git: {cause}"))?;
    match output.status.success() {
        true => Ok(String::from_utf8_lossy(&output.stdout).trim_end_matches('\n').to_owned()),
        false => Err(format!("git: {}", String::from_utf8_lossy(&output.stderr).lines().next().unwrap_or("it failed"))),
    }
}
