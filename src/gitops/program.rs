//! Runs a program without this process's environment, with a time limit and a limit on its output.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio::time::timeout;

use seedbed_host::tool_group::TiedGroup;

/// The `PATH` of programs.
const SEARCH_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// Output beyond this is dropped.
pub const OUTPUT_BYTES_MAX: u64 = 16 << 20;

/// A program to run.
pub struct Program {
    /// Its name or path.
    pub name: String,
    /// Its arguments.
    pub args: Vec<String>,
    /// Its environment besides `PATH` and the locale.
    pub env: Vec<(&'static str, String)>,
    /// Its working directory.
    pub dir: PathBuf,
    /// Its time limit.
    pub limit: Duration,
    /// The user that it runs as; `None` is the user of this process.
    pub user: Option<RunAs>,
}

/// A user and a group, without supplementary groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunAs {
    /// The id of the user.
    pub uid: u32,
    /// The id of the group.
    pub gid: u32,
}

/// Why a program failed.
#[derive(Debug, thiserror::Error)]
pub enum ProgramError {
    /// It is not installed, or may not be run.
    #[error("cannot run `{0}`: {1}")]
    Start(String, std::io::Error),
    /// It did not end in time.
    #[error("`{0}` took longer than {1} s and was killed")]
    Late(String, u64),
    /// It failed. The text is the start of its standard error.
    #[error("{1}")]
    Failed(String, String),
    /// It failed with an empty standard error.
    #[error("`{0}` ended with {1}")]
    Silent(String, ExitStatus),
}

impl Program {
    /// Runs the program and returns its standard output.
    ///
    /// # Errors
    /// When it cannot be started, takes too long, or fails.
    pub async fn run(self) -> Result<Vec<u8>, ProgramError> {
        let Self { name, args, env, dir, limit, user } = self;
        let mut command = tokio::process::Command::new(path_of(&name));
        command.args(args).env_clear().env("PATH", SEARCH_PATH).env("LC_ALL", "C").envs(env).current_dir(dir);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        if let Some(RunAs { uid, gid }) = user {
            command.uid(uid).gid(gid);
        }
        // Its children are in its process group, and end with it.
        command.process_group(0);
        let mut child = command.spawn().map_err(|cause| ProgramError::Start(name.clone(), cause))?;
        let (stdout, stderr) = (child.stdout.take(), child.stderr.take());
        let mut group = Group(child.id().and_then(|id| rustix::process::Pid::from_raw(i32::try_from(id).ok()?)));
        let _ends_with_the_daemon = group.0.map(|group| TiedGroup::new(group.as_raw_nonzero().get()));
        let work = async { tokio::join!(child.wait(), read(stdout), read(stderr)) };
        let Ok((status, stdout, stderr)) = timeout(limit, work).await else {
            return Err(ProgramError::Late(name, limit.as_secs()));
        };
        // The program has ended: its id may belong to another process from now on.
        group.0 = None;
        match status {
            Ok(status) if status.success() => Ok(stdout),
            Ok(status) => {
                let lines = String::from_utf8_lossy(&stderr);
                let lines: Vec<&str> = lines.lines().map(str::trim).filter(|line| !line.is_empty()).take(5).collect();
                match lines.as_slice() {
                    [] => Err(ProgramError::Silent(name, status)),
                    lines => Err(ProgramError::Failed(name, lines.join("; "))),
                }
            }
            Err(cause) => Err(ProgramError::Start(name, cause)),
        }
    }
}

/// Where a program is. Given only a name and another `PATH`, the standard library forks this whole process to look for it.
fn path_of(name: &str) -> PathBuf {
    let places = SEARCH_PATH.split(':').filter(|_| !name.contains('/'));
    let is_program = |path: &PathBuf| path.metadata().is_ok_and(|file| file.is_file() && file.mode() & 0o111 != 0);
    places.map(|dir| Path::new(dir).join(name)).find(is_program).unwrap_or_else(|| name.into())
}

/// The process group of a program. It is killed when this is dropped.
struct Group(Option<rustix::process::Pid>);

impl Drop for Group {
    fn drop(&mut self) {
        if let Some(group) = self.0 {
            // An error means that the group has ended already.
            let _gone = rustix::process::kill_process_group(group, rustix::process::Signal::KILL);
        }
    }
}

async fn read(from: Option<impl AsyncRead + Unpin>) -> Vec<u8> {
    let mut bytes = Vec::new();
    if let Some(from) = from {
        // After a read error, the output so far counts. Output beyond the limit is cut off.
        let _cut = from.take(OUTPUT_BYTES_MAX).read_to_end(&mut bytes).await;
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str, limit: Duration) -> Program {
        let args = vec!["-c".to_owned(), script.to_owned()];
        let env = vec![("GIVEN", "yes".to_owned())];
        Program { name: "sh".to_owned(), args, env, dir: "/".into(), limit, user: None }
    }

    #[tokio::test]
    async fn a_program_sees_only_the_environment_that_it_is_given() {
        let output = shell("env", Duration::from_secs(20)).run().await.expect("ran");
        let output = String::from_utf8(output).expect("text");
        let names: std::collections::BTreeSet<&str> =
            output.lines().filter_map(|line| Some(line.split_once('=')?.0)).collect();
        let shells = ["PWD", "OLDPWD", "SHLVL", "_"];
        let given: Vec<&str> = names.into_iter().filter(|name| !shells.contains(name)).collect();
        assert_eq!(given, ["GIVEN", "LC_ALL", "PATH"]);
    }

    #[tokio::test]
    async fn a_failure_quotes_standard_error() {
        let error = shell("echo no such thing >&2; exit 3", Duration::from_secs(20)).run().await.expect_err("failed");
        assert_eq!(error.to_string(), "no such thing");
    }

    #[tokio::test]
    async fn a_program_that_hangs_is_ended_with_its_children() {
        let error = shell("sleep 1000 & wait", Duration::from_millis(200)).run().await.expect_err("late");
        assert!(matches!(error, ProgramError::Late(..)), "{error}");
    }

    #[tokio::test]
    async fn a_dropped_run_kills_the_whole_process_group() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("pid");
        let script = format!("sh -c 'echo $$ > {}; exec sleep 1000' & wait", file.display());
        let started = async {
            while !std::fs::read_to_string(&file).is_ok_and(|text| text.ends_with('\n')) {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        tokio::select! {
            ended = shell(&script, Duration::from_secs(600)).run() => panic!("it has ended: {ended:?}"),
            () = started => {}
        }
        let pid = std::fs::read_to_string(&file).expect("it has started").trim().to_owned();
        let is_gone = || {
            let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
            stat.is_empty() || stat.contains(") Z ")
        };
        for _ in 0..9000 {
            if is_gone() {
                return;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        panic!("{pid} still runs");
    }
}
