//! What SFTP does with files beyond the file API. Paths are resolved, and rights taken, in the same way.

use std::fs::File;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::path::Path;

use rustix::fs::{
    AtFlags, CWD, FileType, Gid, Mode, OFlags, Timespec, Timestamps, Uid, chmodat, chownat, fstat, ftruncate, linkat,
    renameat, symlinkat, unlinkat, utimensat,
};
use rustix::io::{Errno, Result};
use rustix::thread::CapabilitySet;

use super::packet::AttributeChanges;
use crate::containers::inside::{Belongings, Inside, again, is_of_the_kernel};
use crate::namespaces::use_rights;

/// Clients ask for the mode that a program would give to open(2) or mkdir(2).
const UMASK: u32 = 0o022;

impl Inside {
    /// The same files, for another thread.
    pub(super) fn duplicate(&self) -> std::io::Result<Self> {
        Ok(Self { root: self.root.try_clone()?, ids: self.ids.clone(), disks: self.disks.clone(), ..*self })
    }

    /// What is at a path, without opening it.
    pub(super) fn locate(&self, path: &Path, flags: OFlags) -> Result<OwnedFd> {
        self.open(path, OFlags::PATH | flags, Mode::empty())
    }

    /// Leaves this thread the rights that the container's root has over all of these files.
    pub(super) fn take_rights_over_all(&self, files: &[&OwnedFd]) -> Result<()> {
        for file in files.iter().filter(|_| self.has_mounts) {
            if !self.take_rights_over(file)? {
                return use_rights(CapabilitySet::empty());
            }
        }
        Ok(())
    }

    /// Opens a regular file or a directory. Nothing else is opened: a device or a pipe might never answer.
    pub(super) fn open_file(&self, path: &Path, flags: OFlags, mode: Option<u32>) -> Result<OwnedFd> {
        if flags != OFlags::RDONLY {
            self.refuse_hidden(path)?;
        }
        let creating = OFlags::CREATE | OFlags::EXCL;
        match self.locate(path, if flags.contains(creating) { OFlags::NOFOLLOW } else { OFlags::empty() }) {
            Ok(_) if flags.contains(creating) => Err(Errno::EXIST),
            // The client of Incus opens a directory like a file before it lists it.
            Ok(found) if flags == OFlags::RDONLY && must_be_regular(&found) == Err(Errno::ISDIR) => {
                again(&found, flags).map(OwnedFd::from)
            }
            Ok(found) => reopen(&found, flags.difference(creating)).map(OwnedFd::from),
            Err(Errno::NOENT) if flags.contains(OFlags::CREATE) => {
                let file = self.open(path, flags | OFlags::NONBLOCK | OFlags::NOCTTY, Mode::RUSR | Mode::WUSR)?;
                must_be_regular(&file)?;
                self.give(&file, masked(mode).or_usual(0o644, true))?;
                Ok(file)
            }
            Err(cause) => Err(cause),
        }
    }

    /// Opens a directory for reading.
    pub(super) fn open_directory(&self, path: &Path) -> Result<OwnedFd> {
        again(&self.locate(path, OFlags::DIRECTORY)?, OFlags::RDONLY).map(OwnedFd::from)
    }

    /// Makes a directory where nothing is.
    pub(super) fn new_directory(&self, path: &Path, mode: Option<u32>) -> Result<()> {
        match self.locate(path, OFlags::NOFOLLOW) {
            Ok(_) => Err(Errno::EXIST),
            Err(_) => self.make_directory(path, masked(mode)),
        }
    }

    pub(super) fn remove_directory(&self, path: &Path) -> Result<()> {
        let (parent, name) = self.parent(path)?;
        unlinkat(parent, name, AtFlags::REMOVEDIR)
    }

    pub(super) fn new_symlink(&self, target: &Path, path: &Path) -> Result<()> {
        self.refuse_hidden_link(path)?;
        let (parent, name) = self.parent(path)?;
        symlinkat(target, parent, name)
    }

    pub(super) fn new_hard_link(&self, old: &Path, new: &Path) -> Result<()> {
        self.refuse_hidden_link(new)?;
        let (file, (parent, name)) = (self.locate(old, OFlags::NOFOLLOW)?, self.parent(new)?);
        self.take_rights_over_all(&[&file, &parent])?;
        linkat(CWD, own_path(&file), parent, name, AtFlags::SYMLINK_FOLLOW)
    }

    /// As in LXD, what has the new name is replaced.
    pub(super) fn rename(&self, old: &Path, new: &Path) -> Result<()> {
        self.refuse_hidden_rename(old, new)?;
        let ((from, old), (to, new)) = (self.parent(old)?, self.parent(new)?);
        self.take_rights_over_all(&[&from, &to])?;
        renameat(from, old, to, new)
    }

    /// Changes a file over which this thread has taken its rights.
    pub(super) fn change(&self, file: &OwnedFd, changes: AttributeChanges) -> Result<()> {
        if let Some(size) = changes.size {
            ftruncate(reopen(file, OFlags::WRONLY)?, size)?;
        }
        // A new owner clears the set-user-ID bit, so the mode comes after it. -1 keeps an id, as in chown(2).
        if let Some((uid, gid)) = changes.owner {
            let [uid, gid] = [uid, gid].map(|id| Some(id).filter(|id| *id != u32::MAX));
            let (uid, gid) = self.outside(uid, gid)?;
            chownat(file, "", uid.map(Uid::from_raw), gid.map(Gid::from_raw), AtFlags::EMPTY_PATH)?;
        }
        if let Some(mode) = changes.mode {
            chmodat(CWD, own_path(file), Mode::from_raw_mode(mode & 0o7777), AtFlags::empty())?;
        }
        let Some((accessed, modified)) = changes.times else { return Ok(()) };
        let time = |seconds: u32| Timespec { tv_sec: seconds.into(), tv_nsec: 0 };
        let times = Timestamps { last_access: time(accessed), last_modification: time(modified) };
        utimensat(CWD, own_path(file), &times, AtFlags::empty())
    }
}

fn masked(mode: Option<u32>) -> Belongings {
    Belongings { mode: mode.map(|mode| mode & !UMASK), ..Belongings::default() }
}

fn reopen(found: &OwnedFd, flags: OFlags) -> Result<File> {
    must_be_regular(found).and_then(|()| again(found, flags | OFlags::NONBLOCK))
}

fn must_be_regular(file: &OwnedFd) -> Result<()> {
    match FileType::from_raw_mode(fstat(file)?.st_mode) {
        FileType::RegularFile if !is_of_the_kernel(file)? => Ok(()),
        FileType::Directory => Err(Errno::ISDIR),
        _ => Err(Errno::NXIO),
    }
}

/// A path that leads to this very file, whatever has become of its name.
fn own_path(file: &OwnedFd) -> String {
    format!("/proc/self/fd/{}", file.as_raw_fd())
}
