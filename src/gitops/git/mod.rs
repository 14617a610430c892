//! Git repositories as sources: fetches one commit, verifies it, and checks it out into a directory of its own.
//!
//! Git runs without the daemon's environment and without the machine's configuration: no hooks, no credential
//! helpers, no file system monitor, no prompts, and only https, ssh and file as protocols. No link leads out of
//! a checkout, so that a commit cannot make the daemon read files outside of it.
//!
//! For https, git runs as an unprivileged user ([`needs_no_files`]). That user owns the repository and nothing else:
//! the
//! directory of the checked out commits is open to the daemon only.

mod access;
mod earlier;
mod history;
mod links;
mod listing;
mod repository;
mod seal;

use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, PermissionsExt as _, chown};
use std::path::{Path, PathBuf};

use super::program::{ProgramError, RunAs};
pub use access::GitAccess;
pub use history::{BranchHistory, HISTORY_DEPTH};
pub use links::leave_out_submodules;
use repository::{FETCH_BYTES_MAX, Repository};
use seedbed_kinds::source::commits::CommitSummary;

/// What a user may have signed in vain.
const NOT_CHECKED: &str = " (only SSH signatures of the commit count, and not that of a tag)";

/// What a commit counts as that was not checked out: until the next success, the repository may keep as much as one fetch.
const UNKNOWN_COMMIT_BYTES: u64 = FETCH_BYTES_MAX / 2;

/// A branch or tag of a repository.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GitRemote {
    /// The address.
    pub url: String,
    /// The branch or tag; the repository's default when empty.
    pub reference: String,
    /// The text of an allowed signers file; a commit needs no signature when it is empty.
    pub signers: String,
    /// The user that git runs as; `None` is the user of this process.
    pub user: Option<RunAs>,
}

/// A repository, with all that a fetch needs.
#[derive(Clone)]
pub struct GitOrigin {
    /// Its address and its signers.
    pub remote: GitRemote,
    /// The credentials and the proxy.
    pub access: GitAccess,
    /// The directory of its copy: see [`fetch`].
    pub home: PathBuf,
}

/// Whether git can fetch from an address without files of this machine, so that it may run as any user.
///
/// Over ssh, git needs the key and the known hosts, which are files of root. A repository on this machine may be
/// readable by root only, and git refuses a local repository that belongs to another user than its own.
pub fn needs_no_files(url: &str) -> bool {
    url.starts_with("https://")
}

/// Whether every user can enter a directory: it and all its parents have the search bit for others.
pub fn is_open_to_all(dir: &Path) -> bool {
    let mut all = dir.ancestors().map(|above| fs::metadata(above).map(|metadata| metadata.mode() & 0o001 != 0));
    all.all(|is_open| is_open.unwrap_or(false))
}

/// A commit that is checked out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checkout {
    /// The full hash.
    pub commit: String,
    /// The directory that holds the files of this commit and nothing else.
    pub dir: PathBuf,
}

impl Checkout {
    /// Whether the directory still has the files of the commit and no others. What was read from it counts only if this
    /// holds afterwards. The next fetch replaces a checkout for which it does not.
    pub async fn is_intact(&self) -> bool {
        disk(&self.dir, |dir| Ok(seal::is_intact(dir))).await.unwrap_or(false)
    }
}

/// Why a commit could not be fetched or checked out.
#[derive(Debug, thiserror::Error)]
pub enum GitError {
    /// The repository or the reference could not be reached.
    #[error("cannot fetch {what}: {cause}")]
    Fetch {
        /// The reference and the address.
        what: String,
        /// The error of git.
        cause: ProgramError,
    },
    /// Whoever may create a branch could replace the tag that a source follows, and the other way round.
    #[error(
        "`{reference}` is both a branch and a tag: write --ref refs/heads/{reference} for the branch, or --ref refs/tags/{reference} for the tag"
    )]
    Ambiguous {
        /// The name.
        reference: String,
    },
    /// The commit has no signature, or none of an allowed signer.
    #[error("commit {commit} has no signature of an allowed signer{}", .cause.as_ref().map_or_else(|| NOT_CHECKED.to_owned(), |cause| format!(": {cause}")))]
    Unsigned {
        /// The commit.
        commit: String,
        /// The error of git; `None` when the commit has no signature at all.
        cause: Option<ProgramError>,
    },
    /// The commit is too large, or cannot be checked out.
    #[error("commit {commit} cannot be used: {why}")]
    Unusable {
        /// The commit.
        commit: String,
        /// The reason.
        why: String,
    },
    /// A file operation failed.
    #[error("cannot {doing} {}: {cause}", path.display())]
    Disk {
        /// The operation, as a verb.
        doing: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        cause: io::Error,
    },
}

