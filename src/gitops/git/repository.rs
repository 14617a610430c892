//! The bare repository of one source, and the git commands that work on it.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::super::program::{OUTPUT_BYTES_MAX, Program, ProgramError, RunAs};
use super::listing::{ObjectFormat, TreeEntry, entries, is_ambiguous, resolve};
use super::{GitError, GitRemote};
use seedbed_kinds::source::commits::CommitSummary;
use seedbed_model::{Timestamp, printable, words};

/// What git says of a commit that no machine can check out. It exits with the same code for a full disk.
const COMMIT_FAULTS: [&str; 3] = ["invalid path", "File name too long", "did not match any file"];

/// A commit that takes longer to fetch is too large, or its server does not answer.
const FETCH_LIMIT: Duration = Duration::from_secs(120);
const LOCAL_LIMIT: Duration = Duration::from_secs(60);
/// Limit for all files of a commit together.
const COMMIT_BYTES_MAX: u64 = 256 << 20;
const COMMIT_FILES_MAX: usize = 100_000;
/// Limit for the growth of a repository in one fetch.
pub const FETCH_BYTES_MAX: u64 = 512 << 20;
/// A repository is garbage-collected when it is larger than twice its commit and this.
const SPARE_BYTES: u64 = 16 << 20;
const SIZE_POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The author and the subject of a commit are cut to this length.
const SUMMARY_CHARS_MAX: usize = 200;

/// The only reference in the repository: the last fetched commit.
const HEAD: &str = "refs/seedbed/head";

pub struct Repository {
    home: PathBuf,
    git_dir: PathBuf,
    user: Option<RunAs>,
    /// The environment of the commands that reach the server.
    access: Vec<(&'static str, String)>,
}

impl Repository {
    /// The repository of a source. Its directory belongs to the user that git runs as.
    pub fn of(home: &Path, user: Option<RunAs>) -> Self {
        Self { home: home.to_owned(), git_dir: home.join("repository"), user, access: Vec::new() }
    }

