//! A tree of files into an archive. Its container may change it meanwhile, so the kernel resolves every path below the tree and
//! through no link, and nothing is opened before it is known to be a file or a directory.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{File, Metadata};
use std::io::{self, Seek as _, Write};
use std::os::fd::AsRawFd as _;
use std::os::unix::ffi::OsStringExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rustix::fs::{FileType, Mode, OFlags, ResolveFlags, SeekFrom, fgetxattr, flistxattr, openat2, readlinkat, seek};
use rustix::io::Errno;

use super::ownership::{CAPABILITY, map_acl_ids, rights_for};
use crate::images::{below, is_usual_device};
use crate::storage::mark::Owners;
use crate::{Doing, io_failure, scoped_open};
use seedbed_host::archive::{ArchiveEntry, EntryKind, PARTS_MAX, Writer, is_taken_along, shown};
use seedbed_host::{HostError, IdRange};

/// The kernel has no longer attribute, and no longer list of them.
const ATTRIBUTE_BYTES_MAX: usize = 64 << 10;
/// A file whose holes are written as zeros may grow to so many times the room that it takes.
const ZEROS_RATIO_MAX: u64 = 8;

/// One tree on its way into an archive.
pub struct Packer<'a, W: Write> {
    archive: &'a mut Writer<W>,
    root: File,
    prefix: &'a Path,
    /// The numbers of the machine that its files may have instead of those of the container.
    shifted: Option<IdRange>,
    /// The first name in the archive of each file that has several.
    linked: BTreeMap<(u64, u64), PathBuf>,
    /// The devices and inodes of the files that are left out.
    skipped: BTreeSet<(u64, u64)>,
    left: Vec<PathBuf>,
    buffer: Vec<u8>,
}

impl<'a, W: Write> Packer<'a, W> {
    /// Packs files below `root` into the directory `prefix` of an archive.
    pub fn new(
        archive: &'a mut Writer<W>,
        root: &Path,
        prefix: &'a Path,
        shifted: Option<IdRange>,
    ) -> Result<Self, HostError> {
        let (root, buffer) = (File::open(root).doing("open", root)?, vec![0; ATTRIBUTE_BYTES_MAX]);
        Ok(Self {
            archive,
            root,
            prefix,
            shifted,
            linked: BTreeMap::new(),
            skipped: BTreeSet::new(),
            left: Vec::new(),
            buffer,
        })
    }

    /// Leaves out the file that a container with the root `top` has at a path, under all its names.
    pub fn leave_out(&mut self, top: &str, path: &Path) -> Result<(), HostError> {
        let flags = OFlags::PATH | OFlags::CLOEXEC;
        let find = || -> io::Result<Option<Metadata>> {
            let root = openat2(&self.root, top, flags, Mode::empty(), below())?;
            let scope = ResolveFlags::IN_ROOT | ResolveFlags::NO_MAGICLINKS;
            match scoped_open::open(&root, path, flags | OFlags::NOFOLLOW, Mode::empty(), scope) {
                Err(Errno::NOENT | Errno::NOTDIR | Errno::LOOP) => Ok(None),
                opened => File::from(opened?).metadata().map(Some),
            }
        };
        let found = find().doing("look at", path)?;
        self.skipped.extend(found.map(|found| (found.dev(), found.ino())));
        Ok(())
    }

    /// Adds what is at a path, with everything below it. The empty path is the root.
    pub fn add(&mut self, top: &str) -> Result<(), HostError> {
        self.left.push(PathBuf::from(top));
        while let Some(path) = self.left.pop() {
            let doing = || format!("pack `{}`", shown(path.as_os_str().as_encoded_bytes()));
            self.add_one(&path).map_err(|cause| io_failure(doing(), &cause))?;
        }
        Ok(())
    }

    fn add_one(&mut self, path: &Path) -> io::Result<()> {
        let flags = OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let handle = match openat2(&self.root, Path::new(".").join(path), flags, Mode::empty(), below()) {
            // It was removed or replaced since its directory was read.
            Err(Errno::NOENT | Errno::NOTDIR | Errno::LOOP) => return Ok(()),
            opened => File::from(opened?),
        };
        let found = handle.metadata()?;
        let itself = PathBuf::from(format!("/proc/self/fd/{}", handle.as_raw_fd()));
        let kind = match FileType::from_raw_mode(found.mode()) {
            FileType::Directory => return self.directory(path, &itself, &found),
            FileType::RegularFile if self.skipped.contains(&(found.dev(), found.ino())) => return Ok(()),
            FileType::RegularFile => return self.file(path, &itself, &found),
            FileType::Symlink => {
                EntryKind::Symlink(OsString::from_vec(readlinkat(&handle, "", Vec::new())?.into_bytes()).into())
            }
            FileType::Fifo => EntryKind::Fifo,
            FileType::CharacterDevice if found.rdev() == 0 => EntryKind::Device,
            // A socket is nothing without the program that listens at it.
            FileType::Socket => return Ok(()),
            _ if is_usual_device(path) => return Ok(()),
            _ => {
                return Err(io::Error::other(
                    "it is a device, which cannot be transferred to another machine: remove it",
                ));
            }
        };
        self.archive.begin(&self.entry(path, kind, &found))
    }

