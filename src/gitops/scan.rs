//! Lists the files below the roots with their identity and times. If two lists are equal, no file has changed in
//! between.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use seedbed_manifest::walk::resolve::{Resolved, resolve};
use seedbed_manifest::walk::{FaultSubject, IGNORE_FILE, WalkRequest, enclosing, walk};

/// The paths that are read as one set.
#[derive(Clone, Debug)]
pub struct Roots {
    /// Directories or files.
    pub paths: Vec<PathBuf>,
    /// No file outside of this directory is read, not even through links. Without it, the limit is each path that is a
    /// directory.
    pub top: Option<PathBuf>,
}

/// Which ignore files hold for a root.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum IgnoreScope {
    /// Those in it, and those in the [directories above it](enclosing::top_of).
    #[default]
    Enclosing,
    /// Those from [`Roots::top`] down: in a fetched commit, and for the layers of a site.
    Top,
}

impl IgnoreScope {
    /// That of directories which are named one by one. Nothing above a fetched commit belongs to it.
    pub fn of_files(is_commit: bool) -> Self {
        if is_commit { Self::Top } else { Self::Enclosing }
    }
}

/// Why no tree could be read.
#[derive(Debug)]
pub enum ScanFailure {
    /// It moves. Why, in words.
    Moving(String),
    /// It has been unfinished for longer than any wait: git has stopped in an operation, or has left its lock. Why, in words.
    Locked(String),
    /// A root is missing, or has no manifest. Why, in words.
    Absent(String),
    /// There may be manifests, but they cannot be read. Why, in words.
    Nothing(String),
}

impl std::fmt::Display for ScanFailure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (Self::Moving(why) | Self::Locked(why) | Self::Absent(why) | Self::Nothing(why)) = self;
        f.write_str(why)
    }
}

/// Why a scan failed, after the directories to watch until that changes.
pub type Failed = (BTreeSet<PathBuf>, ScanFailure);

/// The files of all roots.
#[derive(Debug, PartialEq, Eq)]
pub struct Scan {
    /// In the order in which they were given.
    pub roots: Vec<Root>,
}

/// One root.
#[derive(Debug, PartialEq, Eq)]
pub struct Root {
    /// Its resolved path.
    pub way: Resolved,
    /// The real directory that must contain all of its files.
    pub bound: PathBuf,
    /// The manifests by their path below the root, which is empty for a root that is a file.
    pub files: BTreeMap<PathBuf, FileStamp>,
    /// The submodules and linked directories by their path below the root, each with why it is not read.
    pub unread: BTreeMap<PathBuf, String>,
    /// The files that only their ending keeps from being read, by their path below the root.
    pub near_misses: BTreeSet<PathBuf>,
    /// The `.seedbedignore` files.
    ignore_files: Vec<FileStamp>,
    /// The directories below the root, itself included, and those that hold links or the files behind them.
    dirs: BTreeSet<PathBuf>,
}

/// Identity, size and times of a file. They change with every write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileStamp {
    /// The real path.
    pub real: PathBuf,
    file: (u64, u64),
    /// The size in bytes that the file system reports.
    pub size: u64,
    written: (i64, i64),
    changed: (i64, i64),
}

impl Scan {
    /// Lists these roots.
    pub fn of(roots: &Roots, scope: IgnoreScope) -> Result<Self, Failed> {
        let mut scan = Self { roots: Vec::with_capacity(roots.paths.len()) };
        let mut watch = BTreeSet::new();
        let mut failed = None;
        for path in &roots.paths {
            match Root::of(path, roots.top.as_deref(), scope) {
                Ok(root) => scan.roots.push(root),
                Err((dirs, why)) => {
                    watch.extend(dirs);
                    failed = failed.or(Some(why));
                }
            }
        }
        match failed {
            None => Ok(scan),
            // The other roots are watched all the same.
            Some(why) => Err((watch.into_iter().chain(scan.watch()).collect(), why)),
        }
    }

    /// The real paths of the manifests and the ignore files.
    pub fn real_files(&self) -> impl Iterator<Item = &Path> {
        let stamps = self.roots.iter().flat_map(|root| root.files.values().chain(&root.ignore_files));
        stamps.map(|stamp| stamp.real.as_path())
    }

    /// The real directories to watch.
    pub fn watch(&self) -> BTreeSet<PathBuf> {
        let of = |root: &Root| [root.way.link_dirs.clone(), root.dirs.clone()];
        self.roots.iter().flat_map(of).flatten().collect()
    }
}

