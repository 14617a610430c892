//! Runs other programs: the one place for time limits, the locale, and errors of missing programs.

use std::fmt;
use std::future::Future;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::process::Stdio;
use std::time::Duration;

use tokio::io::AsyncWriteExt;

use super::failure::tool_failure;
use super::signals;
use seedbed_host::HostError;
use seedbed_host::tool_group;
use seedbed_model::ReasonCode;

/// A program to run.
#[derive(Clone, PartialEq, Eq)]
pub struct ToolCommand {
    /// Its name, looked up in `PATH` and the system directories.
    pub program: &'static str,
    /// Its arguments.
    pub args: Vec<String>,
    /// Its standard input. It may hold secrets, so that it is never shown.
    pub stdin: Vec<u8>,
    /// Its time limit.
    pub limit: Duration,
    /// Where it finds other programs.
    pub path: &'static str,
    /// Whether it begins with the default action for every signal, whichever this process ignores.
    pub has_default_signals: bool,
}

/// The result of a program.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Output {
    /// Its exit code; `None` when a signal ended it.
    pub code: Option<i32>,
    /// Its standard output.
    pub stdout: String,
    /// Its standard error.
    pub stderr: String,
}

/// What [`Runner::run`] returns.
pub type RunFuture<'a> = Pin<Box<dyn Future<Output = Result<Output, HostError>> + Send + 'a>>;

/// Runs programs.
pub trait Runner: Send + Sync {
    /// Runs it to its end. A program that fails is not an error here: see [`Output::checked`].
    fn run(&self, command: ToolCommand) -> RunFuture<'_>;
}

impl ToolCommand {
    /// A program with arguments, an empty standard input, and a time limit of one minute.
    pub fn new<S: Into<String>>(program: &'static str, args: impl IntoIterator<Item = S>) -> Self {
        Self {
            program,
            args: args.into_iter().map(Into::into).collect(),
            stdin: Vec::new(),
            limit: Duration::from_secs(60),
            path: SEARCH_PATH,
            has_default_signals: false,
        }
    }

    /// Sets the standard input.
    #[must_use]
    pub fn reading(mut self, stdin: impl Into<Vec<u8>>) -> Self {
        self.stdin = stdin.into();
        self
    }

    /// Sets the time limit.
    #[must_use]
    pub fn within(mut self, limit: Duration) -> Self {
        self.limit = limit;
        self
    }

    /// The same program, which finds other programs in these directories only.
    #[must_use]
    pub fn finding_others_in(mut self, path: &'static str) -> Self {
        self.path = path;
        self
    }

    /// The same program, which inherits no ignored signal. It takes longer to start, because the daemon is forked for it.
    #[must_use]
    pub fn with_default_signals(mut self) -> Self {
        self.has_default_signals = true;
        self
    }
}

impl fmt::Display for ToolCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.program)?;
        self.args.iter().try_for_each(|arg| if arg.contains(' ') { write!(f, " '{arg}'") } else { write!(f, " {arg}") })
    }
}

