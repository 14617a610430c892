//! Finds programs that can still write to a volume whose disk was removed. Unmounting it closes none of their files, and leaves
//! the mounts that they have made of it.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rustix::fs::{
    AtFlags, CWD, FileType, FsWord, Mode, OFlags, ResolveFlags, StatVfsMountFlags, StatxFlags, makedev, openat2,
    statfs, statvfs, statx,
};

use crate::containers::cgroups::Cgroups;
use crate::containers::record;
use crate::mounts::{Subtree, has_writable_overlay};
use crate::{Doing as _, io_failure, volumes};
use seedbed_host::{HostError, VolumeId};

/// The type of an overlay in statfs(2).
const OVERLAY: FsWord = 0x794c_7630;
/// A busy container always has new processes.
const LISTINGS_MAX: u32 = 100;

/// A running container without this volume, in which a process can write to it.
pub fn lingering_user(state: &Path, volume: &VolumeId) -> Result<Option<String>, HostError> {
    let files = volumes::files_of(state, volume)?;
    let mut others = record::all(state)?;
    others.retain(|folder| folder.running().is_some() && !folder.started().is_some_and(|it| it.has_volume(volume)));
    if others.is_empty() || !files.is_dir() {
        return Ok(None);
    }
    let cgroups = Cgroups::new(Path::new("/"));
    for folder in others {
        let mut search = Search::new(&files, &folder.overlaid()).doing("open", &files)?;
        let processes = || folder.running().map(|it| cgroups.processes_in(it.init.pid)).unwrap_or_default();
        let doing = format!("read the open files of the container `{}`", folder.name);
        if search.any_may_write(processes).map_err(|cause| io_failure(doing, &cause))? {
            return Ok(Some(folder.name));
        }
    }
    Ok(None)
}

/// Whether one of the processes sees a writable overlay. Its upper layer may be on any disk: the kernel shows only the path
/// that was typed, which can lead through links and other mounts.
pub fn sees_overlay(processes: &[i32]) -> bool {
    let mut tables = processes.iter().filter_map(|pid| fs::read(format!("/proc/{pid}/mountinfo")).ok());
    tables.any(|table| has_writable_overlay(&table))
}

/// The search of one container for one volume.
struct Search {
    root: File,
    subtree: Subtree,
    /// Whether an overlay of the container may have its upper layer in the volume. Then every overlay counts.
    is_overlaid: bool,
    /// The mount namespaces and root directories whose mount tables were read.
    tables: BTreeSet<[PathBuf; 2]>,
}

impl Search {
    fn new(files: &Path, overlaid: &[(u64, u64)]) -> io::Result<Self> {
        let root = File::open(files)?;
        let is_overlaid = root.metadata().map(|it| overlaid.contains(&(it.dev(), it.ino())))?;
        Ok(Self { root, subtree: Subtree::of(files)?, is_overlaid, tables: BTreeSet::new() })
    }

    /// Lists the processes until none is new: one may have passed its files to a child, and ended.
    fn any_may_write(&mut self, processes: impl Fn() -> Vec<i32>) -> io::Result<bool> {
        let mut seen = BTreeSet::new();
        for _ in 0..LISTINGS_MAX {
            let new: Vec<i32> = processes().into_iter().filter(|pid| seen.insert(*pid)).collect();
            if new.is_empty() {
                break;
            }
            for pid in new {
                if self.process_may_write(pid)? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Threads share their files, but not always their working directory. The main thread may end before the others.
    fn process_may_write(&mut self, pid: i32) -> io::Result<bool> {
        let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
        let threads: Vec<PathBuf> = threads.map(|it| Path::new("/proc").join(it.file_name())).collect();
        if self.writes_through_any(threads.iter().map(|it| it.join("cwd"))) {
            return Ok(true);
        }
        for thread in threads {
            match self.thread_may_write(&thread) {
                Ok(true) => return Ok(true),
                _ if has_ended(&thread) => {}
                answer => return answer,
            }
        }
        Ok(false)
    }

    fn thread_may_write(&mut self, thread: &Path) -> io::Result<bool> {
        let names = [fs::read_link(thread.join("ns/mnt"))?, fs::read_link(thread.join("root"))?];
        if !self.tables.contains(&names) {
            let table = fs::read(thread.join("mountinfo"))?;
            if self.subtree.is_writable_in(&table) || (self.is_overlaid && has_writable_overlay(&table)) {
                return Ok(true);
            }
            self.tables.insert(names);
        }
        let open = fs::read_dir(thread.join("fd"))?.chain(fs::read_dir(thread.join("map_files"))?);
        Ok(self.writes_through_any(open.flatten().map(|it| it.path()).chain([thread.join("root")])))
    }

    /// A link that cannot be followed was closed meanwhile.
    fn writes_through_any(&self, mut links: impl Iterator<Item = PathBuf>) -> bool {
        links.any(|link| self.writes_through(&link).unwrap_or(false))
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
        Ok(is_writable
            && (self.holds(&path, identity) || (self.is_overlaid && statfs(link)?.f_type == OVERLAY))
            && !statvfs(link)?.f_flag.contains(StatVfsMountFlags::RDONLY))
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
    use std::io::Read as _;
    use std::process::{Command, Stdio};

    use super::*;
    use crate::lab::Lab;

    /// Python's module `mmap` would keep a copy of the descriptor.
    const MAPPER: &str = "import ctypes, os, sys
with open(sys.argv[1], sys.argv[2]) as file:
    assert ctypes.CDLL(None).mmap(None, ctypes.c_long(64), 1, 1, file.fileno(), ctypes.c_long(0)) != -1
os.write(1, b'!')
sys.stdin.read()";

    #[test]
    fn a_mapped_file_counts_after_its_descriptor_is_closed() {
        let Some(lab) = Lab::open(&["python3"]) else { return };
        let (files, data) = (lab.path("files"), lab.path("files/data"));
        fs::create_dir(&files).expect("made");
        fs::write(&data, [0; 64]).expect("written");
        for (mode, is_writable) in [("rb", false), ("r+b", true)] {
            let mut python = Command::new("python3");
            python.args(["-c", MAPPER]).arg(&data).arg(mode).stdin(Stdio::piped()).stdout(Stdio::piped());
            let mut child = python.spawn().expect("it runs");
            child.stdout.take().expect("piped").read_exact(&mut [0]).expect("mapped");
            let found = Search::new(&files, &[]).expect("opened").process_may_write(child.id().cast_signed());
            child.wait().expect("it ends with its input");
            assert_eq!(found.expect("read"), is_writable);
        }
    }
}
