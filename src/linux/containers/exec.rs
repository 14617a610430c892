//! Runs programs in a container. `lxc-attach` takes them there, with the rights, limits and rules that the container has.

mod variables;

use std::collections::BTreeMap;
use std::os::fd::BorrowedFd;
use std::path::Path;
use std::pin::Pin;
use std::process::{ExitStatus, Stdio};
use std::sync::Arc;
use std::time::Duration;

use rustix::process::{Pid, Signal, ioctl_tiocsctty, kill_process_group, setsid};
use tokio::io::AsyncWrite;
use tokio::process::Command;
use tokio::sync::watch;
use tokio::time::sleep;

use super::record::Folder;
use super::tail::Tail;
use super::terminal::{Terminal, TerminalStream};
use crate::process::{Process, numbered};
use crate::run::{program, start_failure};
use crate::{io_failure, signals};
use seedbed_host::{ByteStream, ExecRequest, Execution, ExecutionControl, HostError, HostFuture, TerminalSize, task};
use seedbed_model::ReasonCode;
use variables::ProgramVariables;

const STEP: Duration = Duration::from_millis(2);
const STEPS_MAX: u32 = 1000;

/// Runs a program in a container that runs. `environment` is that of the container.
pub fn exec(
    folder: &Folder,
    desired: &ExecRequest,
    environment: &BTreeMap<String, String>,
) -> Result<Execution, HostError> {
    let doing = format!("run a program in the container `{}`", folder.name);
    if desired.command.is_empty() {
        return Err(HostError::permanent(doing, ReasonCode::NoCommand, "no program was named"));
    }
    let mut command = program("lxc-attach");
    command.args(["-P", &*folder.home.to_string_lossy(), "-n", &folder.name]);
    // The engine's log is for the container's own start.
    command.args(["--quiet", "--logfile", "/dev/null", "--clear-env"]);
    let inherited = environment.iter().filter(|(name, _)| !desired.environment.contains_key(*name));
    let variables = ProgramVariables::new(inherited.chain(&desired.environment))
        .map_err(|cause| HostError::permanent(&doing, ReasonCode::SettingRefused, cause))?;
    let (configuration, path) = std::fs::read_to_string(folder.path("config"))
        .and_then(|text| variables.configuration(&text))
        .map_err(|cause| io_failure(&doing, &cause))?;
    command.args(["--rcfile", &path]);
    command.args(["--uid", &desired.user.to_string(), "--gid", &desired.group.to_string(), "--"]);
    if let Some(directory) = &desired.directory {
        // The engine itself begins where the daemon is, and ignores that there is no such directory.
        command.args(["/bin/sh", "-c", "cd -- \"$0\" && exec \"$@\"", directory]);
    }
    command.args(variables.launcher()).args(&desired.command);
    command.current_dir(if desired.user == 0 && Path::new("/root").is_dir() { "/root" } else { "/" });
    run(("lxc-attach", attached), (command, Some(configuration)), desired.terminal, &doing)
}

/// Attaches to the console of a container that runs.
pub fn console(folder: &Folder, size: TerminalSize) -> Result<Execution, HostError> {
    let doing = format!("attach to the console of the container `{}`", folder.name);
    let mut command = program("lxc-console");
    command.args(["-P", &*folder.home.to_string_lossy(), "-n", &folder.name, "--quiet", "--logfile", "/dev/null"]);
    // The program works out -1 from this letter, which stands for no key that detaches: that is the client's business.
    command.args(["--tty", "0", "--escape", "X"]);
    run(("lxc-console", Some), (command, None), Some(size), &doing)
}

/// Whom a signal is for, once it is there: the program of the engine itself, or the one that it has taken into the container.
type Target = fn(Process) -> Option<Process>;

/// `configuration` stays open until the command has ended.
fn run(
    (name, target): (&str, Target),
    (mut command, configuration): (Command, Option<std::fs::File>),
    terminal: Option<TerminalSize>,
    doing: &str,
) -> Result<Execution, HostError> {
    let failed = |cause: std::io::Error| start_failure(doing, name, &cause);
    leave_the_daemon(&mut command, terminal.is_some());
    let (sender, ended) = watch::channel(None);
    let (terminal, streams) = match terminal {
        Some(size) => {
            let (terminal, other) = Terminal::open(size).map_err(failed)?;
            let other = || other.try_clone().map(Stdio::from).map_err(failed);
            command.stdin(other()?).stdout(other()?).stderr(other()?);
            let stream = || Box::pin(TerminalStream::new(&terminal));
            let streams = (stream() as Pin<Box<dyn AsyncWrite + Send>>, stream() as ByteStream, None);
            (Some(terminal), streams)
        }
        None => {
            let (output, errors) = (Tail::open(&ended).map_err(failed)?, Tail::open(&ended).map_err(failed)?);
            command.stdin(Stdio::piped()).stdout(output.1).stderr(errors.1);
            let nothing = Box::pin(tokio::io::sink()) as Pin<Box<dyn AsyncWrite + Send>>;
            (None, (nothing, Box::pin(output.0) as ByteStream, Some(Box::pin(errors.0) as ByteStream)))
        }
    };
    let mut child = command.spawn().map_err(failed)?;
    // Its ends of the pipes are open here, too, until this is dropped.
    drop(command);
    let process = child.id().and_then(|pid| i32::try_from(pid).ok()).and_then(Process::find);
    let (mut input, output, errors) = streams;
    if let Some(pipe) = child.stdin.take() {
        input = Box::pin(pipe);
    }
    task::spawn(async move {
        let code = child.wait().await.map_or(1, exit_code);
        drop(configuration);
        sender.send_replace(Some(code));
    });
    let control = Arc::new(Control { process, target, ended, terminal, doing: doing.to_owned() });
    Ok(Execution { input, output, errors, control })
}

