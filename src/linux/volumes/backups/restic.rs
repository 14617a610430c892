//! Runs restic: its secrets, its locks, its progress and its errors.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use tokio::io::AsyncReadExt as _;
use tokio::process::{Child, Command};
use tokio::time::{Instant, sleep, timeout};

use super::output::{Complaints, read_output};
use super::{environment, locks};
use crate::process::boot_id;
use crate::run::{program, start_failure};
use crate::volumes::pipe::{CHUNK_BYTES, pipe};
use seedbed_host::backups::BackupRepository;
use seedbed_host::{ByteStream, HostError, StepContext, task};
use seedbed_model::{ReasonCode, ciphertext};

const RESTIC: &str = "restic";
/// The time limit of a call that moves no files.
const QUERY_MAX: Duration = Duration::from_secs(300);
/// Such a call ends at this many failed requests. restic would go on for a quarter of an hour.
const QUERY_RETRIES_MAX: usize = 3;
/// The longest wait for the lock of another process.
const LOCK_WAIT_MAX: Duration = Duration::from_secs(600);
const LOCK_PAUSE: Duration = Duration::from_secs(2);
/// After an interrupt, restic gets this long to remove its lock.
const END_MAX: Duration = Duration::from_secs(4);
/// Shorter values of the environment file are no credentials, and would match by chance.
const SECRET_BYTES_MIN: usize = 6;
/// The exit code of a backup that lacks files.
const INCOMPLETE: i32 = 3;
/// The failures after which restic may not have ended by itself.
const MAY_BE_KILLED: [ReasonCode; 3] = [ReasonCode::ToolFailed, ReasonCode::Cancelled, ReasonCode::BackupIncomplete];

/// Sets the host name, mounts each pair of further arguments before `--`, and runs the rest.
const IN_NAMESPACES: &str = r#"echo "$1" >/proc/sys/kernel/hostname || exit; shift
while [ "$1" != -- ]; do mount --bind -o ro "$1" "$2" || exit; shift 2; done; shift; exec "$@""#;
const NO_LOCK: &str = "--no-lock";

/// The output of a call that has succeeded.
pub struct ResticOutput {
    pub text: String,
    pub warnings: Vec<String>,
}

/// restic with one repository.
#[derive(Clone)]
pub struct Restic<'a> {
    repository: &'a BackupRepository,
    cache: PathBuf,
    environment: Vec<(String, String)>,
}

/// One call.
pub struct ResticCall {
    /// What it does with the target, for errors: `write a backup to`.
    doing: &'static str,
    pub args: Vec<String>,
    /// Its working directory.
    pub directory: PathBuf,
    /// The directories that only it sees, each with its mount point.
    pub mounts: Vec<(PathBuf, PathBuf)>,
    /// What its progress is called.
    pub progress: &'static str,
    retries_max: usize,
}

impl ResticCall {
    pub fn new<S: Into<String>>(doing: &'static str, args: impl IntoIterator<Item = S>) -> Self {
        let args = args.into_iter().map(Into::into).collect();
        Self { doing, args, directory: "/".into(), mounts: Vec::new(), progress: doing, retries_max: usize::MAX }
    }

    fn verb(&self) -> &str {
        self.args.first().map_or("", String::as_str)
    }
}

impl<'a> Restic<'a> {
    /// Reads the environment file.
    pub fn new(repository: &'a BackupRepository, cache: PathBuf) -> Result<Self, HostError> {
        let environment = environment::read(repository)?;
        Ok(Self { repository, cache, environment })
    }

    /// Creates the repository. Only this refuses ciphertext as the password, so that existing backups stay readable.
    pub async fn create(&self) -> Result<(), HostError> {
        let BackupRepository { password_file, target, .. } = self.repository;
        if std::fs::read_to_string(password_file).is_ok_and(|text| ciphertext::is_in(&text)) {
            let doing = format!("use `{}` as the password of the backup target `{target}`", password_file.display());
            return Err(HostError::permanent(doing, ReasonCode::FileMissing, ciphertext::REFUSAL.to_owned()));
        }
        self.query("create", &["init"]).await.map(drop)
    }

