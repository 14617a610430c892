//! Processes that outlive the daemon. The start time identifies them, because process IDs are used again.

use std::fs;
use std::os::fd::OwnedFd;
use std::time::Duration;

use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};
use serde::{Deserialize, Serialize};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use seedbed_host::HostError;
use seedbed_model::ReasonCode;

const STOP_STEP: Duration = Duration::from_millis(3);
const STOP_STEPS: u32 = 700;

/// One process. The start time distinguishes it from a later one with the same process ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Process {
    /// Its process ID.
    pub pid: i32,
    /// Its start time, in clock ticks since the machine has booted.
    pub started: u64,
}

impl Process {
    /// The running process with this ID; `None` when there is none, or only a zombie.
    pub fn find(pid: i32) -> Option<Self> {
        Self::of_stat(&fs::read_to_string(format!("/proc/{pid}/stat")).ok()?)
    }

    /// The process that a line of `/proc/PID/stat` speaks of; `None` for one that had ended.
    pub fn of_stat(stat: &str) -> Option<Self> {
        // The name is in parentheses, and may contain parentheses itself.
        let (before, after) = stat.rsplit_once(')')?;
        let fields: Vec<&str> = after.split_whitespace().collect();
        let is_dead = matches!(*fields.first()?, "Z" | "X");
        let pid = before.split_once(" (")?.0.parse().ok()?;
        (!is_dead).then_some(Self { pid, started: fields.get(19)?.parse().ok()? })
    }

    /// Whether it still runs.
    pub fn runs(self) -> bool {
        Self::find(self.pid) == Some(self)
    }

    /// Whether it is still a copy of its parent, and has executed no program of its own.
    pub fn is_before_exec(self) -> bool {
        /// `PF_FORKNOEXEC`, which ps(1) shows as the flag 1.
        const FORKED_ONLY: u32 = 0x40;
        let stat = fs::read_to_string(format!("/proc/{}/stat", self.pid)).unwrap_or_default();
        let flags = stat.rsplit_once(')').and_then(|(_, fields)| fields.split_whitespace().nth(6)?.parse::<u32>().ok());
        Self::of_stat(&stat) == Some(self) && flags.is_some_and(|flags| flags & FORKED_ONLY != 0)
    }

    /// Whether it was started with this argument.
    pub fn was_given(self, argument: &str) -> bool {
        has_argument(&command_line(self.pid), argument)
    }

    /// All processes that were started with this argument.
    pub fn all_given(argument: &str) -> Vec<Self> {
        Self::all_with(|line| has_argument(line, argument))
    }

    /// All processes whose command line matches. A NUL byte ends each argument.
    pub fn all_with(matches: impl Fn(&str) -> bool) -> Vec<Self> {
        let entries = fs::read_dir("/proc").into_iter().flatten();
        let pids = entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
        let is_match = |pid: &i32| matches(&command_line(*pid));
        // The first test spares a read for each other process. The second one notices an ID that was reused in between.
        pids.filter(is_match).filter_map(Self::find).filter(|process| is_match(&process.pid)).collect()
    }

    /// Ends it with SIGTERM, and with SIGKILL when it does not end in time.
    pub async fn stop(self, what: &str) -> Result<(), HostError> {
        for signal in [Signal::TERM, Signal::KILL] {
            self.signal(signal)
                .map_err(|cause| HostError::transient(format!("stop {what}"), ReasonCode::StopFailed, cause))?;
            for _ in 0..STOP_STEPS {
                if !self.runs() {
                    return Ok(());
                }
                tokio::time::sleep(STOP_STEP).await;
            }
        }
        Err(HostError::transient(
            format!("stop {what}"),
            ReasonCode::StopFailed,
            format!("process {} does not end", self.pid),
        ))
    }