/// Has a program begin a session of its own, with nothing of what the daemon has open. What was left open by whoever started the
/// daemon would be open in the container.
#[expect(unsafe_code, reason = "this is how a child is prepared")]
fn leave_the_daemon(command: &mut Command, has_terminal: bool) {
    signals::reset_in(command);
    let prepare = move || {
        setsid()?;
        if has_terminal {
            // SAFETY: the standard input of the child is its terminal, and stays open.
            ioctl_tiocsctty(unsafe { BorrowedFd::borrow_raw(libc::STDIN_FILENO) })?;
        }
        close_the_rest();
        Ok(())
    };
    // SAFETY: between fork and exec only system calls are made: nothing is allocated, and no lock is taken.
    unsafe { command.pre_exec(prepare) };
}

#[expect(unsafe_code, reason = "no crate in use here knows this system call")]
fn close_the_rest() {
    const FIRST: libc::c_uint = 3;
    // SAFETY: no memory is read or written. What is marked is closed when the program begins, and not before.
    unsafe { libc::syscall(libc::SYS_close_range, FIRST, libc::c_uint::MAX, libc::CLOSE_RANGE_CLOEXEC) };
}

fn exit_code(status: ExitStatus) -> i32 {
    use std::os::unix::process::ExitStatusExt;
    status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or_default())
}

struct Control {
    /// The program of the engine. It ends with the one in the container.
    process: Option<Process>,
    target: Target,
    ended: watch::Receiver<Option<i32>>,
    terminal: Option<Arc<Terminal>>,
    doing: String,
}

impl Control {
    async fn signal_now(&self, number: i32) -> Result<(), HostError> {
        let failed = |reason, cause: String| HostError::transient(&self.doing, reason, cause);
        let signal = numbered(number)
            .ok_or_else(|| failed(ReasonCode::InvalidSignal, format!("there is no signal {number}")))?;
        for _ in 0..STEPS_MAX {
            if self.ended.borrow().is_some() {
                return Ok(());
            }
            if let Some(target) = self.process.and_then(self.target) {
                return target.signal(signal).map_err(|cause| failed(ReasonCode::SignalFailed, cause.to_string()));
            }
            sleep(STEP).await;
        }
        Err(failed(ReasonCode::SignalFailed, "the program has not started yet".to_owned()))
    }
}

/// The program in the container: the child of the one that has taken it there, once it is there.
fn attached(process: Process) -> Option<Process> {
    let namespace = |pid: i32| std::fs::read_link(format!("/proc/{pid}/ns/pid")).ok();
    let pid = process.pid;
    let children = std::fs::read_to_string(format!("/proc/{pid}/task/{pid}/children")).ok()?;
    let children = children.split_whitespace().filter_map(|child| child.parse().ok());
    let mut inner = children.filter(|child| namespace(*child).is_some_and(|inner| Some(inner) != namespace(pid)));
    inner.next().and_then(Process::find)
}

impl ExecutionControl for Control {
    fn ended(&self) -> HostFuture<'_, i32> {
        let mut ended = self.ended.clone();
        Box::pin(async move {
            let code = ended.wait_for(Option::is_some).await.map(|code| code.unwrap_or_default());
            code.map_err(|cause| HostError::transient(&self.doing, ReasonCode::Unknown, cause))
        })
    }

    fn signal(&self, number: i32) -> HostFuture<'_, ()> {
        Box::pin(self.signal_now(number))
    }

    fn kill_all(&self) -> HostFuture<'_, ()> {
        Box::pin(async move {
            // The program of the engine leads the process group.
            let group = self.process.filter(|_| self.ended.borrow().is_none()).and_then(|it| Pid::from_raw(it.pid));
            let killed = self.signal_now(libc::SIGKILL).await;
            let _it_may_be_empty = group.map(|group| kill_process_group(group, Signal::KILL));
            killed
        })
    }

    fn resize(&self, size: TerminalSize) -> Result<(), HostError> {
        let Some(terminal) = &self.terminal else { return Ok(()) };
        terminal.resize(size).map_err(|cause| HostError::transient(&self.doing, ReasonCode::ResizeFailed, cause))
    }
}
