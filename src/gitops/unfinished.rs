//! Detects files that are between two states: git is in the middle of an operation, or a program is writing them.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::scan::ScanFailure;
use seedbed_manifest::{open_regular, read_at_most};
use seedbed_model::words;

/// How long files may stay unfinished before that is an error.
pub const UNSETTLED_MAX: Duration = Duration::from_secs(60);

/// Limit for a `.git` file, which is one line with the name of a directory.
const GIT_FILE_BYTES_MAX: u64 = 4096;

/// An operation of git that can stop halfway, and leave a work tree that is no commit's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GitOperation {
    /// The file or directory in `.git` that exists meanwhile.
    marker: &'static str,
    /// What it is, with its article.
    pub name: &'static str,
}

const OPERATIONS: [GitOperation; 7] = [
    GitOperation { marker: "rebase-merge", name: "a rebase" },
    GitOperation { marker: "rebase-apply", name: "a rebase or `git am`" },
    GitOperation { marker: "MERGE_HEAD", name: "a merge" },
    GitOperation { marker: "CHERRY_PICK_HEAD", name: "a cherry-pick" },
    GitOperation { marker: "REVERT_HEAD", name: "a revert" },
    GitOperation { marker: "sequencer", name: "a series of cherry-picks or reverts" },
    GitOperation { marker: "BISECT_START", name: "a bisection" },
];

/// The repository around a path.
struct WorkTree {
    top: PathBuf,
    git_dir: PathBuf,
}

impl WorkTree {
    fn around(real: &Path) -> Option<Self> {
        let top = real.ancestors().find(|dir| dir.join(".git").exists())?;
        let git = top.join(".git");
        if git.is_dir() {
            return Some(Self { top: top.to_owned(), git_dir: git });
        }
        // In a linked worktree `.git` is a file that names its directory.
        let bytes = read_at_most(open_regular(&git).ok()?, GIT_FILE_BYTES_MAX).ok()??;
        let text = String::from_utf8(bytes).ok()?;
        Some(Self { top: top.to_owned(), git_dir: top.join(text.strip_prefix("gitdir:")?.trim()) })
    }

    fn operation(&self) -> Option<GitOperation> {
        OPERATIONS.into_iter().find(|operation| self.git_dir.join(operation.marker).exists())
    }
}

/// The operation that git has open in the repository around a path.
pub fn open_git_operation(path: &Path) -> Option<GitOperation> {
    WorkTree::around(&path.canonicalize().ok()?)?.operation()
}

/// Why the files at `real` must not be read, if git is changing them or has stopped halfway.
pub(crate) fn git_at_work(real: &Path) -> Option<ScanFailure> {
    let tree = WorkTree::around(real)?;
    let limit = UNSETTLED_MAX.as_secs();
    if let Some(GitOperation { marker, name }) = tree.operation() {
        let top = tree.top.display();
        return Some(if is_old(&tree.git_dir.join(marker)) {
            ScanFailure::Locked(format!(
                "{name} has been open for more than {limit} s: finish or abort it; to see how: {}",
                words!("git -C {} status", top).line()
            ))
        } else {
            ScanFailure::Moving(format!("git is in the middle of {name} in {top}"))
        });
    }
    // A checkout is many writes, and a git that was killed may have left half of them. So its lock is never passed over.
    let lock = tree.git_dir.join("index.lock");
    if !lock.exists() {
        return None;
    }
    let file = lock.display();
    Some(if is_old(&lock) {
        ScanFailure::Locked(format!(
            "{file} is older than {limit} s: if no git is running, check the files with `git status`, and remove the lock"
        ))
    } else {
        ScanFailure::Moving(format!("git is running: {file} exists"))
    })
}

fn is_old(file: &Path) -> bool {
    let modified = file.metadata().and_then(|metadata| metadata.modified()).ok();
    modified.and_then(|time| time.elapsed().ok()).is_some_and(|age| age >= UNSETTLED_MAX)
}

/// The reason to wait for a file.
pub(crate) fn being_written(file: &Path) -> String {
    format!("`{}` is open for writing (if no program has it open, `touch` it)", file.display())
}

/// One of these real paths that a process has open for writing. It sees only the processes that `/proc` shows to this user.
/// Blocks.
pub(crate) fn open_for_writing(files: &BTreeSet<&Path>) -> Option<PathBuf> {
    if files.is_empty() {
        return None;
    }
    let processes = fs::read_dir("/proc").ok()?.flatten();
    let processes = processes.filter(|entry| entry.file_name().as_encoded_bytes().iter().all(u8::is_ascii_digit));
    let descriptors = processes.filter_map(|process| fs::read_dir(process.path().join("fd")).ok()).flatten().flatten();
    for descriptor in descriptors {
        let link = descriptor.path();
        let Ok(file) = fs::read_link(&link) else { continue };
        // The permissions of the link are the mode in which the file was opened.
        let is_writable = || fs::symlink_metadata(&link).is_ok_and(|link| link.permissions().mode() & 0o200 != 0);
        if files.contains(file.as_path()) && is_writable() {
            return Some(file);
        }
    }
    None
}