    fn directory(&mut self, path: &Path, itself: &Path, found: &Metadata) -> io::Result<()> {
        let attributes = self.attributes(&File::open(itself)?)?;
        self.archive.begin(&ArchiveEntry { attributes, ..self.entry(path, EntryKind::Directory, found) })?;
        let names = std::fs::read_dir(itself)?.map(|entry| Ok(entry?.file_name()));
        let mut names = names.collect::<io::Result<Vec<_>>>()?;
        names.sort();
        self.left.extend(names.iter().rev().map(|name| path.join(name)));
        Ok(())
    }

    fn file(&mut self, path: &Path, itself: &Path, found: &Metadata) -> io::Result<()> {
        if found.nlink() > 1 {
            let inode = (found.dev(), found.ino());
            if let Some(first) = self.linked.get(&inode) {
                return self.archive.begin(&self.entry(path, EntryKind::Hardlink(first.clone()), found));
            }
            self.linked.insert(inode, self.prefix.join(path));
        }
        let mut file = File::open(itself)?;
        let (attributes, parts) = (self.attributes(&file)?, parts(&file, found)?);
        let kind = EntryKind::File { size: found.len(), parts: parts.clone() };
        self.archive.begin(&ArchiveEntry { attributes, ..self.entry(path, kind, found) })?;
        for (from, length) in parts {
            file.seek(io::SeekFrom::Start(from))?;
            self.archive.content(&file, length)?;
        }
        Ok(())
    }

    fn entry(&self, path: &Path, kind: EntryKind, found: &Metadata) -> ArchiveEntry {
        let (uid, gid) = (unshifted(found.uid(), self.shifted), unshifted(found.gid(), self.shifted));
        let (mode, modified) = (found.mode() & 0o7777, found.mtime());
        ArchiveEntry { path: self.prefix.join(path), kind, uid, gid, mode, modified, attributes: Vec::new() }
    }

    fn attributes(&mut self, file: &File) -> io::Result<Vec<(String, Vec<u8>)>> {
        let length = flistxattr(file, &mut *self.buffer)?;
        let names = String::from_utf8_lossy(&self.buffer[..length]).into_owned();
        let mut attributes = Vec::new();
        for name in names.split('\0').filter(|name| is_taken_along(name)) {
            let length = match fgetxattr(file, name, &mut *self.buffer) {
                Err(Errno::NODATA) => continue,
                read => read?,
            };
            attributes.push((name.to_owned(), unshifted_attribute(name, &self.buffer[..length], self.shifted)));
        }
        Ok(attributes)
    }
}

fn unshifted(id: u32, shifted: Option<IdRange>) -> u32 {
    shifted.and_then(|ids| ids.inside(id)).unwrap_or(id)
}

/// Capabilities and access control lists name users, too.
fn unshifted_attribute(name: &str, value: &[u8], shifted: Option<IdRange>) -> Vec<u8> {
    let mut value = value.to_vec();
    if name == CAPABILITY && shifted.is_some() {
        return rights_for(&value, Owners::Inside).unwrap_or(value);
    }
    if name.starts_with("system.posix_acl_") {
        map_acl_ids(&mut value, |id| unshifted(id, shifted));
    }
    value
}

/// What of a file is no hole. A container can make a file of terabytes that takes no room.
fn parts(file: &File, found: &Metadata) -> io::Result<Vec<(u64, u64)>> {
    const BLOCK: u64 = 512;
    let size = found.len();
    if found.blocks().saturating_mul(BLOCK) >= size {
        return Ok(vec![(0, size)]);
    }
    let (mut parts, mut at) = (Vec::new(), 0);
    while at < size {
        let from = match seek(file, SeekFrom::Data(at)) {
            Ok(from) if from < size => from - from % BLOCK,
            Ok(_) | Err(Errno::NXIO) => break,
            Err(cause) => return Err(cause.into()),
        };
        // Readers take only so many parts, of which the end is one: the last has all the rest.
        let hole = if parts.len() + 2 < PARTS_MAX { seek(file, SeekFrom::Hole(from))? } else { size };
        at = hole.max(from + 1).next_multiple_of(BLOCK).min(size);
        if parts.len() + 2 >= PARTS_MAX && (at - from) / BLOCK > found.blocks().saturating_mul(ZEROS_RATIO_MAX) {
            return Err(io::Error::other("it has too many holes to be listed, and is too large to be filled up"));
        }
        parts.push((from, at - from));
    }
    Ok(parts)
}