impl GitError {
    /// The credentials for a repository are not at hand.
    pub fn without_access(url: &str, why: String) -> Self {
        Self::Fetch { what: url.to_owned(), cause: ProgramError::Failed("git".to_owned(), why) }
    }

    fn disk<'a>(doing: &'static str, path: &'a Path) -> impl FnOnce(io::Error) -> Self + 'a {
        move |cause| Self::Disk { doing, path: path.to_owned(), cause }
    }
}

/// Fetches the newest commit of a remote into `home`, a directory of this source alone that other users cannot read.
///
/// The layout: `repository` (bare), `signers`, `boot-id`, and `commits/NAME` with `commits.seal` for the last commit. A commit's directory
/// appears atomically, by a rename; older ones are removed.
///
/// # Errors
/// See [`GitError`]. The last commit that was fetched stays checked out.
pub async fn fetch(remote: &GitRemote, home: &Path) -> Result<Checkout, GitError> {
    fetch_with(remote, GitAccess::default(), home).await
}

/// [`fetch`] with credentials or a proxy.
pub async fn fetch_with(remote: &GitRemote, access: GitAccess, home: &Path) -> Result<Checkout, GitError> {
    let repository = open(remote, access, home).await?;
    let commit = newest(&repository, remote, 1).await?;
    take(&repository, commit, remote, home).await
}

async fn open(remote: &GitRemote, access: GitAccess, home: &Path) -> Result<Repository, GitError> {
    let user = remote.user;
    let env = disk(home, move |home| prepare(home, user).and_then(|()| access.environment(home))).await?;
    Ok(Repository::of(home, user).reaching_with(env))
}

/// Fetches the newest commit, and limits what a failure leaves on the disk.
async fn newest(repository: &Repository, remote: &GitRemote, depth: usize) -> Result<String, GitError> {
    let fetched = repository.fetch(remote, depth).await;
    if fetched.is_err() {
        repository.shrink(UNKNOWN_COMMIT_BYTES).await?;
    }
    fetched
}

/// Checks a fetched commit out, and limits the size of the repository.
async fn take(repository: &Repository, commit: String, remote: &GitRemote, home: &Path) -> Result<Checkout, GitError> {
    let taken = check_out(repository, commit, remote, home).await;
    match &taken {
        Ok((_, None)) => {}
        Ok((_, Some(bytes))) => repository.shrink(*bytes).await?,
        Err(_) => repository.shrink(UNKNOWN_COMMIT_BYTES).await?,
    }
    taken.map(|(checkout, _)| checkout)
}

impl GitOrigin {
    /// The summary of a commit that was fetched; `None` when git cannot read it.
    pub async fn summary(&self, commit: &str) -> Option<CommitSummary> {
        Repository::of(&self.home, self.remote.user).summary(commit).await
    }
}

/// Verifies a commit and checks it out. Also returns its size in bytes if it was not checked out before.
async fn check_out(
    repository: &Repository,
    commit: String,
    remote: &GitRemote,
    home: &Path,
) -> Result<(Checkout, Option<u64>), GitError> {
    if !remote.signers.is_empty() {
        repository.verify(&commit, &remote.signers).await?;
    }
    let dir = home.join("commits").join(&commit);
    let is_new = !tokio::fs::try_exists(&dir).await.unwrap_or(false);
    let bytes = if is_new { Some(lay_out(repository, &commit, &dir, home, remote.user).await?) } else { None };
    let kept = dir.clone();
    disk(&home.join("commits"), move |commits| keep_only(&kept, commits)).await?;
    Ok((Checkout { commit, dir }, bytes))
}

async fn lay_out(
    repository: &Repository,
    commit: &str,
    dir: &Path,
    home: &Path,
    user: Option<RunAs>,
) -> Result<u64, GitError> {
    let entries = repository.list(commit).await?;
    let bytes = entries.iter().map(|entry| entry.bytes).sum();
    let fresh = home.join("commits.new");
    disk(&fresh, move |fresh| remove(fresh).and_then(|()| make_for(user, fresh))).await?;
    if let Err(error) = repository.lay_out(commit, &fresh).await {
        // No fetch brings back the objects of an earlier one that were removed since.
        disk(&home.join("repository"), remove).await?;
        return Err(error);
    }
    let to = dir.to_owned();
    disk(&fresh, move |fresh| links::complete(fresh, &entries).map_err(GitError::disk("write to", fresh))).await?;
    disk(&fresh, move |fresh| put(fresh, &to)).await?;
    disk(dir, |dir| seal::record(dir).map_err(GitError::disk("record", dir))).await?;
    Ok(bytes)
}

