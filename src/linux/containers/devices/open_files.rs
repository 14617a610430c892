//! Finds programs that can still write to a volume whose disk was removed. Unmounting it closes none of their files, and leaves
//! the mounts that they have made of it.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rustix::fs::{
    AtFlags, CWD, FileType, Mode, OFlags, ResolveFlags, StatVfsMountFlags, StatxFlags, makedev, openat2, statvfs, statx,
};

use crate::containers::cgroups::Cgroups;
use crate::containers::record;
use crate::mounts::Subtree;
use crate::{Doing as _, io_failure, volumes};
use seedbed_host::{HostError, VolumeId};

/// A running container without this volume, in which a process can write to it.
pub fn lingering_user(state: &Path, volume: &VolumeId) -> Result<Option<String>, HostError> {
    let files = volumes::files_of(state, volume)?;
    let mut others = record::all(state)?;
    others.retain(|folder| folder.running().is_some() && !folder.started().is_some_and(|it| it.has_volume(volume)));
    if others.is_empty() || !files.is_dir() {
        return Ok(None);
    }
    let (mut search, cgroups) = (Search::new(&files).doing("open", &files)?, Cgroups::new(Path::new("/")));
    for folder in others {
        for pid in folder.running().map(|it| cgroups.processes_in(it.init.pid)).unwrap_or_default() {
            let doing = || format!("read the open files of the process {pid} in the container `{}`", folder.name);
            if search.process_may_write(pid).map_err(|cause| io_failure(doing(), &cause))? {
                return Ok(Some(folder.name));
            }
        }
    }
    Ok(None)
}

struct Search {
    root: File,
    subtree: Subtree,
    /// The mount namespaces and root directories whose mount tables were read.
    tables: BTreeSet<[PathBuf; 2]>,
}

impl Search {
    fn new(files: &Path) -> io::Result<Self> {
        Ok(Self { root: File::open(files)?, subtree: Subtree::of(files)?, tables: BTreeSet::new() })
    }

    /// Asks the first thread that has not ended: the main thread may end before the others.
    fn process_may_write(&mut self, pid: i32) -> io::Result<bool> {
        for thread in fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten() {
            let thread = Path::new("/proc").join(thread.file_name());
            match self.thread_may_write(&thread) {
                Err(_) if has_ended(&thread) => {}
                answer => return answer,
            }
        }
        Ok(false)
    }

    fn thread_may_write(&mut self, thread: &Path) -> io::Result<bool> {
        let table = [fs::read_link(thread.join("ns/mnt"))?, fs::read_link(thread.join("root"))?];
        if !self.tables.contains(&table) {
            if self.subtree.is_writable_in(&fs::read(thread.join("mountinfo"))?) {
                return Ok(true);
            }
            self.tables.insert(table);
        }
        let open = fs::read_dir(thread.join("fd"))?.chain(fs::read_dir(thread.join("map_files"))?);
        let mut links = open.flatten().map(|it| it.path()).chain(["cwd", "root"].map(|it| thread.join(it)));
        // A link that cannot be followed was closed meanwhile.
        Ok(links.any(|link| self.writes_through(&link).unwrap_or(false)))
    }

    /// Whether a link of `/proc` leads to a directory of the volume, or to a file there that is open for writing.
    fn writes_through(&self, link: &Path) -> io::Result<bool> {
        let path = fs::read_link(link)?;
        if !path.is_absolute() {
            return Ok(false);
        }
        // It may be on a file system that does not answer.
        let open = statx(CWD, link, AtFlags::STATX_DONT_SYNC, StatxFlags::TYPE | StatxFlags::INO)?;
        let identity = (makedev(open.stx_dev_major, open.stx_dev_minor), open.stx_ino);
        // The mode of the link is that of the open file.
        let is_writable = FileType::from_raw_mode(open.stx_mode.into()).is_dir()
            || link.symlink_metadata()?.mode() & Mode::WUSR.bits() != 0;
        Ok(is_writable && self.holds(&path, identity) && !statvfs(link)?.f_flag.contains(StatVfsMountFlags::RDONLY))
    }

    /// The path in a link ends with the file's path in its volume, wherever that is or was mounted.
    fn holds(&self, path: &Path, identity: (u64, u64)) -> bool {
        let (flags, resolve) = (OFlags::PATH | OFlags::CLOEXEC, ResolveFlags::BENEATH | ResolveFlags::NO_SYMLINKS);
        let mut rest = path.components();
        while rest.next().is_some() {
            let found = openat2(&self.root, Path::new(".").join(&rest), flags, Mode::empty(), resolve).map(File::from);
            if found.is_ok_and(|file| file.metadata().is_ok_and(|it| (it.dev(), it.ino()) == identity)) {
                return true;
            }
        }
        false
    }
}

/// A thread that is ending gives up its root directory before its namespaces.
fn has_ended(thread: &Path) -> bool {
    fs::read_link(thread.join("root")).is_err_and(|cause| cause.kind() == io::ErrorKind::NotFound || !thread.exists())
}

#[cfg(test)]
mod tests {
    use std::os::fd::AsRawFd as _;

    use super::*;
    use crate::lab::Lab;

    #[test]
    #[expect(unsafe_code, reason = "only the system call maps a file without keeping its descriptor")]
    fn a_mapped_file_counts_after_its_descriptor_is_closed() {
        let Some(lab) = Lab::open(&[]) else { return };
        let (files, pid) = (lab.path("files"), std::process::id().cast_signed());
        fs::create_dir(&files).expect("made");
        fs::write(files.join("data"), [0; 64]).expect("written");
        let may_write = || Search::new(&files).expect("opened").process_may_write(pid).expect("read");
        for is_writable in [false, true] {
            let file = File::options().read(true).write(is_writable).open(files.join("data")).expect("opened");
            // SAFETY: the kernel chooses the address, and nothing reads the memory.
            let at =
                unsafe { libc::mmap(std::ptr::null_mut(), 64, libc::PROT_READ, libc::MAP_SHARED, file.as_raw_fd(), 0) };
            assert_ne!(at, libc::MAP_FAILED);
            drop(file);
            assert_eq!(may_write(), is_writable);
            // SAFETY: it was mapped above.
            assert_eq!(unsafe { libc::munmap(at, 64) }, 0);
        }
        assert!(!may_write());
    }
}
