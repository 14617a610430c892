//! The guard: a process that outlives the daemon, and keeps each container frozen while its lease has ended.

use std::collections::BTreeSet;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use rustix::process::Signal;
use serde::{Deserialize, Serialize};

use super::leases;
use crate::containers::cgroups::Cgroups;
use crate::containers::record::{Folder, Running};
use crate::files::Files;
use crate::process::Process;
use crate::{SEARCH_PATH, io_failure};
use seedbed_host::{HostError, task};

/// The first argument of the guard. The state directory follows.
pub const GUARD_COMMAND: &str = "lease-guard";

const POLL_INTERVAL: Duration = Duration::from_millis(200);
const PROCESS: &str = "process.json";
/// The file in a container's folder with the init that was killed while it was frozen.
const KILLED: &str = "killed.json";

/// What the guard has done to a container, and has to undo.
#[derive(Serialize, Deserialize)]
struct Fencing {
    init: Process,
    /// Whether the container was not frozen already.
    has_frozen: bool,
    links: Vec<String>,
}

fn fenced(state: &Path) -> Files {
    Files::in_dir(leases::files(state).path("fenced"))
}

/// Runs the guard until there is nothing to guard, or another guard has taken its place.
pub fn run_guard(state: &Path) {
    let (cgroups, me) = (Cgroups::new(Path::new("/")), Process::find(std::process::id().cast_signed()));
    loop {
        std::thread::sleep(POLL_INTERVAL);
        let (all, now) = (leases::read(state), leases::now());
        let ended: BTreeSet<&String> =
            all.iter().filter(|(_, lease)| lease.until <= now).map(|(name, _)| name).collect();
        let folders: Vec<Folder> = ended.iter().filter_map(|name| Folder::of(state, name).ok()).collect();
        // All are frozen before any tool runs.
        let links: Vec<String> = folders.iter().flat_map(|folder| freeze(state, folder, &cgroups)).collect();
        set_links(&links, "down");
        for name in fenced(state).names().iter().filter(|name| !ended.contains(name)) {
            thaw(state, name, &cgroups);
        }
        if all.is_empty() || leases::files(state).read(PROCESS) != me {
            return;
        }
    }
}

/// Returns the links that are still to be taken down.
fn freeze(state: &Path, folder: &Folder, cgroups: &Cgroups) -> Vec<String> {
    let killed = || serde_json::from_slice::<Process>(&std::fs::read(folder.path(KILLED)).ok()?).ok();
    let Some(Running { init, .. }) = folder.running().filter(|it| it.init.runs() && Some(it.init) != killed()) else {
        return Vec::new();
    };
    let is_known = fenced(state).read::<Fencing>(&folder.name).is_some_and(|it| it.init == init);
    let links = if is_known { Vec::new() } else { leases::links_of(folder) };
    if !is_known {
        let fencing = Fencing { init, has_frozen: !cgroups.is_frozen(init.pid), links: links.clone() };
        let _a_full_disk_must_not_prevent_the_freeze = fenced(state).write(&folder.name, &fencing);
    }
    cgroups.set_frozen(init.pid, !leases::is_halting(folder));
    links
}

fn thaw(state: &Path, name: &str, cgroups: &Cgroups) {
    if let Some(Fencing { init, has_frozen, links }) = fenced(state).read(name).filter(|it: &Fencing| it.init.runs()) {
        set_links(&links, "up");
        if has_frozen {
            cgroups.set_frozen(init.pid, false);
        }
    }
    let _the_next_poll_tries_again = fenced(state).remove(name);
}

/// The second cut of the network: a firewall that is reloaded removes the table of leases.
fn set_links(links: &[String], state: &str) {
    for link in links {
        let _it_may_be_gone =
            Command::new("ip").env("PATH", SEARCH_PATH).args(["link", "set", "dev", link, state]).status();
    }
}

/// Ends a frozen container so that none of its programs runs again: all are killed before it is thawed.
pub fn kill_frozen(folder: &Folder, running: Running, cgroups: &Cgroups) -> Result<(), HostError> {
    cgroups.set_frozen(running.init.pid, true);
    for process in cgroups.processes_in(running.init.pid).into_iter().filter_map(Process::find) {
        process.signal(Signal::KILL).map_err(|cause| io_failure(format!("kill `{}`", folder.name), &cause))?;
    }
    folder.write(KILLED, &serde_json::json!(running.init).to_string())?;
    // The guard may be about to freeze it once more.
    let (cgroups, init) = (cgroups.clone(), running.init);
    task::spawn(async move {
        while init.runs() {
            cgroups.set_frozen(init.pid, false);
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    });
    Ok(())
}

/// Starts the guard, unless it runs. One that was stopped by a signal is continued.
pub fn ensure(state: &Path) -> Result<(), HostError> {
    let (files, failed) = (leases::files(state), |cause| io_failure("start the guard", &cause));
    if let Some(guard) = files.read::<Process>(PROCESS).filter(|it| it.runs() && it.was_given(GUARD_COMMAND)) {
        return guard.signal(Signal::CONT).map_err(failed);
    }
    // This very program, also when its file has been replaced since.
    let mut command = Command::new("/proc/self/exe");
    command
        .arg0("seedbed")
        .arg(GUARD_COMMAND)
        .arg(std::path::absolute(state).map_err(failed)?)
        .env_clear()
        .current_dir("/");
    command.process_group(0).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let child = tokio::process::Command::from(command).spawn().map_err(failed)?;
    files.write(PROCESS, &child.id().and_then(|pid| Process::find(pid.cast_signed())))
}

/// Lets a guard that is about to end, because it has no leases, count as ended.
pub fn retire(state: &Path) -> Result<(), HostError> {
    leases::files(state).remove(PROCESS)
}
