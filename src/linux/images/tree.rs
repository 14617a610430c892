//! A new tree of files, written as an archive says. Whatever the archive says, nothing outside of it is touched: the kernel
//! itself resolves every path, below the tree and through no link.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::Read;
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use rustix::fs::{
    AtFlags, FileType, Gid, Mode, OFlags, ResolveFlags, Timespec, Timestamps, UTIME_OMIT, Uid, XattrFlags, chownat,
    fchmod, fchown, fsetxattr, futimens, linkat, mkdirat, mknodat, open, openat, openat2, statat, symlinkat, utimensat,
};
use rustix::io::Errno;

use crate::background::TaskContext;
use crate::{Doing, io_failure};
use seedbed_host::HostError;
use seedbed_host::archive::{ArchiveEntry, ArchiveError, EntryKind, shown};

const DOING: &str = "unpack the image";

/// What a file or directory costs beside its bytes.
pub(super) const ENTRY_BYTES: u64 = 4096;
/// So much memory the directories of a tree may take until its end: a million usual ones.
const REMEMBERED_BYTES_MAX: usize = 256 << 20;
/// The smallest hole that file systems have.
const HOLE_BYTES: usize = 4096;
/// So much of a file is written at a time.
const CHUNK_BYTES: usize = 32 * HOLE_BYTES;

/// A tree that is being written.
pub struct TreeWriter {
    root: OwnedFd,
    /// The directory that was written to last: most entries follow their neighbours.
    last: Option<(PathBuf, OwnedFd)>,
    /// Directories get their attributes at the end: what is put into one changes its time.
    directories: Vec<ArchiveEntry>,
    /// The devices that were not written. Hard links to them are left out, too.
    left_out: BTreeSet<PathBuf>,
    remembered_bytes: usize,
    /// How many bytes may still be written.
    left: u64,
    finds_holes: bool,
}

impl TreeWriter {
    /// A tree below a directory that is there, of at most so many bytes.
    pub fn new(root: &Path, bytes_max: u64) -> Result<Self, HostError> {
        let flags = OFlags::DIRECTORY | OFlags::RDONLY | OFlags::CLOEXEC;
        let root = open(root, flags, Mode::empty()).doing("open", root)?;
        Ok(Self {
            root,
            last: None,
            directories: Vec::new(),
            left_out: BTreeSet::new(),
            remembered_bytes: 0,
            left: bytes_max,
            finds_holes: false,
        })
    }

    /// Whether blocks of zeros become holes, for archives that do not say where the holes were.
    #[must_use]
    pub fn finding_holes(self, finds_holes: bool) -> Self {
        Self { finds_holes, ..self }
    }

    /// Writes an entry, whose bytes are read from `holds`.
    pub fn write(&mut self, entry: ArchiveEntry, holds: &mut impl Read, task: &TaskContext) -> Result<(), HostError> {
        self.spend(ENTRY_BYTES, task)?;
        if entry.kind == EntryKind::Device {
            // Containers get their devices from the machine. One in an image could be the machine's disk.
            self.remember(size_of::<PathBuf>() + entry.path.as_os_str().len())?;
            self.left_out.insert(entry.path);
            return Ok(());
        }
        if matches!(&entry.kind, EntryKind::Hardlink(to) if self.left_out.contains(to)) {
            return Ok(());
        }
        let name = match entry.path.file_name() {
            Some(name) => name.to_owned(),
            None if entry.kind == EntryKind::Directory => OsString::from("."),
            None => return refuse("the root of its file system is not a directory"),
        };
        self.enter(entry.path.parent().unwrap_or(Path::new("")))?;
        let made = match &entry.kind {
            EntryKind::Directory => return self.directory(&name, entry),
            EntryKind::File { size, parts } => return self.file(&name, &entry, (*size, parts), holds, task),
            EntryKind::Symlink(to) => symlinkat(to, self.here(), &name),
            EntryKind::Hardlink(to) => return self.hardlink(&name, &entry.path, to),
            EntryKind::Fifo | EntryKind::Device => {
                mknodat(self.here(), &name, FileType::Fifo, Mode::from_raw_mode(entry.mode), 0)
            }
        };
        made.or_else(|cause| failed(&entry.path, cause))?;
        own(self.here(), &name, &entry).doing("write", &entry.path)
    }

    /// Writes the device 0:0, which leads nowhere. Containers that run containers themselves have many.
    pub fn whiteout(&mut self, entry: &ArchiveEntry, task: &TaskContext) -> Result<(), HostError> {
        self.spend(ENTRY_BYTES, task)?;
        let Some(name) = entry.path.file_name() else {
            return refuse("the root of its file system is not a directory");
        };
        self.enter(entry.path.parent().unwrap_or(Path::new("")))?;
        let made = mknodat(self.here(), name, FileType::CharacterDevice, Mode::from_raw_mode(entry.mode), 0);
        made.or_else(|cause| failed(&entry.path, cause))?;
        own(self.here(), name, entry).doing("write", &entry.path)
    }

