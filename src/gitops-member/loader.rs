//! Parses the manifests of sources in a sandboxed process.
//!
//! Everybody who may commit to a source controls its text, and a YAML parser is a large program. So the daemon, which
//! is root, only finds the files and reads their bytes: regular files below the source, up to a limit (`seedbed_gitops`).
//! A child process of the same program parses the text: it gets the bytes, and returns the declared objects. It runs as
//! a user without rights, opens no file and no socket, starts nothing, has little memory and time, and ends with the
//! daemon (`seedbed_linux::confine`).
//!
//! The alternative is a child that reads the directory itself. That is weaker: the child could not read directories
//! that belong to root alone, such as those with passwords, and a child that can open files can be made to open others.
//! To pass the bytes works wherever root can read. The daemon itself handles only names, lengths, the digest, the
//! patterns of `.seedbedignore`, and the lines of a site's `env_file`. Secrets also stay in the daemon: the child gets only references to them, and returns
//! these.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use futures_util::future::BoxFuture;
use rustix::process::geteuid;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWriteExt as _, BufReader, BufWriter};
use tokio::process::{ChildStdin, Command};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::timeout;

use super::unread::{Unread, Why};
use seedbed_gitops::child_protocol::{ChildTask, Header, LoadedSet, OutlineLine, OutlinedSet, ReplyLine, TaskAnswer};
use seedbed_gitops::git::{is_open_to_all, needs_no_files};
use seedbed_gitops::site::SitesParser;
use seedbed_gitops::{FileOutlines, OmittedObjects, ParserFailure, RawSource, Recipe, RunAs, Tree};
use seedbed_linux::{Bounds, User};
use seedbed_manifest::sites::DeclaredSites;
use seedbed_model::Finding;

/// The running program, even if its file was replaced, and readable for every user.
const THIS_PROGRAM: &str = "/proc/self/exe";
/// The most sets that are parsed at a time: each needs a core, and memory.
const PLACES: usize = 2;
/// The processor time for a set, in seconds. The largest sets that are allowed need a tenth of it.
const PROCESSOR_S: u64 = 30;
/// The time limit for a set. A machine that takes longer is busy with something else.
const LIMIT: Duration = Duration::from_secs(90);
/// The most bytes of an answer, which has the declared objects as JSON.
const ANSWER_BYTES_MAX: u64 = 96 << 20;
/// The most bytes of error output that are read from a child.
const COMPLAINT_BYTES_MAX: u64 = 4 << 10;
/// Files are small, and pipes take more at once.
const CHUNK_BYTES: usize = 256 << 10;
/// The default users of the child: the first one that exists.
const USERS: [&str; 2] = ["seedbed-source", "nobody"];

/// Parses sets.
pub enum Loader {
    /// In this process.
    Here,
    /// In a process for each set.
    ChildProcess {
        /// How the process is started.
        process: Box<ChildProcess>,
        /// The user that git runs as when it needs no files of root.
        git: Option<RunAs>,
    },
}

/// Which process parses the manifests of sources.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SourceReading {
    /// The daemon itself, when it runs inside another program.
    Here,
    /// A process for each set.
    ChildProcess {
        /// Its user; one without rights when none is named.
        user: Option<String>,
        /// Bytes of address space that it may have.
        memory_bytes: u64,
    },
}

/// Why the user that is to parse cannot be had.
#[derive(Debug)]
pub enum UserError {
    /// No user has this name.
    Unknown(String),
    /// `/etc/passwd` cannot be read.
    Unreadable(std::io::Error),
}

/// How a process that reads a set is started.
pub struct ChildProcess {
    program: PathBuf,
    /// `None` for the user of this process.
    user: Option<User>,
    bounds: Bounds,
    limit: Duration,
    places: Semaphore,
}

impl Loader {
    /// The loader for the options of the command line. Logs which user will parse.
    ///
    /// # Errors
    /// When the user that is named does not exist.
    pub fn new(reading: &SourceReading, state_dir: &Path) -> Result<Self, UserError> {
        let SourceReading::ChildProcess { user, memory_bytes } = reading else { return Ok(Self::Here) };
        let (user, bounds) =
            (find_user(user.as_deref())?, Bounds { memory_bytes: *memory_bytes, processor_s: PROCESSOR_S });
        let git = user.as_ref().and_then(|user| git_user(user, state_dir));
        Ok(Self::ChildProcess { process: Box::new(ChildProcess::new(THIS_PROGRAM.into(), user, bounds, LIMIT)), git })
    }

    /// The user that git runs as to fetch from an address; `None` for the user of this process.
    pub fn git_user(&self, url: &str) -> Option<RunAs> {
        match self {
            Self::Here => None,
            Self::ChildProcess { git, .. } => git.filter(|_| needs_no_files(url)),
        }
    }