    /// Sets the environment of the commands that reach the server.
    pub fn reaching_with(self, access: Vec<(&'static str, String)>) -> Self {
        Self { access, ..self }
    }

    fn remote_git(&self, args: &[&str]) -> Program {
        let mut program = self.git(args, FETCH_LIMIT);
        program.env.extend(self.access.iter().cloned());
        program
    }

    /// Creates the repository, unless it exists with this hash function.
    async fn create(&self, format: ObjectFormat) -> Result<(), GitError> {
        if let Ok(config) = tokio::fs::read_to_string(self.git_dir.join("config")).await {
            if self.git_dir.join("HEAD").is_file() && config.contains("sha256") == (format == ObjectFormat::Sha256) {
                return Ok(());
            }
            let user = self.user;
            super::disk(&self.git_dir, move |dir| super::remove(dir).and_then(|()| super::make_for(user, dir))).await?;
        }
        let path = self.git_dir.to_string_lossy().into_owned();
        // The templates of this machine could install hooks.
        let args = ["init", "--quiet", "--bare", "--template=", format.option(), &path];
        let made = self.program(&args, LOCAL_LIMIT).run().await;
        made.map(drop).map_err(|cause| GitError::Fetch { what: "anything".to_owned(), cause })
    }

    /// Fetches the newest commit with `depth` generations, and returns its hash.
    pub async fn fetch(&self, remote: &GitRemote, depth: usize) -> Result<String, GitError> {
        let reference = if remote.reference.is_empty() { "HEAD" } else { &remote.reference };
        let what = format!("{reference} of {}", remote.url);
        let failed = |cause| GitError::Fetch { what: what.clone(), cause };
        let listed = self.remote_git(&["ls-remote", "--", &remote.url, reference]).run().await.map_err(failed)?;
        let listed = String::from_utf8_lossy(&listed);
        if listed.is_empty() && (7..40).contains(&reference.len()) && reference.bytes().all(|it| it.is_ascii_hexdigit())
        {
            let text = format!(
                "an abbreviated commit cannot be fetched; use the whole one, from: {}",
                words!("git rev-parse {}", reference).line()
            );
            return Err(failed(ProgramError::Failed("git".to_owned(), text)));
        }
        if is_ambiguous(reference, &listed) {
            return Err(GitError::Ambiguous { reference: reference.to_owned() });
        }
        let (name, format) = resolve(reference, &listed);
        self.create(format).await?;
        self.download(&remote.url, &format!("+{name}:{HEAD}"), depth).await.map_err(failed)?;
        // An annotated tag is an object of its own; `^{commit}` names the commit behind it.
        let peeled = format!("{HEAD}^{{commit}}");
        let name = self.git(&["rev-parse", "--verify", &peeled], LOCAL_LIMIT).run().await.map_err(failed)?;
        Ok(String::from_utf8_lossy(&name).trim().to_owned())
    }

    /// Fetches what a refspec names.
    pub async fn download(&self, url: &str, refspec: &str, depth: usize) -> Result<(), ProgramError> {
        let depth = format!("--depth={depth}");
        let args = ["fetch", "--quiet", &depth, "--no-tags", "--no-recurse-submodules", "--force", "--", url, refspec];
        tokio::select! {
            fetched = self.remote_git(&args).run() => fetched.map(drop),
            () = self.overflow() => {
                let text = format!("it is larger than {} MiB", FETCH_BYTES_MAX >> 20);
                Err(ProgramError::Failed("git".to_owned(), text))
            }
        }
    }

    /// The commits that `git rev-list` names with these arguments, the newest first.
    pub async fn commits(&self, arguments: &[&str]) -> Result<Vec<String>, ProgramError> {
        let listed = self.git(&[&["rev-list"], arguments, &["--"]].concat(), LOCAL_LIMIT).run().await?;
        Ok(String::from_utf8_lossy(&listed).lines().map(str::to_owned).collect())
    }

    /// The first parent of a commit, even if it was not fetched.
    pub async fn first_parent(&self, commit: &str) -> Option<String> {
        let text = self.git(&["cat-file", "commit", commit], LOCAL_LIMIT).run().await.ok()?;
        Some(String::from_utf8_lossy(&text).lines().nth(1)?.strip_prefix("parent ")?.to_owned())
    }

    /// The first parents in a range that add or remove a line with one of the words, the oldest first.
    pub async fn changing(&self, words: &[&str], range: &str) -> Result<Vec<String>, ProgramError> {
        let pattern = format!("-G{}", words.join("|"));
        let quiet = ["--no-patch", "--no-textconv", "--no-ext-diff", "--no-show-signature", "--format=%H"];
        let args =
            [&["log", "--first-parent", "-m", "--reverse", "--text"], &quiet[..], &[&pattern, range, "--"]].concat();
        let listed = self.git(&args, LOCAL_LIMIT).run().await?;
        Ok(String::from_utf8_lossy(&listed).lines().map(str::to_owned).collect())
    }

    /// Returns once the repository has grown by more than [`FETCH_BYTES_MAX`].
    async fn overflow(&self) {
        let before = self.size().await;
        loop {
            tokio::time::sleep(SIZE_POLL_INTERVAL).await;
            if self.size().await.saturating_sub(before) > FETCH_BYTES_MAX {
                return;
            }
        }
    }

    /// Refuses a commit that none of the signers has signed.
    pub async fn verify(&self, commit: &str, signers: &str) -> Result<(), GitError> {
        let file = self.home.join("signers");
        tokio::fs::write(&file, signers).await.map_err(GitError::disk("write", &file))?;
        let signers = format!("gpg.ssh.allowedSignersFile={}", file.display());
        // OpenPGP and X.509 signatures would be checked against the keyrings of this machine, not against `signers`.
        let args = ["-c", &signers, "-c", "gpg.program=false", "-c", "gpg.x509.program=false", "verify-commit", commit];
        match self.git(&args, LOCAL_LIMIT).run().await {
            Ok(_) => Ok(()),
            Err(ProgramError::Silent(..)) => Err(GitError::Unsigned { commit: commit.to_owned(), cause: None }),
            Err(cause) => Err(GitError::Unsigned { commit: commit.to_owned(), cause: Some(cause) }),
        }
    }

    /// The author, the time and the subject of a commit; `None` when git cannot read it.
    pub async fn summary(&self, commit: &str) -> Option<CommitSummary> {
        let args = ["log", "-1", "--no-show-signature", "--format=%ct%n%an%n%s", commit, "--"];
        let text = self.git(&args, LOCAL_LIMIT).run().await.ok()?;
        let text = String::from_utf8_lossy(&text);
        let mut lines = text.lines().map(|line| printable(line).chars().take(SUMMARY_CHARS_MAX).collect::<String>());
        let at = Timestamp(lines.next()?.parse::<i64>().ok()?.checked_mul(1000)?);
        let (author, subject) = (lines.next()?, lines.next().unwrap_or_default());
        Some(CommitSummary { hash: commit.to_owned(), author, subject, at })
    }

    async fn size(&self) -> u64 {
        let dir = self.git_dir.clone();
        tokio::task::spawn_blocking(move || size(&dir)).await.unwrap_or(0)
    }

    /// Collects the garbage of earlier commits when the repository is much larger than the current commit, whose files
    /// have `bytes`. The limits hold for one fetch and one commit; this limits their sum.
    pub async fn shrink(&self, bytes: u64) -> Result<(), GitError> {
        let bytes_max = bytes.saturating_mul(2) + SPARE_BYTES;
        if self.size().await <= bytes_max {
            return Ok(());
        }
        let args = ["-c", "gc.auto=0", "gc", "--quiet", "--prune=now"];
        if self.git(&args, LOCAL_LIMIT).run().await.is_ok() && self.size().await <= bytes_max {
            return Ok(());
        }
        // Garbage collection was not enough. The next fetch creates a new repository.
        let dir = self.git_dir.clone();
        super::disk(&dir, super::remove).await
    }

    /// The files of a commit. Refuses one that would fill the disk.
    pub async fn list(&self, commit: &str) -> Result<Vec<TreeEntry>, GitError> {
        let unusable = |why: String| GitError::Unusable { commit: commit.to_owned(), why };
        let list = self.git(&["ls-tree", "-r", "-l", "-z", commit], LOCAL_LIMIT).run().await;
        let list = list.map_err(|cause| unusable(cause.to_string()))?;
        let is_whole = u64::try_from(list.len()).is_ok_and(|bytes| bytes < OUTPUT_BYTES_MAX);
        let list = entries(&list);
        let bytes: u64 = list.iter().map(|entry| entry.bytes).sum();
        if bytes > COMMIT_BYTES_MAX || list.len() > COMMIT_FILES_MAX || !is_whole {
            let (mib, files, names) = (COMMIT_BYTES_MAX >> 20, COMMIT_FILES_MAX, OUTPUT_BYTES_MAX >> 20);
            return Err(unusable(format!(
                "it holds more than {mib} MiB or {files} files, or their list exceeds {names} MiB"
            )));
        }
        Ok(list)
    }

    /// Writes the files of a commit into an empty directory.
    pub async fn lay_out(&self, commit: &str, dir: &Path) -> Result<(), GitError> {
        let tree = format!("--work-tree={}", dir.display());
        let args = [&tree, "checkout", "--quiet", "--force", commit, "--", "."];
        let index = self.git_dir.join("checkout.index");
        let mut program = self.git(&args, LOCAL_LIMIT);
        program.env.push(("GIT_INDEX_FILE", index.to_string_lossy().into_owned()));
        let done = program.run().await;
        // Each checkout has an index of its own.
        let _absent = fs::remove_file(&index);
        done.map(drop).map_err(|cause| match cause {
            ProgramError::Failed(_, why) if COMMIT_FAULTS.iter().any(|fault| why.contains(fault)) => {
                GitError::Unusable { commit: commit.to_owned(), why }
            }
            cause => GitError::disk("check the commit out into", dir)(std::io::Error::other(cause)),
        })
    }

    fn git(&self, args: &[&str], limit: Duration) -> Program {
        let git_dir = format!("--git-dir={}", self.git_dir.display());
        let safe = ["core.hooksPath=/dev/null", "core.fsmonitor=false", "core.symlinks=false", "protocol.version=2"];
        let mut all = vec![git_dir.as_str()];
        all.extend(safe.iter().flat_map(|setting| ["-c", setting]));
        all.extend(args);
        self.program(&all, limit)
    }

    fn program(&self, args: &[&str], limit: Duration) -> Program {
        let env = [
            ("GIT_CONFIG_NOSYSTEM", "1"),
            ("GIT_CONFIG_GLOBAL", "/dev/null"),
            ("GIT_TERMINAL_PROMPT", "0"),
            ("GIT_ALLOW_PROTOCOL", "https:ssh:file"),
            ("GIT_NO_REPLACE_OBJECTS", "1"),
        ];
        Program {
            name: "git".to_owned(),
            args: args.iter().map(|arg| (*arg).to_owned()).collect(),
            env: env.map(|(name, value)| (name, value.to_owned())).into(),
            dir: self.home.clone(),
            limit,
            user: self.user,
        }
    }
}

/// Whether a git that was killed has left a lock file, at which every later one would fail.
pub fn is_locked(git_dir: &Path) -> bool {
    let mut files = fs::read_dir(git_dir).into_iter().flatten().flatten();
    git_dir.join(format!("{HEAD}.lock")).exists()
        || files.any(|file| file.path().extension().is_some_and(|ending| ending == "lock"))
}

/// The size of all files below a directory in bytes. A file that vanishes meanwhile counts as 0.
fn size(dir: &Path) -> u64 {
    let Ok(entries) = fs::read_dir(dir) else { return 0 };
    let of = |entry: fs::DirEntry| match entry.metadata() {
        Ok(metadata) if metadata.is_dir() => size(&entry.path()),
        Ok(metadata) => metadata.len(),
        Err(_) => 0,
    };
    entries.filter_map(Result::ok).map(of).sum()
}