    /// Gives the directories their attributes. The tree is whole then.
    pub fn finish(mut self) -> Result<(), HostError> {
        for entry in std::mem::take(&mut self.directories) {
            let at = if entry.path.as_os_str().is_empty() { Path::new(".") } else { &entry.path };
            let flags = OFlags::DIRECTORY | OFlags::RDONLY | OFlags::CLOEXEC;
            let directory = openat2(&self.root, at, flags, Mode::empty(), below()).doing("open", at)?;
            finish(&directory, &entry)?;
        }
        Ok(())
    }

    /// How many bytes may still be written.
    pub fn bytes_left(&self) -> u64 {
        self.left
    }

    fn here(&self) -> &OwnedFd {
        self.last.as_ref().map_or(&self.root, |(_, directory)| directory)
    }

    /// Goes to a directory of the tree. One that the archive has not named before is made.
    fn enter(&mut self, path: &Path) -> Result<(), HostError> {
        if self.last.as_ref().is_some_and(|(last, _)| last == path) {
            return Ok(());
        }
        self.last = None;
        if !path.as_os_str().is_empty() {
            let directory = self.open_directory(path)?;
            self.last = Some((path.to_owned(), directory));
        }
        Ok(())
    }

    fn open_directory(&mut self, path: &Path) -> Result<OwnedFd, HostError> {
        let flags = OFlags::DIRECTORY | OFlags::PATH | OFlags::CLOEXEC;
        match openat2(&self.root, path, flags, Mode::empty(), below()) {
            Err(Errno::NOENT) => {
                // The next entry is refused when nothing is left.
                self.left = self.left.saturating_sub(ENTRY_BYTES);
                let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
                let parent = parent.map(|parent| self.open_directory(parent)).transpose()?;
                let name = path.file_name().unwrap_or_default();
                mkdirat(parent.as_ref().unwrap_or(&self.root), name, Mode::from_raw_mode(0o755)).doing("make", path)?;
                openat2(&self.root, path, flags, Mode::empty(), below()).doing("open", path)
            }
            other => other.or_else(|cause| failed(path, cause)),
        }
    }

    fn directory(&mut self, name: &OsStr, entry: ArchiveEntry) -> Result<(), HostError> {
        match mkdirat(self.here(), name, Mode::RWXU) {
            // Named twice, or made for what is in it. Anything else of that name would be a second entry.
            Err(Errno::EXIST) => {
                let found = statat(self.here(), name, AtFlags::SYMLINK_NOFOLLOW).doing("look at", &entry.path)?;
                if FileType::from_raw_mode(found.st_mode) != FileType::Directory {
                    return failed(&entry.path, Errno::EXIST);
                }
            }
            made => made.doing("make", &entry.path)?,
        }
        let attributes = entry.attributes.iter().map(|both| size_of_val(both) + both.0.len() + both.1.len());
        self.remember(size_of::<ArchiveEntry>() + entry.path.as_os_str().len() + attributes.sum::<usize>())?;
        self.directories.push(entry);
        Ok(())
    }

    fn remember(&mut self, bytes: usize) -> Result<(), HostError> {
        self.remembered_bytes += bytes;
        if self.remembered_bytes > REMEMBERED_BYTES_MAX {
            return refuse("its directories and their attributes would fill the memory");
        }
        Ok(())
    }

    fn file(
        &mut self,
        name: &OsStr,
        entry: &ArchiveEntry,
        (size, parts): (u64, &[(u64, u64)]),
        holds: &mut impl Read,
        task: &TaskContext,
    ) -> Result<(), HostError> {
        let flags = OFlags::CREATE | OFlags::EXCL | OFlags::WRONLY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let file = openat(self.here(), name, flags, Mode::RUSR | Mode::WUSR);
        let file = File::from(file.or_else(|cause| failed(&entry.path, cause))?);
        let mut chunk = vec![0; usize::try_from(size).map_or(CHUNK_BYTES, |size| size.min(CHUNK_BYTES))];
        for (from, length) in parts {
            self.spend(*length, task)?;
            for done in (0..*length).step_by(CHUNK_BYTES) {
                let count = usize::try_from(length - done).map_or(CHUNK_BYTES, |left| left.min(CHUNK_BYTES));
                let bytes = &mut chunk[..count];
                holds.read_exact(bytes).map_err(|cause| refusal(ArchiveError::from(cause)))?;
                let written = match self.finds_holes {
                    true => write_around_zeros(&file, bytes, from + done),
                    false => file.write_all_at(bytes, from + done),
                };
                written.doing("write", &entry.path)?;
                task.did(count as u64)?;
            }
        }
        file.set_len(size).doing("write", &entry.path)?;
        finish(&file, entry)
    }