    /// Moves the findings of a plan to the lines of their values in these files. They stay as they are if that fails.
    pub(crate) async fn locate(&self, findings: &mut Vec<Finding>, tree: Tree, recipe: Recipe) {
        if let Ok(TaskAnswer::Located(located)) =
            self.run(ChildTask::Locate(findings.clone()), tree.roots, recipe).await
        {
            *findings = located;
        }
    }

    async fn run(&self, task: ChildTask, roots: Vec<Vec<RawSource>>, recipe: Recipe) -> Result<TaskAnswer, Unread> {
        let Self::ChildProcess { process, .. } = self else {
            let work = tokio::task::spawn_blocking(move || task.run(roots, &recipe));
            return work.await.map_err(|cause| Unread::at_all(Why::Crashed(cause.to_string())));
        };
        match process.request(Header::of(&roots, &recipe).for_task(task), roots).await? {
            ChildAnswer::Task(answer) => Ok(answer),
            ChildAnswer::Set(_) => Err(unexpected_answer()),
        }
    }

    /// Parses a tree, and returns what it declares.
    ///
    /// # Errors
    /// When the process that parsed it has ended before it was done.
    pub async fn load(&self, tree: Tree, recipe: Recipe) -> Result<LoadedSet, Unread> {
        self.load_files(tree.roots, recipe, None).await.map(|loaded| loaded.set)
    }

    /// The same for the arguments of [`OutlinedSet::load`].
    pub(crate) async fn load_files(
        &self,
        roots: Vec<Vec<RawSource>>,
        recipe: Recipe,
        omitted: Option<OmittedObjects>,
    ) -> Result<OutlinedSet, Unread> {
        match self {
            Self::Here => {
                let work =
                    tokio::task::spawn_blocking(move || OutlinedSet::load(roots, &recipe, omitted.as_ref(), &|_| ()));
                work.await.map_err(|cause| Unread::at_all(Why::Crashed(cause.to_string())))
            }
            Self::ChildProcess { process, .. } => process.load(roots, &recipe, omitted).await,
        }
    }
}

impl SitesParser for Loader {
    fn parse_sites(&self, file: RawSource) -> BoxFuture<'_, Result<DeclaredSites, ParserFailure>> {
        Box::pin(async move {
            match self.run(ChildTask::ParseSites, vec![vec![file]], Recipe::default()).await? {
                TaskAnswer::Sites(sites) => Ok(sites),
                TaskAnswer::Located(_) => Err(unexpected_answer().into()),
            }
        })
    }
}

/// The answer of a child.
enum ChildAnswer {
    Set(OutlinedSet),
    Task(TaskAnswer),
}

fn unexpected_answer() -> Unread {
    Unread::at_all(Why::Garbled("it answers another request".to_owned()))
}

fn find_user(named: Option<&str>) -> Result<Option<User>, UserError> {
    if !geteuid().is_root() {
        tracing::info!("sources are read by processes of the daemon's own user: only root can choose another");
        return Ok(None);
    }
    let find = |name: &str| User::find(name).map_err(UserError::Unreadable);
    let user = match named {
        Some(name) => Some(find(name)?.ok_or_else(|| UserError::Unknown(name.to_owned()))?),
        None => USERS.iter().find_map(|name| find(name).ok().flatten()),
    };
    match &user {
        Some(user) if user.uid == 0 => {
            tracing::warn!("sources are read by processes that are root, as configured")
        }
        Some(user) => tracing::info!(user = %user.name, uid = user.uid, "sources are read by processes of this user"),
        None => {
            tracing::warn!("sources are read by processes that are root: there is no user `nobody`; see --source-user")
        }
    }
    Ok(user)
}

/// The user for git, which must not be shared with other programs: git keeps what it fetches, and any other process of
/// `nobody` could read a private repository, or change its content.
fn git_user(user: &User, state_dir: &Path) -> Option<RunAs> {
    if user.is_shared() || user.uid == 0 {
        return None;
    }
    if !is_open_to_all(state_dir) {
        let (user, dir) = (&user.name, state_dir.display());
        tracing::warn!(%user, %dir, "git runs as root: the user has no access to the state directory");
        return None;
    }
    Some(RunAs { uid: user.uid, gid: user.gid })
}

impl ChildProcess {
    fn new(program: PathBuf, user: Option<User>, bounds: Bounds, limit: Duration) -> Self {
        Self { program, user, bounds, limit, places: Semaphore::new(PLACES) }
    }

    async fn load(
        &self,
        roots: Vec<Vec<RawSource>>,
        recipe: &Recipe,
        omitted: Option<OmittedObjects>,
    ) -> Result<OutlinedSet, Unread> {
        match self.request(Header::of(&roots, recipe).omitting(omitted), roots).await? {
            ChildAnswer::Set(set) => Ok(set),
            ChildAnswer::Task(_) => Err(unexpected_answer()),
        }
    }