    /// Runs a call that takes no lock and little time, and returns its output.
    pub async fn query(&self, doing: &'static str, args: &[&str]) -> Result<ResticOutput, HostError> {
        let call = ResticCall::new(doing, args.iter().copied().chain([NO_LOCK]));
        let call = ResticCall { retries_max: QUERY_RETRIES_MAX, ..call };
        let late = |_| {
            let cause = format!("restic did not end within {} s", QUERY_MAX.as_secs());
            Err(HostError::transient(self.doing(&call), ReasonCode::ToolTimeout, cause))
        };
        timeout(QUERY_MAX, self.run_once(&call, &StepContext::detached())).await.unwrap_or_else(late)
    }

    /// Removes the locks of Seedbed's calls that have ended since this machine booted, and those that nobody has renewed for 30 minutes.
    /// It removes none while that would [send a signal to another program](locks).
    pub async fn unlock(&self) -> Result<(), HostError> {
        for id in self.query("list the locks of", &["list", "locks"]).await?.text.lines() {
            // A lock may be gone by now.
            let Ok(lock) = self.query("read a lock of", &["cat", "lock", id]).await else { continue };
            if locks::names_stranger(&lock.text, &host_name()) {
                return Ok(());
            }
        }
        self.query("unlock", &["unlock"]).await.map(drop)
    }

    /// Runs a call, and returns its output. It waits while another process has the lock.
    pub async fn run(&self, call: &ResticCall, context: &StepContext) -> Result<ResticOutput, HostError> {
        let until = Instant::now() + LOCK_WAIT_MAX;
        loop {
            match self.run_once(call, context).await {
                Err(error) if error.reason == ReasonCode::RepositoryLocked && Instant::now() < until => {
                    context.report("waiting for the lock of the repository", 0, None);
                    self.unlock().await?;
                    // Two calls that have got in each other's way must not do so again.
                    sleep(LOCK_PAUSE.mul_f32(f32::from(uuid::Uuid::new_v4().as_bytes()[0]) / 255.0)).await;
                }
                // A restic that was killed has left its lock, which other machines respect for 30 minutes.
                Err(error) if ReasonCode::is_any(error.reason, &MAY_BE_KILLED) => {
                    let _the_lock_expires = self.unlock().await;
                    return Err(error);
                }
                ended => return ended,
            }
        }
    }

    async fn run_once(&self, call: &ResticCall, context: &StepContext) -> Result<ResticOutput, HostError> {
        let cancelled = || HostError::transient(self.doing(call), ReasonCode::Cancelled, "it was cancelled");
        if context.is_cancelled() {
            return Err(cancelled());
        }
        let mut child = self.spawn(call)?;
        let (stdout, stderr) = (child.stdout.take(), child.stderr.take());
        let (mut output, mut complaints) = (String::new(), Complaints::default());
        let has_ended = {
            let listen = async {
                let read = async {
                    read_output(stdout, &mut output, call.progress, context).await;
                    Ok(())
                };
                tokio::try_join!(read, complaints.read(stderr, call.retries_max))
            };
            tokio::select! {
                read = listen => read.is_ok(),
                () = context.cancelled() => false,
            }
        };
        if !has_ended {
            interrupt(&mut child).await;
        }
        let code = child.wait().await.ok().and_then(|status| status.code());
        match code {
            Some(0) if has_ended && !complaints.lacks_file => {
                let lasting = complaints.lines.iter().filter(|line| !line.contains("retrying after"));
                let warnings: Vec<String> = lasting.map(|line| self.masked(line)).collect();
                warnings.iter().for_each(|warning| tracing::warn!(doing = self.doing(call), warning, "restic warns"));
                Ok(ResticOutput { text: output, warnings })
            }
            _ if context.is_cancelled() && !complaints.lacks_file => Err(cancelled()),
            _ => Err(self.failure(call, code.or((!has_ended).then_some(1)), &complaints)),
        }
    }