/// Runs a blocking file operation on a thread of its own.
async fn disk<T: Send + 'static>(
    path: &Path,
    work: impl FnOnce(&Path) -> Result<T, GitError> + Send + 'static,
) -> Result<T, GitError> {
    let (path, named) = (path.to_owned(), path.to_owned());
    let done = tokio::task::spawn_blocking(move || work(&path)).await;
    done.unwrap_or_else(|cause| Err(GitError::disk("use", &named)(io::Error::other(cause))))
}

/// Makes the directories that git needs. A repository that git would refuse is removed first: a locked one, and
/// that of another user.
fn prepare(home: &Path, user: Option<RunAs>) -> Result<(), GitError> {
    let repository = home.join("repository");
    let me = rustix::process::geteuid().as_raw();
    let owner = fs::symlink_metadata(&repository).map(|metadata| metadata.uid());
    if owner.is_ok_and(|uid| uid != user.map_or(me, |user| user.uid)) || repository::is_locked(&repository) {
        remove(&repository)?;
    }
    match user {
        None => make(home, 0o700)?,
        Some(_) => {
            // The user of git may pass through these directories, but not list them.
            home.parent().map_or(Ok(()), |homes| make(homes, 0o711))?;
            make(home, 0o711)?;
        }
    }
    discard_earlier_boot(home)?;
    discard_damaged(home)?;
    make_for(user, &repository)
}

/// Nothing here is synced, so a power cut can leave files empty. What an empty manifest had declared would be pruned.
fn discard_earlier_boot(home: &Path) -> Result<(), GitError> {
    let (file, boot) = (home.join("boot-id"), fs::read("/proc/sys/kernel/random/boot_id").unwrap_or_default());
    if fs::read(&file).is_ok_and(|then| then == boot) {
        return Ok(());
    }
    discard_fetched(home)?;
    fs::write(&file, boot).map_err(GitError::disk("write", &file))
}

/// Whatever has changed the checkout may have changed the repository too, so both are made again.
fn discard_damaged(home: &Path) -> Result<(), GitError> {
    let mut checkouts = fs::read_dir(home.join("commits")).into_iter().flatten().flatten();
    if checkouts.all(|checkout| seal::is_intact(&checkout.path())) { Ok(()) } else { discard_fetched(home) }
}

fn discard_fetched(home: &Path) -> Result<(), GitError> {
    ["commits", "repository"].iter().try_for_each(|cache| remove(&home.join(cache)))
}

/// Makes a directory that only one user can read, because the repository may be private.
fn make_for(user: Option<RunAs>, dir: &Path) -> Result<(), GitError> {
    make(dir, 0o700)?;
    user.map_or(Ok(()), |user| chown(dir, Some(user.uid), Some(user.gid))).map_err(GitError::disk("hand over", dir))
}

fn make(dir: &Path, mode: u32) -> Result<(), GitError> {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(dir).map_err(GitError::disk("create", dir))?;
    // Earlier versions left this directory readable for all users.
    fs::set_permissions(dir, fs::Permissions::from_mode(mode)).map_err(GitError::disk("protect", dir))
}

fn put(fresh: &Path, dir: &Path) -> Result<(), GitError> {
    dir.parent().map_or(Ok(()), |commits| make(commits, 0o700))?;
    fs::rename(fresh, dir).map_err(GitError::disk("rename", fresh))
}

fn keep_only(dir: &Path, commits: &Path) -> Result<(), GitError> {
    for entry in fs::read_dir(commits).map_err(GitError::disk("list", commits))? {
        let path = entry.map_err(GitError::disk("list", commits))?.path();
        if path != dir {
            remove(&path)?;
        }
    }
    Ok(())
}

/// Removes the directory of a source. Blocks.
///
/// # Errors
/// When a file cannot be removed.
pub fn remove(home: &Path) -> Result<(), GitError> {
    match fs::remove_dir_all(home) {
        Err(cause) if cause.kind() != io::ErrorKind::NotFound => Err(GitError::disk("remove", home)(cause)),
        Ok(()) | Err(_) => Ok(()),
    }
}

#[cfg(test)]
mod tests;
