//! Ends the daemon's tools with the daemon, also when it is killed.
//!
//! Tools run in the process group of a watchdog: a shell that reads a pipe from the daemon, and kills its own group when
//! the pipe is closed. Unlike `PR_SET_PDEATHSIG`, this covers the children of a tool, does not depend on the thread that
//! started it, and needs no `fork` of the daemon. A process that has to outlive the daemon gets a group of its own.

use std::collections::BTreeSet;
use std::io::{self, Write as _};
use std::os::unix::process::CommandExt as _;
use std::process::{ChildStdin, Command, Stdio};

use parking_lot::Mutex;

/// Each line lists further process groups to kill. The first shell ends at once, so that the daemon has no child to
/// wait for after it has replaced its program.
const SCRIPT: &str = "exec 3<&0; trap '' HUP INT TERM
(while read -r line <&3; do groups=$line; done; for group in $groups 0; do kill -s KILL -- \"$group\"; done) &";

/// `None` in a process that is no daemon.
static GROUPS: Mutex<Option<Groups>> = Mutex::new(None);

#[derive(Default)]
struct Groups {
    watchdog: Option<Watchdog>,
    /// The groups of tools that lead their own.
    others: BTreeSet<i32>,
}

struct Watchdog {
    group: i32,
    pipe: ChildStdin,
}

/// From now on, the tools of this process end with it. The watchdog is started with the first tool.
pub fn enable() {
    GROUPS.lock().get_or_insert_default();
}

/// The process group for a tool; `None` when tools are not tied to this process.
pub fn id() -> Option<i32> {
    GROUPS.lock().as_mut()?.update()
}

/// Ties the process group of a tool that leads its own to the daemon, until this is dropped.
pub struct TiedGroup(i32);

impl TiedGroup {
    /// Ties the process group with this id.
    pub fn new(group: i32) -> Self {
        if let Some(groups) = GROUPS.lock().as_mut() {
            groups.others.insert(group);
            groups.update();
        }
        Self(group)
    }
}

impl Drop for TiedGroup {
    fn drop(&mut self) {
        if let Some(groups) = GROUPS.lock().as_mut() {
            groups.others.remove(&self.0);
            groups.update();
        }
    }
}

impl Groups {
    /// Sends the list of groups to the watchdog, which is started when there is none. Returns its process group.
    fn update(&mut self) -> Option<i32> {
        let line: String = self.others.iter().map(|group| format!("-{group} ")).chain(["\n".to_owned()]).collect();
        let send = |mut watchdog: Watchdog| watchdog.pipe.write_all(line.as_bytes()).map(|()| watchdog);
        let running = self.watchdog.take().and_then(|watchdog| send(watchdog).ok());
        let watchdog = running.map_or_else(|| Watchdog::start().and_then(send), Ok);
        self.watchdog = watchdog.inspect_err(|error| tracing::warn!(%error, "tools may outlive this daemon")).ok();
        self.watchdog.as_ref().map(|watchdog| watchdog.group)
    }
}

impl Watchdog {
    fn start() -> io::Result<Self> {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", SCRIPT, "seedbed-watchdog"]).env_clear().current_dir("/").process_group(0);
        let mut child = shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
        let pipe = child.stdin.take();
        child.wait()?;
        let group = i32::try_from(child.id()).map_err(io::Error::other)?;
        Ok(Self { group, pipe: pipe.ok_or(io::ErrorKind::BrokenPipe)? })
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt as _;

    use super::*;

    #[test]
    fn the_end_of_the_pipe_kills_the_tools_and_spares_released_groups() {
        let sleep = |group: i32| Command::new("sleep").arg("60").process_group(group).spawn().expect("sleep");
        let (mut tied, mut released) = (sleep(0), sleep(0));
        let ids = [&tied, &released].map(|child| i32::try_from(child.id()).expect("a process id"));
        let mut groups = Groups { watchdog: None, others: ids.into() };
        let mut tool = sleep(groups.update().expect("a watchdog"));
        groups.others.remove(&ids[1]);
        groups.update();
        drop(groups);
        assert_eq!([&mut tool, &mut tied].map(|child| child.wait().expect("it ends").signal()), [Some(9); 2]);
        assert_eq!(released.try_wait().expect("its status"), None);
        released.kill().and_then(|()| released.wait()).expect("it ends");
    }
}