    /// A file of a backup, or a directory as a tar archive.
    pub async fn dump(&self, backup: &str, path: &str) -> Result<ByteStream, HostError> {
        let call = ResticCall::new("read a file of", ["dump", NO_LOCK, backup, &format!("/{path}")]);
        let mut child = self.spawn(&call)?;
        let (mut stdout, stderr) = (child.stdout.take(), child.stderr.take());
        let (repository, cache, environment) = (self.repository.clone(), self.cache.clone(), self.environment.clone());
        let (writer, reader) = pipe();
        task::spawn(async move {
            let (mut complaints, mut chunk) = (Complaints::default(), vec![0; CHUNK_BYTES]);
            let copy = async {
                while let Some(stdout) = &mut stdout
                    && let count @ 1.. = stdout.read(&mut chunk).await.map_err(drop)?
                {
                    writer.send(&chunk[..count]).await.map_err(drop)?;
                }
                Ok(())
            };
            let has_ended = tokio::try_join!(copy, complaints.read(stderr, usize::MAX)).is_ok();
            let code = if has_ended { child.wait().await.ok().and_then(|status| status.code()) } else { Some(1) };
            if code != Some(0) {
                let error = Restic { repository: &repository, cache, environment }.failure(&call, code, &complaints);
                writer.fail(std::io::Error::other(error)).await;
            }
        });
        Ok(Box::pin(reader))
    }

    /// restic 0.14 keeps a damaged snapshot in its cache, also after the repository was repaired.
    pub fn drop_cached_snapshots(&self) {
        let entries = |directory: &Path| {
            std::fs::read_dir(directory).into_iter().flatten().flatten().map(|it| it.path()).collect::<Vec<_>>()
        };
        for file in
            entries(&self.cache).iter().flat_map(|it| entries(&it.join("snapshots"))).flat_map(|it| entries(&it))
        {
            let _it_is_fetched_again = std::fs::remove_file(file);
        }
    }

    /// The major and the minor version of restic.
    pub async fn version(&self) -> Result<(u32, u32), HostError> {
        let text = self.query("open", &["version"]).await?.text;
        let mut numbers = text.split([' ', '.']).filter_map(|word| word.parse().ok());
        Ok(numbers.next().zip(numbers.next()).unwrap_or_default())
    }

    fn spawn(&self, call: &ResticCall) -> Result<Child, HostError> {
        let only_reads = !["init", "unlock"].contains(&call.verb()) && call.args.iter().any(|it| it == NO_LOCK);
        if self.repository.is_read_only && !only_reads {
            return Err(HostError::permanent(self.doing(call), ReasonCode::BackupFailed, "it has `read_only: true`"));
        }
        let mut command = if only_reads { program(RESTIC) } else { in_namespaces(&call.mounts) };
        let BackupRepository { location, password_file, options, .. } = self.repository;
        // ssh finds its keys without HOME, and rclone does not.
        command.env("HOME", "/root").envs(self.environment.iter().cloned()).env("TZ", "UTC");
        // In a unit without a terminal, restic reports no progress otherwise.
        command.env("RESTIC_PROGRESS_FPS", "2").args(&call.args).current_dir(&call.directory);
        command.arg("--password-file").arg(password_file);
        match self.repository.is_uncached {
            true => command.arg("--no-cache"),
            false => command.arg("--cache-dir").arg(&self.cache),
        };
        // The environment file may have the address with a password, which a manifest must not.
        if !self.environment.iter().any(|(name, _)| name == environment::REPOSITORY) {
            command.arg("--repo").arg(location);
        }
        command.args(options.iter().map(|(name, value)| format!("--option={name}={value}")));
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        command.spawn().map_err(|cause| start_failure(self.doing(call), RESTIC, &cause))
    }

    fn doing(&self, call: &ResticCall) -> String {
        format!("{} the backup target `{}`", call.doing, self.repository.target)
    }

