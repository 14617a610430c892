//! Lists the files below the roots with their identity and times. If two lists are equal, no file has changed in
//! between.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use super::ignored::Ignored;
use super::resolve::{Resolved, resolve};
use seedbed_manifest::linked_dir::unread_link;
use seedbed_manifest::stray;

/// Limit for the manifests of a tree. A larger tree was named by mistake.
const FILES_MAX: usize = 100_000;
/// Limit for nested directories. It ends the walk where a directory is mounted into itself.
const DEPTH_MAX: usize = 64;

/// The file that marks a directory of a checkout as incomplete. It holds the reason.
pub const UNREAD_MARK: &str = ".seedbed-unread";
/// The longest reason that is shown.
const REASON_BYTES_MAX: u64 = 200;

/// Why no tree could be read.
#[derive(Debug)]
pub enum ScanFailure {
    /// It moves. Why, in words.
    Moving(String),
    /// The lock of git is older than any wait for it. Why, in words.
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
    /// The `.seedbedignore` files.
    ignore_files: BTreeMap<PathBuf, FileStamp>,
    /// The directories below the root, itself included.
    dirs: BTreeSet<PathBuf>,
    /// The directories that hold links to files, or the files behind them.
    link_dirs: BTreeSet<PathBuf>,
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
    /// Lists these roots. A file outside of `top` is never listed, not even through links. Without `top`, the limit is
    /// each root that is a directory.
    pub fn of(roots: &[PathBuf], top: Option<&Path>) -> Result<Self, Failed> {
        let mut scan = Self { roots: Vec::with_capacity(roots.len()) };
        let mut watch = BTreeSet::new();
        let mut failed = None;
        for path in roots {
            match Root::of(path, top) {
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

    /// The real directories to watch.
    pub fn watch(&self) -> BTreeSet<PathBuf> {
        let of = |root: &Root| [root.way.link_dirs.clone(), root.dirs.clone(), root.link_dirs.clone()];
        self.roots.iter().flat_map(of).flatten().collect()
    }
}

impl Root {
    fn of(path: &Path, top: Option<&Path>) -> Result<Self, Failed> {
        let way = follow(path)?;
        let bound = match top {
            Some(top) => bound(top)?,
            None if way.real.is_dir() => way.real.clone(),
            None => way.real.parent().unwrap_or(&way.real).to_owned(),
        };
        let leads_out = !way.real.starts_with(&bound);
        let mut root = Self {
            way,
            bound,
            files: BTreeMap::new(),
            unread: BTreeMap::new(),
            ignore_files: BTreeMap::new(),
            dirs: BTreeSet::new(),
            link_dirs: BTreeSet::new(),
        };
        if leads_out {
            let why =
                format!("`{}` cannot be read: it is a link that leads out of {}", path.display(), root.bound.display());
            return Err((Scan { roots: vec![root] }.watch(), ScanFailure::Nothing(why)));
        }
        let real = root.way.real.clone();
        let nothing = Ignored::default();
        let listed = if real.is_dir() { root.list(&real, Path::new(""), 0, &nothing) } else { root.only(&real) };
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

    fn list(&mut self, dir: &Path, below: &Path, depth: usize, above: &Ignored) -> Result<(), ScanError> {
        self.dirs.insert(dir.to_owned());
        let (ignored, file) = above.within(dir, &self.bound).map_err(|cause| ScanError::new(dir, cause))?;
        if let Some(file) = file {
            let mark = FileStamp::of(&file).map_err(|cause| ScanError::new(&file, cause))?;
            self.ignore_files.insert(file, mark);
        }
        let entries = fs::read_dir(dir).map_err(|cause| ScanError::new(dir, cause))?;
        for entry in entries {
            let entry = entry.map_err(|cause| ScanError::new(dir, cause))?;
            let (name, path) = (entry.file_name(), entry.path());
            let shown = name.to_string_lossy();
            if shown == UNREAD_MARK && entry.file_type().is_ok_and(|kind| kind.is_file()) {
                self.unread.insert(below.to_owned(), reason_in(&path));
            }
            if is_temporary(&shown) {
                continue;
            }
            let kind = entry.file_type().map_err(|cause| ScanError::new(&path, cause))?;
            if ignored.has(&path, kind.is_dir()) {
                continue;
            }
            let is_manifest = shown.ends_with(".yaml") || shown.ends_with(".yml");
            if kind.is_dir() {
                if depth >= DEPTH_MAX {
                    return Err(ScanError::new(
                        &path,
                        io::Error::other(format!("directories are nested more than {DEPTH_MAX} deep")),
                    ));
                }
                self.list(&path, &below.join(&name), depth + 1, &ignored)?;
            } else if let Some(why) = kind.is_symlink().then(|| unread_link(&path, &self.way.real)).flatten() {
                self.unread.insert(below.join(&name), why);
            } else if is_manifest && kind.is_symlink() {
                self.link(&path, below.join(&name))?;
            } else if is_manifest && kind.is_file() {
                let mark = FileStamp::of(&path).map_err(|cause| ScanError::new(&path, cause))?;
                self.files.insert(below.join(&name), mark);
            }
            if self.files.len() > FILES_MAX {
                return Err(ScanError::new(dir, io::Error::other(format!("it holds more than {FILES_MAX} manifests"))));
            }
        }
        Ok(())
    }

    // A link to a directory is not followed, because it may lead to a loop. Mounted volumes consist of links to files.
    fn link(&mut self, path: &Path, below: PathBuf) -> Result<(), ScanError> {
        let way = resolve(path).map_err(|lost| ScanError { at: path.to_owned(), cause: lost.cause })?;
        if way.real.is_dir() {
            return Ok(());
        }
        if let Some(why) = stray(&self.bound, &way.real) {
            return Err(ScanError::new(path, io::Error::other(why)));
        }
        let mark = FileStamp::of(&way.real).map_err(|cause| ScanError::new(path, cause))?;
        self.link_dirs.extend(way.link_dirs);
        self.link_dirs.extend(way.real.parent().map(Path::to_owned));
        self.files.insert(below, mark);
        Ok(())
    }
}

fn reason_in(mark: &Path) -> String {
    let read = seedbed_manifest::open_regular(mark).and_then(|file| io::read_to_string(file.take(REASON_BYTES_MAX)));
    read.unwrap_or_else(|cause| cause.to_string())
}

/// Whether a name is one of the temporary files of editors, checkouts and volume managers.
pub fn is_temporary(name: &str) -> bool {
    const ENDINGS: [&str; 6] = ["~", ".swp", ".swx", ".swo", ".tmp", ".part"];
    name.starts_with('.') || name == "4913" || name.starts_with('#') || ENDINGS.iter().any(|end| name.ends_with(end))
}

struct ScanError {
    at: PathBuf,
    cause: io::Error,
}

impl ScanError {
    fn new(at: &Path, cause: io::Error) -> Self {
        Self { at: at.to_owned(), cause }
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
