//! Reads a tree of manifests as a consistent snapshot, or not at all.
//!
//! The roots are resolved and listed twice, before and after their files are read. If the two lists differ in a name,
//! an inode, a size or a time, the tree has changed in the meantime and the read does not count.

use std::collections::BTreeSet;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};

use super::scan::{Failed, FileStamp, IgnoreScope, Root, Roots, Scan, ScanFailure};
use super::unfinished::git_at_work;
use seedbed_manifest::linked_dir::unread_directory;
use seedbed_manifest::walk::UNREAD_MARK;
use seedbed_manifest::{open_regular_below, read_at_most};
use seedbed_model::{Finding, is_sha256_hex};

/// Limit for all files of a set together.
pub(crate) const BYTES_MAX: u64 = 64 << 20;

/// What a read does while git holds its lock, or is in the middle of an operation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum GitLock {
    /// It fails.
    Respected,
    /// It goes on: a command may run in a hook of git.
    Ignored,
}

/// A tree or why there is none, after the directories to watch.
pub type Scanned = Result<(BTreeSet<PathBuf>, Tree), Failed>;

/// The content of a set of roots: SHA-256 over the names and the bytes of all files.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Digest(String);

/// The result of one read.
#[derive(Debug)]
pub struct TreeRead {
    /// The real directories to watch.
    pub watch: BTreeSet<PathBuf>,
    /// The outcome.
    pub outcome: ReadOutcome,
}

/// The outcome of a read.
#[derive(Debug)]
pub enum ReadOutcome {
    /// A consistent snapshot.
    Whole(Tree),
    /// The files are changing, with the reason.
    Moving(String),
    /// There is nothing to load, with the reason.
    Nothing(String),
}

/// The manifests of all roots, not parsed yet.
#[derive(Clone, Debug)]
pub struct Tree {
    /// The digest of the content.
    pub digest: Digest,
    /// The files of each root, in the order of the roots. A directory that is not read has a file `.seedbed-unread` with the
    /// reason, which loads as a warning.
    pub roots: Vec<Vec<RawSource>>,
}

/// The bytes of a file, which may not be text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RawSource {
    /// Its path as the user writes it.
    pub path: String,
    /// Its content.
    pub bytes: Vec<u8>,
}

impl Digest {
    /// The digest of some bytes.
    pub fn of_bytes(bytes: &[u8]) -> Self {
        Self::finish(Sha256::new().chain_update(bytes))
    }

    /// Parses a digest from its text form.
    pub fn read(text: &str) -> Option<Self> {
        is_sha256_hex(text).then(|| Self(text.to_owned()))
    }

    /// The digest of this one and further parts; without any, this one.
    #[must_use]
    pub fn with(&self, parts: impl IntoIterator<Item = impl AsRef<[u8]>>) -> Self {
        let chain = |digest: Self, part| Self::finish(Sha256::new().chain_update(digest.0).chain_update(part));
        parts.into_iter().fold(self.clone(), chain)
    }

    fn finish(hash: Sha256) -> Self {
        Self(HEXLOWER.encode(&hash.finalize()))
    }

    /// The first characters, enough to tell revisions apart on a screen.
    pub fn short(&self) -> &str {
        &self.0[..12]
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.short())
    }
}

impl RawSource {
    /// The warning, if this file stands for a directory that was not read.
    pub fn unread_directory(&self) -> Option<Finding> {
        let dir = self.path.strip_suffix(UNREAD_MARK)?.trim_end_matches('/');
        Some(unread_directory(dir, &String::from_utf8_lossy(&self.bytes)))
    }
}

impl Tree {
    /// Why this set is incomplete, if a directory was not read.
    pub(crate) fn incomplete(&self) -> Option<String> {
        self.roots.iter().flatten().find_map(RawSource::unread_directory).map(|finding| finding.message)
    }

    /// The reason why this set must not prune objects: an empty file is probably being written, and everything that it
    /// declared would be deleted meanwhile.
    pub(crate) fn half_written(&self) -> Option<String> {
        let empty = self.roots.iter().flatten().find(|source| source.bytes.is_empty())?;
        Some(format!(
            "`{}` is empty and looks half written: this source deletes objects that are no longer declared; remove the file, or leave a comment in it",
            empty.path
        ))
    }

    /// Makes the paths relative to `dir`: users know the repository, but not the directory of its checkout.
    #[must_use]
    pub fn shown_below(mut self, dir: &Path) -> Self {
        for source in self.roots.iter_mut().flatten() {
            if let Ok(below) = Path::new(&source.path).strip_prefix(dir) {
                source.path = below.to_string_lossy().into_owned();
            }
        }
        self
    }
}

impl From<ScanFailure> for ReadOutcome {
    fn from(unread: ScanFailure) -> Self {
        match unread {
            ScanFailure::Moving(why) | ScanFailure::Locked(why) => Self::Moving(why),
            ScanFailure::Absent(why) | ScanFailure::Nothing(why) => Self::Nothing(why),
        }
    }
}