    fn hardlink(&mut self, name: &OsStr, path: &Path, to: &Path) -> Result<(), HostError> {
        let target = to.file_name().map(ToOwned::to_owned).unwrap_or_default();
        let from = to.parent().filter(|parent| !parent.as_os_str().is_empty());
        let from = from.map(|parent| self.open_directory(parent)).transpose()?;
        let linked = linkat(from.as_ref().unwrap_or(&self.root), target, self.here(), name, AtFlags::empty());
        linked.or_else(|cause| match cause {
            Errno::NOENT | Errno::PERM => refuse(format!("`{}` is a hard link without a target", name_of(path))),
            cause => failed(path, cause),
        })
    }

    fn spend(&mut self, bytes: u64, task: &TaskContext) -> Result<(), HostError> {
        task.did(0)?;
        match self.left.checked_sub(bytes) {
            Some(left) => self.left = left,
            None => {
                return refuse("it is many times larger than its file: it is refused, because it could fill the disk");
            }
        }
        Ok(())
    }
}

/// Writes bytes into a new file, except for the blocks that have only zeros.
fn write_around_zeros(file: &File, bytes: &[u8], offset: u64) -> std::io::Result<()> {
    let mut begin = 0;
    for (at, block) in (0..).step_by(HOLE_BYTES).zip(bytes.chunks(HOLE_BYTES)) {
        if block == [0; HOLE_BYTES] {
            file.write_all_at(&bytes[begin..at], offset + begin as u64)?;
            begin = at + HOLE_BYTES;
        }
    }
    file.write_all_at(&bytes[begin..], offset + begin as u64)
}

/// Paths lead through no link, and never out of the tree.
pub fn below() -> ResolveFlags {
    ResolveFlags::BENEATH | ResolveFlags::NO_SYMLINKS | ResolveFlags::NO_MAGICLINKS | ResolveFlags::NO_XDEV
}

/// Whether an image may have a device here, which is left out: many are made from a running system.
pub fn is_usual_device(path: &Path) -> bool {
    path.starts_with("dev") || path.starts_with("rootfs/dev")
}

/// Gives a file or directory what belongs to it. The owner comes first: the kernel takes rights away when it changes.
fn finish(file: &impl std::os::fd::AsFd, entry: &ArchiveEntry) -> Result<(), HostError> {
    let all = || {
        fchown(file, Some(Uid::from_raw(entry.uid)), Some(Gid::from_raw(entry.gid)))?;
        fchmod(file, Mode::from_raw_mode(entry.mode))?;
        for (name, value) in &entry.attributes {
            fsetxattr(file, name.as_str(), value, XattrFlags::empty())?;
        }
        futimens(file, &times(entry))
    };
    all().doing("set the attributes of", &entry.path)
}

fn own(directory: &OwnedFd, name: &OsStr, entry: &ArchiveEntry) -> rustix::io::Result<()> {
    let (uid, gid) = (Uid::from_raw(entry.uid), Gid::from_raw(entry.gid));
    chownat(directory, name, Some(uid), Some(gid), AtFlags::SYMLINK_NOFOLLOW)?;
    utimensat(directory, name, &times(entry), AtFlags::SYMLINK_NOFOLLOW)
}

fn times(entry: &ArchiveEntry) -> Timestamps {
    Timestamps {
        last_access: Timespec { tv_sec: 0, tv_nsec: UTIME_OMIT },
        last_modification: Timespec { tv_sec: entry.modified, tv_nsec: 0 },
    }
}

fn failed<T>(path: &Path, cause: Errno) -> Result<T, HostError> {
    match cause {
        Errno::EXIST => refuse(format!("it has two entries called `{}`", name_of(path))),
        Errno::LOOP | Errno::XDEV | Errno::NOTDIR => {
            refuse(format!("the path `{}` leads through something that is not a directory", name_of(path)))
        }
        cause => Err(io_failure(format!("write `{}`", name_of(path)), &cause.into())),
    }
}

fn name_of(path: &Path) -> String {
    shown(path.as_os_str().as_encoded_bytes())
}

fn refuse<T>(why: impl Into<String>) -> Result<T, HostError> {
    Err(refusal(ArchiveError::refused(why)))
}

/// The refusal of an image while it is unpacked.
pub fn refusal(cause: ArchiveError) -> HostError {
    super::bad_image(DOING, &cause)
}