    /// Waits until it has ended.
    pub async fn ended(self) -> std::io::Result<()> {
        let Some(pid) = Pid::from_raw(self.pid) else { return Ok(()) };
        let handle = match pidfd_open(pid, PidfdFlags::NONBLOCK) {
            Ok(handle) => registered(handle, Interest::READABLE)?,
            Err(rustix::io::Errno::SRCH) => return Ok(()),
            Err(cause) => return Err(cause.into()),
        };
        if self.runs() {
            handle.readable().await?.retain_ready();
        }
        Ok(())
    }

    /// A handle that never stands for another process; `None` when it has ended.
    pub fn handle(self) -> std::io::Result<Option<OwnedFd>> {
        let Some(pid) = Pid::from_raw(self.pid) else { return Ok(None) };
        // The handle is opened before the check. From then on, the ID cannot be that of another process.
        match pidfd_open(pid, PidfdFlags::empty()) {
            Ok(handle) => Ok(self.runs().then_some(handle)),
            Err(rustix::io::Errno::SRCH) => Ok(None),
            Err(cause) => Err(cause.into()),
        }
    }

    /// Sends it a signal; that it has ended is no error.
    ///
    /// # Errors
    /// When the kernel does not permit it.
    pub fn signal(self, signal: Signal) -> std::io::Result<()> {
        let Some(handle) = self.handle()? else { return Ok(()) };
        match pidfd_send_signal(handle, signal) {
            Ok(()) | Err(rustix::io::Errno::SRCH) => Ok(()),
            Err(cause) => Err(cause.into()),
        }
    }
}

/// The signal of this number; `None` for what is none, and for those that the C library keeps for itself.
#[expect(unsafe_code, reason = "some signals have numbers only")]
pub fn numbered(number: i32) -> Option<Signal> {
    // SAFETY: it is only sent, and none of those that the C library relies on.
    matches!(number, 1..=31 | 34..=64).then(|| unsafe { Signal::from_raw_unchecked(number) })
}

/// A handle that is waited for: of a process, of a terminal.
#[expect(unsafe_code, reason = "the only way to wait for a handle that the standard library has no type for")]
pub fn registered(handle: OwnedFd, interest: Interest) -> std::io::Result<AsyncFd<OwnedFd>> {
    // SAFETY: the handle is owned, never changes, and is closed only when the registration is dropped with it.
    Ok(unsafe { AsyncFd::register_with_interest(handle, interest) }?)
}

fn command_line(pid: i32) -> String {
    String::from_utf8_lossy(&fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default()).into_owned()
}

fn has_argument(line: &str, argument: &str) -> bool {
    line.split('\0').any(|part| part == argument)
}

/// The present life of the machine.
pub(crate) fn boot_id() -> String {
    fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::process::Stdio;

    use super::*;

    #[tokio::test]
    async fn a_process_is_found_by_id_and_start_time_and_can_be_stopped() {
        let mut child = std::process::Command::new("cat")
            .arg("-")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("cat is everywhere");
        // Its arguments can be read once it has answered.
        child.stdin.as_mut().expect("a pipe").write_all(b"x").expect("it reads");
        child.stdout.as_mut().expect("a pipe").read_exact(&mut [0]).expect("it writes");
        let process = Process::find(i32::try_from(child.id()).expect("a number")).expect("it runs");
        assert!(process.was_given("-") && !process.was_given("x"));
        assert!(Process::all_given("-").contains(&process) && !Process::all_given("x").contains(&process));
        assert!(!Process { started: process.started + 1, ..process }.runs());
        Process { started: process.started + 1, ..process }.stop("nobody").await.expect("it is not there");
        assert!(process.runs(), "another process with the same ID is left alone");
        let (stopped, ended) = tokio::join!(process.stop("the cat"), process.ended());
        stopped.expect("it ends");
        ended.expect("the wait succeeds");
        assert!(!process.runs(), "a zombie does not count as running");
        child.wait().expect("it ended");
        process.ended().await.expect("it has ended before");
    }
}