impl Root {
    fn of(path: &Path, top: Option<&Path>, scope: IgnoreScope) -> Result<Self, Failed> {
        let way = follow(path)?;
        let bound = match top {
            Some(top) => bound(top)?,
            None if way.real.is_dir() => enclosing::bound_of(&way.real).to_owned(),
            None => way.real.parent().unwrap_or(&way.real).to_owned(),
        };
        let leads_out = !way.real.starts_with(&bound);
        let mut root = Self {
            way,
            bound,
            files: BTreeMap::new(),
            unread: BTreeMap::new(),
            near_misses: BTreeSet::new(),
            ignore_files: Vec::new(),
            dirs: BTreeSet::new(),
        };
        if leads_out {
            let why =
                format!("`{}` cannot be read: it is a link that leads out of {}", path.display(), root.bound.display());
            return Err((Scan { roots: vec![root] }.watch(), ScanFailure::Nothing(why)));
        }
        let real = root.way.real.clone();
        let below_top = match (scope, top) {
            (IgnoreScope::Top, Some(top)) => below(path, top),
            _ => None,
        };
        let listed = if real.is_dir() { root.list(&real, below_top.as_deref()) } else { root.only(&real) };
        match listed {
            Ok(()) => Ok(root),
            Err(ScanError { at, cause }) => {
                let why = match cause.kind() {
                    // It was there a moment ago.
                    io::ErrorKind::NotFound => ScanFailure::Moving(format!("`{}` has just been removed", at.display())),
                    _ => ScanFailure::Nothing(format!("`{}` cannot be read: {cause}", at.display())),
                };
                Err((Scan { roots: vec![root] }.watch(), why))
            }
        }
    }

    // A file is replaced by renaming another over it: its directory must be watched.
    fn only(&mut self, real: &Path) -> Result<(), ScanError> {
        let mark = FileStamp::of(real).map_err(|cause| ScanError::new(real, cause))?;
        self.dirs.extend(real.parent().map(Path::to_owned));
        self.files.insert(PathBuf::new(), mark);
        Ok(())
    }

    /// `below_top` is the path of the directory below the top, if no ignore file above that holds for it.
    fn list(&mut self, real: &Path, below_top: Option<&Path>) -> Result<(), ScanError> {
        let written = below_top.map_or_else(|| real.to_owned(), |below| self.bound.join(below));
        let outer = match below_top {
            Some(below) => enclosing::ignore_files(&self.bound, below),
            None => enclosing::ignore_files_above(real),
        };
        let outer = outer.map_err(|file| ScanError::of_ignore_file(&file.dir, &file.cause))?;
        let above = below_top.iter().flat_map(|below| below.ancestors().skip(1));
        self.dirs.extend(above.filter_map(|below| fs::canonicalize(self.bound.join(below)).ok()));
        self.dirs.extend(outer.iter().filter_map(|file| file.real.parent().map(Path::to_owned)));
        let outer_files: Vec<PathBuf> = outer.iter().map(|file| file.real.clone()).collect();
        let found = walk(WalkRequest { real, written: &written, bound: &self.bound, outer });
        self.dirs.extend(found.dirs);
        if let Some(fault) = found.faults.into_iter().next() {
            let at: PathBuf = real.iter().chain(&fault.below).collect();
            return Err(match (fault.subject, at.parent()) {
                (FaultSubject::IgnoreFile, Some(dir)) => ScanError::of_ignore_file(dir, &fault.cause),
                _ => ScanError { at, cause: fault.cause },
            });
        }
        self.unread = found.unread;
        self.near_misses = found.near_misses;
        for file in outer_files.into_iter().chain(found.ignore_files) {
            self.ignore_files.push(FileStamp::of(&file).map_err(|cause| ScanError::new(&file, cause))?);
        }
        for (below, file) in found.files {
            self.files.insert(below, FileStamp::of(&file).map_err(|cause| ScanError::new(&file, cause))?);
        }
        Ok(())
    }
}

/// The path below `top`, as it is written.
fn below(path: &Path, top: &Path) -> Option<PathBuf> {
    let path = std::path::absolute(path).ok()?;
    let top = std::path::absolute(top).ok()?;
    path.strip_prefix(top).ok().map(Path::to_owned)
}

struct ScanError {
    at: PathBuf,
    cause: io::Error,
}

impl ScanError {
    fn new(at: &Path, cause: io::Error) -> Self {
        Self { at: at.to_owned(), cause }
    }

    fn of_ignore_file(dir: &Path, cause: &io::Error) -> Self {
        Self::new(dir, io::Error::new(cause.kind(), format!("{IGNORE_FILE}: {cause}")))
    }
}

impl FileStamp {
    pub(crate) fn of(path: &Path) -> io::Result<Self> {
        let metadata = fs::symlink_metadata(path)?;
        if !metadata.is_file() {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "it is not a regular file"));
        }
        Ok(Self {
            real: path.to_owned(),
            file: (metadata.dev(), metadata.ino()),
            size: metadata.size(),
            written: (metadata.mtime(), metadata.mtime_nsec()),
            changed: (metadata.ctime(), metadata.ctime_nsec()),
        })
    }
}

fn follow(path: &Path) -> Result<Resolved, Failed> {
    let absolute = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    resolve(&absolute).map_err(|lost| {
        let why = match lost.cause.kind() {
            io::ErrorKind::NotFound => ScanFailure::Absent(format!("`{}` is not there", path.display())),
            _ => ScanFailure::Nothing(format!(
                "`{}` cannot be followed at {}: {}",
                path.display(),
                lost.at.display(),
                lost.cause
            )),
        };
        (lost.watch, why)
    })
}

/// The directory that a source may read: its own, or the directory of its file. The target of a link is not enough,
/// because whoever can write to the directory can change the link.
fn bound(top: &Path) -> Result<PathBuf, Failed> {
    let dir = if top.is_dir() { top } else { top.parent().unwrap_or(top) };
    Ok(follow(dir)?.real)
}