impl TreeRead {
    pub(crate) fn of(scanned: Scanned) -> Self {
        match scanned {
            Ok((watch, tree)) => Self { watch, outcome: ReadOutcome::Whole(tree) },
            Err((watch, unread)) => Self { watch, outcome: unread.into() },
        }
    }
}

/// Reads all manifests below these roots as one snapshot. Blocks.
pub fn scan(roots: &Roots, scope: IgnoreScope, lock: GitLock) -> Scanned {
    listed(roots, scope, lock).map(|(scan, tree)| (scan.watch(), tree))
}

/// The same with the list of the files.
pub(crate) fn listed(all: &Roots, scope: IgnoreScope, lock: GitLock) -> Result<(Scan, Tree), Failed> {
    let roots = all.paths.as_slice();
    let unfinished = |scan: &Scan| match lock {
        GitLock::Respected => scan.roots.iter().find_map(|root| git_at_work(&root.way.real)),
        GitLock::Ignored => None,
    };
    let before = Scan::of(all, scope)?;
    let fail = |unread| (before.watch(), unread);
    if let Some(why) = unfinished(&before) {
        return Err(fail(why));
    }
    if let Some(empty) = before.roots.iter().position(|root| root.files.is_empty()) {
        let why = match unread_marks(&roots[empty], &before.roots[empty]).find_map(|mark| mark.unread_directory()) {
            Some(unread) => ScanFailure::Nothing(unread.message),
            None => ScanFailure::Absent(format!(
                "`{}` contains no manifest: a file whose name ends in .yaml or .yml",
                roots[empty].display()
            )),
        };
        return Err(fail(why));
    }
    let tree = read(roots, &before).map_err(fail)?;
    // The second list shows what changed during the read. Later changes raise a notification.
    match Scan::of(all, scope) {
        Ok(after) if after == before => unfinished(&after).map_or(Ok((after, tree)), |why| Err(fail(why))),
        Ok(_) | Err(_) => Err(fail(ScanFailure::Moving("files changed while they were read".to_owned()))),
    }
}

fn read(roots: &[PathBuf], scan: &Scan) -> Result<Tree, ScanFailure> {
    let bytes: u64 = scan.roots.iter().flat_map(|root| root.files.values()).map(|mark| mark.size).sum();
    let mut left = BYTES_MAX.checked_sub(bytes).map(|_| BYTES_MAX).ok_or_else(too_large)?;
    let mut all = Vec::new();
    for (path, root) in roots.iter().zip(&scan.roots) {
        let mut sources = Vec::with_capacity(root.files.len());
        for (below, mark) in &root.files {
            let shown = if below.as_os_str().is_empty() { path.clone() } else { path.join(below) };
            let content = content(&root.bound, mark, &shown, left)?;
            left -= u64::try_from(content.len()).unwrap_or(left);
            sources.push(RawSource { path: shown.to_string_lossy().into_owned(), bytes: content });
        }
        sources.extend(unread_marks(path, root));
        all.push(sources);
    }
    Ok(Tree { digest: digest(scan, &all), roots: all })
}

/// The digest of the listed files, whose contents are in the same order.
pub(crate) fn digest(scan: &Scan, contents: &[Vec<RawSource>]) -> Digest {
    let mut hash = Sha256::new();
    for (root, sources) in scan.roots.iter().zip(contents) {
        hash.update([0]);
        for (below, source) in root.files.keys().zip(sources) {
            // Each part is preceded by its length, so that two sets cannot give the same input.
            for part in [below.as_os_str().as_encoded_bytes(), &source.bytes] {
                hash.update(u64::try_from(part.len()).unwrap_or(u64::MAX).to_be_bytes());
                hash.update(part);
            }
        }
        for below in root.unread.keys() {
            hash.update([&[1], below.as_os_str().as_encoded_bytes(), &[0]].concat());
        }
    }
    Digest::finish(hash)
}

fn unread_marks(path: &Path, root: &Root) -> impl Iterator<Item = RawSource> {
    root.unread.iter().map(|(below, why)| RawSource {
        path: path.join(below).join(UNREAD_MARK).to_string_lossy().into_owned(),
        bytes: why.clone().into_bytes(),
    })
}

// The file may have grown since its size was read.
pub(crate) fn content(bound: &Path, mark: &FileStamp, shown: &Path, left: u64) -> Result<Vec<u8>, ScanFailure> {
    let read = open_regular_below(bound, &mark.real).and_then(|file| read_at_most(file, left));
    match read {
        Ok(Some(content)) => Ok(content),
        Ok(None) => Err(too_large()),
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => {
            Err(ScanFailure::Moving(format!("`{}` has just been removed", shown.display())))
        }
        Err(cause) => Err(ScanFailure::Nothing(format!("cannot read `{}`: {cause}", shown.display()))),
    }
}

fn too_large() -> ScanFailure {
    ScanFailure::Nothing(format!("the manifests are larger than {} MiB together", BYTES_MAX >> 20))
}
