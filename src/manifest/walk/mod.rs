//! Lists the manifests of a directory. Every command and every loop gets its files from [`walk`].
//!
//! The rule: a manifest is a file whose name ends in `.yaml` or `.yml`. Hidden and temporary names are skipped, and so is what
//! an ignore file excludes. A link to a file is read if it stays within a bound. A link to a directory is never followed.

pub mod enclosing;
mod ignored;
pub mod resolve;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirEntry};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use crate::linked_dir::unread_link;
use crate::regular::{open_regular, stray};
use ignored::is_excluded;
pub use ignored::{IGNORE_FILE, IgnoreFile};
use resolve::resolve;

/// Limit for the manifests of a tree. A larger tree was named by mistake.
const FILES_MAX: usize = 100_000;
/// Limit for nested directories. It ends the walk where a directory is mounted into itself.
const DEPTH_MAX: usize = 64;

/// The file that marks a directory of a checkout as incomplete. It holds the reason.
pub const UNREAD_MARK: &str = ".seedbed-unread";
/// The longest reason that is shown.
const REASON_BYTES_MAX: u64 = 200;

/// A directory to list.
pub struct WalkRequest<'a> {
    /// Its real path.
    pub real: &'a Path,
    /// Its absolute path as the patterns of `outer` name it.
    pub written: &'a Path,
    /// The real directory that no link may lead out of.
    pub bound: &'a Path,
    /// The ignore files above it that hold for it, the outermost first.
    pub outer: Vec<IgnoreFile>,
}

/// The result of a walk. Relative paths are below the directory, and are ordered depth first by their names.
#[derive(Debug, Default)]
pub struct WalkedDirectory {
    /// The manifests, each with its real path.
    pub files: BTreeMap<PathBuf, PathBuf>,
    /// The submodules and linked directories, each with why it is not read.
    pub unread: BTreeMap<PathBuf, String>,
    /// The files that only their ending keeps from being read, such as `a.json` and `b.YAML`.
    pub near_misses: BTreeSet<PathBuf>,
    /// The real paths of the ignore files in it.
    pub ignore_files: BTreeSet<PathBuf>,
    /// The real directories that were listed, and those that hold links or the files behind them.
    pub dirs: BTreeSet<PathBuf>,
    /// What could not be listed. The rest was.
    pub faults: Vec<WalkFault>,
    /// Whether an ignore file has excluded anything.
    pub has_excluded: bool,
}

/// A part of a directory that cannot be listed.
#[derive(Debug)]
pub struct WalkFault {
    /// Its path below the directory.
    pub below: PathBuf,
    /// What it is.
    pub subject: FaultSubject,
    /// The reason.
    pub cause: io::Error,
}

/// What a [`WalkFault`] is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultSubject {
    /// A directory.
    Directory,
    /// A link with the name of a manifest.
    Link,
    /// An ignore file.
    IgnoreFile,
}

/// Lists a directory. Blocks.
pub fn walk(request: WalkRequest<'_>) -> WalkedDirectory {
    let mut walker = Walker { request, found: WalkedDirectory::default() };
    walker.list(Path::new(""), 0);
    walker.found
}

/// Whether a name is one of the temporary files of editors, checkouts and volume managers.
pub fn is_temporary(name: &str) -> bool {
    const ENDINGS: [&str; 6] = ["~", ".swp", ".swx", ".swo", ".tmp", ".part"];
    name.starts_with('.') || name == "4913" || name.starts_with('#') || ENDINGS.iter().any(|end| name.ends_with(end))
}

fn is_manifest(name: &str) -> bool {
    name.ends_with(".yaml") || name.ends_with(".yml")
}

fn is_near_miss(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    is_manifest(&name) || name.ends_with(".json")
}

struct Walker<'a> {
    /// Its `outer` grows and shrinks with the ignore files of the present directory.
    request: WalkRequest<'a>,
    found: WalkedDirectory,
}