    async fn request(&self, header: Header, roots: Vec<Vec<RawSource>>) -> Result<ChildAnswer, Unread> {
        // The semaphore is never closed. Without a permit, only the limit would be exceeded.
        let _permit = self.places.acquire().await;
        let paths = header.paths();
        let header = header.bytes().map_err(|cause| Unread::at_all(Why::Start(cause)))?;
        let (command, bounds, limit) = (self.command(), self.bounds, self.limit);
        let (waiting, waits_no_longer) = oneshot::channel::<()>();
        // The kernel ends a child when the thread that started it ends, so the child has a thread of its own.
        let work = tokio::task::spawn_blocking(move || {
            Handle::current().block_on(async {
                tokio::select! {
                    heard = timeout(limit, converse(command, header, roots, bounds)) => heard.unwrap_or(Err((Why::Late(limit), None))),
                    _ = waits_no_longer => Err((Why::Killed, None)),
                }
            })
        });
        let heard = work.await;
        drop(waiting);
        let heard = heard.unwrap_or_else(|cause| Err((Why::Crashed(cause.to_string()), None)));
        heard.map_err(|(why, number)| Unread { why, path: number.and_then(|number| paths.get(number).cloned()) })
    }

    fn command(&self) -> Command {
        let Bounds { memory_bytes, processor_s } = self.bounds;
        let mut command = Command::new(&self.program);
        command.arg0("seedbed").args(["read-source", &memory_bytes.to_string(), &processor_s.to_string()]);
        command.env_clear().current_dir("/").process_group(0).kill_on_drop(true);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        if let Some(user) = &self.user {
            // The new user also drops all groups but this one.
            command.uid(user.uid).gid(user.gid);
        }
        command
    }
}

/// The reason of a failure, and the number of the file that was being parsed.
type Failed = (Why, Option<usize>);

async fn converse(
    mut command: Command,
    header: Vec<u8>,
    roots: Vec<Vec<RawSource>>,
    bounds: Bounds,
) -> Result<ChildAnswer, Failed> {
    let mut child = command.spawn().map_err(|cause| (Why::Start(cause), None))?;
    let (stdin, stdout, stderr) = (child.stdin.take(), child.stdout.take(), child.stderr.take());
    let (_, heard, complaint, status) =
        tokio::join!(hand_over(stdin, header, roots), listen(stdout), complaint(stderr), child.wait());
    let (at, answer) = heard;
    let status = status.map_err(|cause| (Why::Start(cause), at))?;
    match (answer, Why::of_end(status, &complaint, bounds)) {
        (Ok(Some(answer)), None) => Ok(answer),
        // When an answer is too large, its pipe is closed, and the child then fails as well. The first reason counts.
        (Err(why), _) | (Ok(_), Some(why)) => Err((why, at)),
        (Ok(None), None) => Err((Why::Garbled("it printed nothing".to_owned()), at)),
    }
}

/// Sends the files to the child, and frees each one once it is written. If the child stops reading, its exit status
/// tells why.
async fn hand_over(to: Option<ChildStdin>, header: Vec<u8>, roots: Vec<Vec<RawSource>>) -> io::Result<()> {
    let Some(to) = to else { return Ok(()) };
    let mut to = BufWriter::with_capacity(CHUNK_BYTES, to);
    to.write_all(&header).await?;
    for file in roots.into_iter().flatten() {
        to.write_all(&file.bytes).await?;
    }
    to.shutdown().await
}

/// Reads the answer. Returns it when there is one, and the number of the last file that was parsed.
async fn listen(from: Option<impl AsyncRead + Unpin>) -> (Option<usize>, Result<Option<ChildAnswer>, Why>) {
    let (mut at, mut outlines) = (None, FileOutlines::new());
    let Some(from) = from else { return (at, Ok(None)) };
    let mut from = BufReader::new(from.take(ANSWER_BYTES_MAX));
    let mut line = Vec::new();
    loop {
        line.clear();
        let is_line = from.read_until(b'\n', &mut line).await.is_ok() && line.ends_with(b"\n");
        if !is_line {
            let is_cut = from.get_ref().limit() == 0;
            return (at, if is_cut { Err(Why::TooMuch(ANSWER_BYTES_MAX)) } else { Ok(None) });
        }
        match serde_json::from_slice(&line) {
            Ok(ReplyLine::Reading(number)) => at = number,
            Ok(ReplyLine::Read(set)) => return (at, Ok(Some(ChildAnswer::Set(OutlinedSet { set, outlines })))),
            Err(cause) => match serde_json::from_slice::<OutlineLine>(&line) {
                Ok(line) => outlines = line.outlines,
                Err(_) => {
                    let answer = serde_json::from_slice(&line).map(|answer| Some(ChildAnswer::Task(answer)));
                    return (at, answer.map_err(|_| Why::Garbled(cause.to_string())));
                }
            },
        }
    }
}