    /// A message of restic without the values of the environment file.
    fn masked(&self, text: &str) -> String {
        let secrets = self.environment.iter().filter(|(_, value)| value.len() >= SECRET_BYTES_MIN);
        secrets.fold(text.to_owned(), |text, (_, value)| text.replace(value, "***"))
    }

    /// `code` is `None` when a signal has ended restic.
    fn failure(&self, call: &ResticCall, code: Option<i32>, complaints: &Complaints) -> HostError {
        let mut cause = self.masked(&complaints.lines.join("; "));
        if !call.mounts.is_empty() {
            cause = cause.replace(&format!("{}/", call.directory.display()), "");
        }
        let has = |text: &str| cause.contains(text);
        let BackupRepository { location, password_file, .. } = self.repository;
        let (reason, hint) = if code.is_none() {
            cause = "restic was killed by a signal".to_owned();
            (ReasonCode::ToolFailed, None)
        } else if complaints.lacks_file || (call.verb(), code) == ("backup", Some(INCOMPLETE)) {
            (ReasonCode::BackupIncomplete, None)
        } else if has("already locked") {
            let minutes = LOCK_WAIT_MAX.as_secs() / 60;
            let hint =
                format!("the wait is limited to {minutes} minutes, and the lock of a dead machine ends after 30");
            (ReasonCode::RepositoryLocked, Some(hint))
        } else if has("wrong password") {
            (ReasonCode::BackupFailed, Some(format!("check `{}` on every member", password_file.display())))
        } else if has("Is there a repository") {
            cause = cause.split("; Is there a repository").next().unwrap_or_default().to_owned();
            (ReasonCode::NoRepository, Some(format!("check that every member reaches the repository at {location}")))
        } else {
            (ReasonCode::BackupFailed, None)
        };
        HostError { hint, ..HostError::transient(self.doing(call), reason, cause) }
    }
}

/// restic takes a lock for stale if that has its own host name and the id of no process. So the host name stands for the
/// namespace of these ids, which no other machine has, whatever it is called.
fn host_name() -> String {
    let namespace = std::fs::metadata("/proc/self/ns/pid").map(|it| it.ino()).unwrap_or_default();
    format!("seedbed-{}-{namespace}", boot_id().trim())
}

fn in_namespaces(mounts: &[(PathBuf, PathBuf)]) -> Command {
    let mut command = program("unshare");
    command.arg("--uts").args(["--mount", "--propagation=slave"].into_iter().filter(|_| !mounts.is_empty()));
    command.args(["sh", "-c", IN_NAMESPACES, "sh", &host_name()]);
    command.args(mounts.iter().flat_map(|(from, to)| [from, to])).args(["--", RESTIC]);
    command
}

async fn interrupt(child: &mut Child) {
    let pid = child.id().and_then(|id| Pid::from_raw(id.cast_signed()));
    let _it_may_have_ended = pid.map(|pid| kill_process(pid, Signal::INT));
    if timeout(END_MAX, child.wait()).await.is_err() {
        let _it_may_have_ended = child.start_kill();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn ciphertext_is_neither_the_password_of_a_new_repository_nor_a_credential() {
        let dir = tempfile::tempdir().unwrap();
        let [file, location, cache] = ["secret", "repository", "cache"].map(|name| dir.path().join(name));
        std::fs::write(&file, "KEY=ENC[AES256_GCM,data:c2VjcmV0,iv:YQ==,tag:YQ==,type:str]\n").unwrap();
        let mut repository = BackupRepository {
            target: "offsite".to_owned(),
            location: location.display().to_string(),
            password_file: file.clone(),
            ..BackupRepository::default()
        };
        let as_password = Restic::new(&repository, cache.clone()).unwrap().create().await.unwrap_err();
        repository.environment_file = Some(file);
        for error in [as_password, Restic::new(&repository, cache).err().unwrap()].map(|it| format!("{it:?}")) {
            assert!(error.contains("encrypted with SOPS") && !error.contains("c2VjcmV0"), "{error}");
        }
        assert!(!location.exists());
    }
}