impl Walker<'_> {
    fn fail(&mut self, below: &Path, subject: FaultSubject, cause: io::Error) {
        self.found.faults.push(WalkFault { below: below.to_owned(), subject, cause });
    }

    fn list(&mut self, below: &Path, depth: usize) {
        let dir: PathBuf = self.request.real.iter().chain(below).collect();
        self.found.dirs.insert(dir.clone());
        let inherited = self.request.outer.len();
        if let Err(cause) = self.add_ignore_file(&dir, below) {
            self.fail(&below.join(IGNORE_FILE), FaultSubject::IgnoreFile, cause);
            return;
        }
        if let Err(cause) = self.list_entries(&dir, below, depth) {
            self.fail(below, FaultSubject::Directory, cause);
        }
        self.request.outer.truncate(inherited);
    }

    fn add_ignore_file(&mut self, dir: &Path, below: &Path) -> io::Result<()> {
        let written: PathBuf = self.request.written.iter().chain(below).collect();
        let Some(file) = IgnoreFile::read(dir, &written, self.request.bound)? else { return Ok(()) };
        self.found.ignore_files.insert(file.real.clone());
        self.request.outer.push(file);
        Ok(())
    }

    fn list_entries(&mut self, dir: &Path, below: &Path, depth: usize) -> io::Result<()> {
        let mut entries = fs::read_dir(dir)?.collect::<io::Result<Vec<DirEntry>>>()?;
        entries.sort_by_cached_key(DirEntry::file_name);
        for entry in entries {
            self.visit(&entry, below, depth)?;
            if self.found.files.len() > FILES_MAX {
                return Err(io::Error::other(format!("it holds more than {FILES_MAX} manifests")));
            }
        }
        Ok(())
    }

    fn visit(&mut self, entry: &DirEntry, parent: &Path, depth: usize) -> io::Result<()> {
        let name = entry.file_name();
        let below = parent.join(&name);
        let name = name.to_string_lossy();
        let kind = entry.file_type()?;
        if name == UNREAD_MARK && kind.is_file() {
            self.found.unread.insert(parent.to_owned(), reason_in(&entry.path()));
        }
        if !self.is_chosen(&name, &below, kind.is_dir()) {
            return Ok(());
        }
        if kind.is_dir() {
            self.descend(&below, depth + 1);
        } else if kind.is_symlink() {
            self.visit_link(&entry.path(), below, is_manifest(&name));
        } else if kind.is_file() && is_manifest(&name) {
            self.found.files.insert(below, entry.path());
        } else if kind.is_file() && is_near_miss(&name) {
            self.found.near_misses.insert(below);
        }
        Ok(())
    }

    fn is_chosen(&mut self, name: &str, below: &Path, is_dir: bool) -> bool {
        if is_temporary(name) {
            return false;
        }
        let outer = self.request.outer.as_slice();
        let is_excluded = !outer.is_empty() && is_excluded(outer, &self.request.written.join(below), is_dir);
        self.found.has_excluded |= is_excluded;
        !is_excluded
    }

    fn descend(&mut self, below: &Path, depth: usize) {
        if depth > DEPTH_MAX {
            let cause = io::Error::other(format!("directories are nested more than {DEPTH_MAX} deep"));
            return self.fail(below, FaultSubject::Directory, cause);
        }
        self.list(below, depth);
    }

    // A link to a directory may lead to a loop. Mounted volumes consist of links to files.
    fn visit_link(&mut self, link: &Path, below: PathBuf, is_manifest: bool) {
        if let Some(why) = unread_link(link, self.request.real) {
            self.found.unread.insert(below, why);
            return;
        }
        if !is_manifest || link.is_dir() {
            return;
        }
        let way = match resolve(link) {
            Ok(way) => way,
            Err(lost) => return self.fail(&below, FaultSubject::Link, lost.cause),
        };
        if let Some(why) = stray(self.request.bound, &way.real) {
            return self.fail(&below, FaultSubject::Link, io::Error::other(why));
        }
        if !way.real.is_file() {
            let cause = io::Error::new(io::ErrorKind::InvalidInput, "it is not a regular file");
            return self.fail(&below, FaultSubject::Link, cause);
        }
        self.found.dirs.extend(way.link_dirs);
        self.found.dirs.extend(way.real.parent().map(Path::to_owned));
        self.found.files.insert(below, way.real);
    }
}

fn reason_in(mark: &Path) -> String {
    let read = open_regular(mark).and_then(|file| io::read_to_string(file.take(REASON_BYTES_MAX)));
    read.unwrap_or_else(|cause| cause.to_string())
}