async fn complaint(from: Option<impl AsyncRead + Unpin>) -> String {
    let mut bytes = Vec::new();
    if let Some(from) = from {
        // After an error, the bytes read so far are used.
        let _cut = from.take(COMPLAINT_BYTES_MAX).read_to_end(&mut bytes).await;
    }
    String::from_utf8_lossy(&bytes).trim().to_owned()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;
    use std::time::Instant;

    use tempfile::TempDir;

    use super::*;

    const BOUNDS: Bounds = Bounds { memory_bytes: 64 << 20, processor_s: 7 };

    /// A program that reads its input, and then does what a script says.
    fn process(script: &str, limit: Duration) -> (TempDir, ChildProcess) {
        let dir = tempfile::tempdir().expect("a directory");
        let program = dir.path().join("program");
        let script = format!("#!/bin/sh\necho $$ > {}\ncat >/dev/null\n{script}\n", dir.path().join("pid").display());
        // A test that starts a program meanwhile would hold the file open for writing.
        let fresh = dir.path().join("program.new");
        fs::write(&fresh, script).expect("a script");
        fs::set_permissions(&fresh, fs::Permissions::from_mode(0o755)).expect("a mode");
        fs::copy(&fresh, &program).expect("a copy");
        (dir, ChildProcess::new(program, None, BOUNDS, limit))
    }

    async fn read(script: &str, limit: Duration) -> Result<LoadedSet, Unread> {
        let (_dir, process) = process(script, limit);
        let file = |path: &str| RawSource { path: path.to_owned(), bytes: vec![b'#'; 300_000] };
        process.load(vec![vec![file("a.yaml")], vec![file("b.yaml")]], &Recipe::default(), None).await.map(|it| it.set)
    }

    const LONG: Duration = Duration::from_secs(60);

    #[tokio::test]
    async fn the_answer_is_taken_and_a_bad_end_is_told_with_the_file() {
        let good =
            "echo '{\"reading\":0}'; echo '{\"read\":{\"desired\":{\"objects\":[]},\"findings\":[],\"errors\":3}}'";
        assert_eq!(read(good, LONG).await.expect("an answer").errors, 3);
        for (script, path, text) in [
            ("echo '{\"reading\":1}'; kill -9 $$", Some("b.yaml"), "was killed"),
            ("echo '{\"reading\":0}'; kill -SEGV $$", Some("a.yaml"), "hit a bug"),
            ("echo 'memory allocation of 9 bytes failed' >&2; kill -ABRT $$", None, "more than 64 MiB of memory"),
            ("echo '{\"reading\":0}'; echo '{\"reading\":null}'; kill -XCPU $$", None, "7 s of processor time"),
            ("echo '{\"reading\":7}'; echo no >&2; exit 1", None, "cannot begin: no"),
            ("true", None, "it printed nothing"),
            ("echo '{\"objects\":[]}'", None, "an invalid answer"),
            ("cat /dev/zero", None, "takes more than 96 MiB"),
        ] {
            let unread = read(script, LONG).await.expect_err(script);
            assert_eq!((unread.path.as_deref(), unread.to_string().contains(text)), (path, true), "{script}: {unread}");
        }
    }

    #[tokio::test]
    async fn a_process_that_hangs_or_that_nobody_waits_for_is_ended() {
        let begun = Instant::now();
        let unread = read("exec sleep 1000", Duration::from_millis(500)).await.expect_err("late");
        assert!(unread.is_passing() && begun.elapsed() < LONG, "{unread}");
        let (dir, process) = process("exec sleep 1000", LONG);
        let started = async {
            while !fs::read_to_string(dir.path().join("pid")).is_ok_and(|it| it.ends_with('\n')) {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        let recipe = Recipe::default();
        tokio::select! {
            ended = process.load(Vec::new(), &recipe, None) => panic!("{ended:?}"),
            () = started => {}
        }
        let pid = fs::read_to_string(dir.path().join("pid")).expect("it has begun").trim().to_owned();
        let is_gone = || {
            let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
            stat.is_empty() || stat.contains(") Z ")
        };
        while !is_gone() {
            assert!(begun.elapsed() < LONG, "{pid} goes on");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    #[tokio::test]
    async fn without_a_program_another_try_may_find_one() {
        let process = ChildProcess::new("/nowhere/seedbed".into(), None, BOUNDS, LONG);
        let unread = process.load(Vec::new(), &Recipe::default(), None).await.expect_err("no program");
        assert!(unread.is_passing() && unread.to_string().contains("cannot begin"), "{unread}");
    }
}