impl fmt::Debug for ToolCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{self}`")
    }
}

impl Output {
    /// Whether the program succeeded.
    pub fn is_good(&self) -> bool {
        self.code == Some(0)
    }

    /// The standard output of a program that succeeded.
    ///
    /// # Errors
    /// The error message of a program that failed.
    pub fn checked(self, doing: &str) -> Result<String, HostError> {
        if self.is_good() { Ok(self.stdout) } else { Err(tool_failure(doing, &self.complaint())) }
    }

    /// The error message of the program, in one line.
    pub fn complaint(&self) -> String {
        let text = if self.stderr.trim().is_empty() { &self.stdout } else { &self.stderr };
        let lines: Vec<&str> = text.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
        match (lines.is_empty(), self.code) {
            (false, _) => lines.join("; "),
            (true, Some(code)) => format!("it ended with exit code {code} and no message"),
            (true, None) => "it was killed by a signal".to_owned(),
        }
    }
}

/// The programs of this machine.
#[derive(Clone, Copy, Debug, Default)]
pub struct Tools;

/// The search path. Daemons are often started with a short PATH, and administration tools are in `sbin`.
pub const SEARCH_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/snap/bin";

impl Runner for Tools {
    fn run(&self, command: ToolCommand) -> RunFuture<'_> {
        Box::pin(async move {
            tracing::debug!(%command, "running");
            match tokio::time::timeout(command.limit, spawn(&command)).await {
                Ok(Ok(output)) => Ok(output),
                Ok(Err(cause)) => Err(not_started(&command, &cause)),
                Err(_) => Err(HostError::transient(
                    format!("run `{command}`"),
                    ReasonCode::ToolTimeout,
                    format!("it did not end within {} s and was stopped", command.limit.as_secs()),
                )),
            }
        })
    }
}

/// A program of this machine that begins with an environment of its own: nothing of the daemon's reaches it, and what it
/// starts in turn. It ends with the daemon, unless it is given a process group or a session of its own.
pub fn program(name: &str) -> tokio::process::Command {
    let places = SEARCH_PATH.split(':').map(|dir| Path::new(dir).join(name));
    let found = places.into_iter().find(|path| path.is_file());
    let mut program = tokio::process::Command::new(found.unwrap_or_else(|| PathBuf::from(name)));
    program.env_clear().env("LC_ALL", "C").env("PATH", SEARCH_PATH);
    if let Some(group) = tool_group::id() {
        program.process_group(group);
    }
    program
}

async fn spawn(command: &ToolCommand) -> std::io::Result<Output> {
    let mut program = program(command.program);
    if command.has_default_signals {
        signals::reset_in(&mut program);
        // It starts a container, which outlives the daemon.
        program.process_group(0);
    }
    let mut child = program
        .args(&command.args)
        .env("PATH", command.path)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()?;
    let input = child.stdin.take();
    let feed = async {
        if let Some(mut input) = input {
            // An error to write the input is ignored: a program that stops reading reports the cause by its exit code.
            let _ = input.write_all(&command.stdin).await;
        }
    };
    let ((), output) = tokio::join!(feed, child.wait_with_output());
    let output = output?;
    Ok(Output {
        code: output.status.code(),
        stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
        stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
    })
}

fn not_started(command: &ToolCommand, cause: &std::io::Error) -> HostError {
    start_failure(format!("run `{command}`"), command.program, cause)
}

/// Why a program could not be started: where it is not installed, with the package that has it.
pub fn start_failure(doing: impl Into<String>, program: &str, cause: &std::io::Error) -> HostError {
    if cause.kind() != ErrorKind::NotFound {
        return HostError::transient(doing, ReasonCode::ToolFailed, cause);
    }
    let error =
        HostError::permanent(doing, ReasonCode::MissingTool, format!("the program `{program}` is not installed"));
    match debian_package(program) {
        Some(package) => error.hinting(format!("install it: apt install {package}")),
        None => error,
    }
}

/// The Debian package that holds a program.
pub fn debian_package(program: &str) -> Option<&'static str> {
    Some(match program {
        "btrfs" | "mkfs.btrfs" => "btrfs-progs",
        "zfs" | "zpool" => "zfsutils-linux",
        "lvm" | "lvs" | "vgs" | "pvs" | "vgcreate" | "lvcreate" | "vgremove" | "pvcreate" | "pvremove" | "vgchange"
        | "lvremove" | "vgextend" | "pvresize" | "lvextend" => "lvm2",
        "thin_check" => "thin-provisioning-tools",
        "mount" | "umount" | "losetup" => "mount",
        "blkid" | "wipefs" | "lsblk" | "nsenter" => "util-linux",
        "dnsmasq" => "dnsmasq-base",
        "modprobe" => "kmod",
        "nft" => "nftables",
        "ip" | "bridge" | "tc" => "iproute2",
        "rsync" => "rsync",
        "unsquashfs" | "mksquashfs" => "squashfs-tools",
        "lxc-start" | "lxc-attach" | "lxc-freeze" | "lxc-unfreeze" | "lxc-console" => "lxc",
        "arping" => "iputils-arping",
        "git" => "git",
        "restic" => "restic",
        _ => return None,
    })
}

#[cfg(test)]
pub mod recorded {
    //! A runner that answers from a list: tests pin every command line.

    use std::collections::VecDeque;
    use std::sync::Mutex;

    use super::{HostError, Output, RunFuture, Runner, ToolCommand, not_started};

    /// Returns the recorded results in order, and keeps the commands.
    #[derive(Default)]
    pub struct Recorded {
        answers: Mutex<VecDeque<Option<Output>>>,
        commands: Mutex<Vec<ToolCommand>>,
    }

    impl Recorded {
        /// Records the result of the next command.
        #[must_use]
        pub fn answer(self, code: i32, stdout: &str, stderr: &str) -> Self {
            let output = Output { code: Some(code), stdout: stdout.to_owned(), stderr: stderr.to_owned() };
            self.answers.lock().expect("no test panics while holding it").push_back(Some(output));
            self
        }

        /// Records that the program of the next command is not installed.
        #[must_use]
        pub fn missing(self) -> Self {
            self.answers.lock().expect("no test panics while holding it").push_back(None);
            self
        }

        /// The command lines so far.
        pub fn lines(&self) -> Vec<String> {
            self.commands.lock().expect("no test panics while holding it").iter().map(ToString::to_string).collect()
        }

        /// The standard input of each command so far.
        pub fn inputs(&self) -> Vec<String> {
            let commands = self.commands.lock().expect("no test panics while holding it");
            commands.iter().map(|command| String::from_utf8_lossy(&command.stdin).into_owned()).collect()
        }
    }

    impl Runner for Recorded {
        fn run(&self, command: ToolCommand) -> RunFuture<'_> {
            let answer = self.answers.lock().expect("no test panics while holding it").pop_front();
            self.commands.lock().expect("no test panics while holding it").push(command.clone());
            let result: Result<Output, HostError> = match answer {
                Some(Some(output)) => Ok(output),
                Some(None) => Err(not_started(&command, &std::io::ErrorKind::NotFound.into())),
                None => panic!("no answer was recorded for `{command}`"),
            };
            Box::pin(std::future::ready(result))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_program_has_input_output_and_an_exit_code() {
        let output =
            Tools.run(ToolCommand::new("sh", ["-c", "cat; echo $LC_ALL; echo bad >&2; exit 3"]).reading("in ")).await;
        let output = output.expect("it ran");
        assert_eq!((output.code, output.stdout.as_str()), (Some(3), "in C\n"));
        let error = output.checked("try it").expect_err("it failed");
        assert_eq!((error.reason, error.to_string().as_str()), ("ToolFailed", "cannot try it: bad"));
    }

    #[tokio::test]
    async fn a_program_that_hangs_is_stopped() {
        let command = ToolCommand::new("sleep", ["60"]).within(Duration::from_millis(1));
        assert_eq!(Tools.run(command).await.expect_err("stopped").reason, "ToolTimeout");
    }

    #[tokio::test]
    async fn a_missing_program_is_named_with_its_package() {
        let missing = not_started(&ToolCommand::new("zpool", ["list"]), &ErrorKind::NotFound.into());
        let text =
            "cannot run `zpool list`: the program `zpool` is not installed; install it: apt install zfsutils-linux";
        assert_eq!((missing.reason, missing.to_string().as_str()), ("MissingTool", text));
        let error = Tools.run(ToolCommand::new("seedbed-no-such-tool", ["x"])).await.expect_err("missing");
        assert_eq!(error.reason, "MissingTool");
    }

    #[test]
    fn the_input_of_a_program_is_never_shown() {
        let command = ToolCommand::new("nft", ["-f", "-"]).reading("secret");
        assert_eq!(format!("{command:?}"), "`nft -f -`");
    }
}
