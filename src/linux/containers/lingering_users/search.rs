//! Reads what the processes of a container hold: directories, open files and mount namespaces.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rustix::fs::{
    AtFlags, CWD, FileType, Mode, OFlags, ResolveFlags, StatVfsMountFlags, Statx, StatxFlags, makedev, openat2, statfs,
    statvfs, statx,
};

use super::access::{GuestProcess, WriteAccess};
use crate::mounts::{MountTable, Subtree};

/// How many mount namespaces can lie between a process and a mount.
const NESTING_MAX: u32 = 8;
const HANDLE: OFlags = OFlags::PATH.union(OFlags::CLOEXEC);

/// The search of one container for one volume.
pub struct ProcessSearch {
    root: File,
    subtree: Subtree,
    /// The sources of the disks that the container has had since its start.
    sources: Vec<(u64, u64)>,
    /// Whether the volume is among those. Then whatever may lead to it counts too.
    has_had_volume: bool,
    /// The device of all namespaces.
    nsfs: u64,
    /// The inodes of the namespaces that were read, and the ids of their mounts.
    namespaces: BTreeSet<u64>,
    mounts: BTreeSet<u64>,
    /// The links to files and directories whose mounts were in none of those.
    unplaced: Vec<PathBuf>,
    /// The files on detached mounts. Their paths do not tell whether they are in the volume.
    detached_files: Vec<(u64, u64)>,
    /// The first failure to read. A writer that is found after it is the better answer.
    failure: Option<WriteAccess>,
}

impl ProcessSearch {
    pub fn new(files: &Path, sources: Vec<(u64, u64)>) -> io::Result<Self> {
        let (root, table, own) = (File::open(files)?, MountTable::own()?, fs::metadata("/proc/thread-self/ns/mnt")?);
        let mut search = Self {
            root,
            subtree: table.subtree(files)?,
            has_had_volume: sources.contains(&identity(&inspect(files)?)),
            sources,
            nsfs: own.dev(),
            namespaces: BTreeSet::new(),
            mounts: BTreeSet::new(),
            unplaced: Vec::new(),
            detached_files: Vec::new(),
            failure: None,
        };
        // A command of `exec` joins the control group before it leaves the daemon's mounts.
        search.namespaces.insert(own.ino());
        search.mounts.extend(table.rows().map(|row| row.id));
        Ok(search)
    }

    /// Fails if one of these processes may write to the volume. Returns the files that they have open on detached mounts.
    pub fn run(mut self, processes: &[i32]) -> Result<Vec<(u64, u64)>, WriteAccess> {
        for pid in processes {
            let mut links = self.list(format!("/proc/{pid}/map_files").as_ref());
            for thread in self.list(format!("/proc/{pid}/task").as_ref()) {
                for name in ["ns/mnt", "root", "cwd"] {
                    links.push(thread.join(name));
                }
                if !shares_descriptors(*pid, &thread) {
                    links.append(&mut self.list(&thread.join("fd")));
                }
            }
            self.check_each(&links, Self::check_link)?;
        }
        let unplaced = std::mem::take(&mut self.unplaced);
        self.check_each(&unplaced, Self::check_unplaced)?;
        self.failure.map_or(Ok(self.detached_files), Err)
    }

    fn list(&mut self, directory: &Path) -> Vec<PathBuf> {
        let mut paths = Vec::new();
        let mut read = || {
            for entry in fs::read_dir(directory)? {
                paths.push(entry?.path());
            }
            Ok(())
        };
        if let Err(WriteAccess::Unknown(cause)) = read() {
            self.note_failure(directory, &cause);
        }
        paths
    }

    fn check_each(
        &mut self,
        links: &[PathBuf],
        check: fn(&mut Self, &Path) -> Result<(), WriteAccess>,
    ) -> Result<(), WriteAccess> {
        for link in links {
            match check(self, link) {
                Err(WriteAccess::Unknown(cause)) => self.note_failure(link, &cause),
                checked => checked?,
            }
        }
        Ok(())
    }

    /// What has ended or was closed holds nothing.
    fn note_failure(&mut self, path: &Path, cause: &str) {
        if self.failure.is_none() && !matches!(inspect(path), Err(rustix::io::Errno::NOENT)) {
            self.failure = Some(WriteAccess::Unknown(format!("cannot read {}: {cause}", GuestProcess::of(path))));
        }
    }

    fn check_link(&mut self, link: &Path) -> Result<(), WriteAccess> {
        let found = inspect(link)?;
        if identity(&found).0 == self.nsfs {
            return self.check_namespace(link, &rustix::fs::open(link, HANDLE, Mode::empty())?, found.stx_ino, 0);
        }
        let kind = FileType::from_raw_mode(found.stx_mode.into());
        // A descriptor can be opened again for writing. A mapping has the mode of its link.
        let is_writable = kind.is_dir()
            || kind.is_file() && (is_descriptor(link) || link.symlink_metadata()?.mode() & Mode::WUSR.bits() != 0);
        if is_writable && self.holds(&fs::read_link(link)?, identity(&found)) && !is_read_only(link)? {
            return Err(WriteAccess::Program(GuestProcess::of(link)));
        }
        if self.has_had_volume && is_writable && !self.mounts.contains(&found.stx_mnt_id) {
            self.unplaced.push(link.to_owned());
        }
        // systemd stores the network namespaces and the locks of its services in sockets, for as long as they run.
        if self.has_had_volume
            && kind.is_socket()
            && has_descriptors_queued(link)?
            && !GuestProcess::of(link).is_systemd()
        {
            return Err(WriteAccess::InTransit(GuestProcess::of(link)));
        }
        Ok(())
    }

    /// `holder` is the link that has led to it.
    fn check_namespace(
        &mut self,
        holder: &Path,
        handle: &OwnedFd,
        inode: u64,
        nesting: u32,
    ) -> Result<(), WriteAccess> {
        if self.namespaces.contains(&inode) {
            return Ok(());
        }
        let link = PathBuf::from(format!("/proc/self/fd/{}", handle.as_raw_fd()));
        if identity(&inspect(&link)?) != (self.nsfs, inode) || nesting > NESTING_MAX {
            let cause = format!("a mount namespace is covered by a mount, or nested in more than {NESTING_MAX} others");
            return Err(WriteAccess::Unknown(cause));
        }
        let entered = MountTable::of_namespace(&File::open(link)?)?;
        self.namespaces.insert(inode);
        let Some((table, root)) = entered else { return Ok(()) };
        for row in table.rows() {
            self.mounts.insert(row.id);
            if self.subtree.is_writable_through(&row) {
                return Err(WriteAccess::Mount(row.mount_point(), GuestProcess::of(holder)));
            }
            if self.has_had_volume && row.is_writable_overlay() {
                return Err(WriteAccess::Overlay(row.mount_point(), GuestProcess::of(holder)));
            }
        }
        for row in table.rows() {
            if let Some(inode) = row.mount_namespace().filter(|_| self.has_had_volume) {
                self.check_namespace(holder, &open_below(&root, &row.mount_point())?, inode, nesting + 1)?;
            }
        }
        Ok(())
    }

    /// Checks a link once all mount tables are read. A directory is harmless on another disk that was removed.
    fn check_unplaced(&mut self, link: &Path) -> Result<(), WriteAccess> {
        let found = inspect(link)?;
        if self.mounts.contains(&found.stx_mnt_id) || is_read_only(link)? {
            return Ok(());
        }
        if FileType::from_raw_mode(found.stx_mode.into()).is_file() {
            if statfs(link)?.f_type == libc::OVERLAYFS_SUPER_MAGIC {
                return Err(WriteAccess::DetachedMount(GuestProcess::of(link)));
            }
            // Shared memory has no name, and a deleted file does not move.
            self.detached_files.extend((found.stx_nlink > 0).then_some(identity(&found)));
            return Ok(());
        }
        let top = identity(&inspect(&link.join("../".repeat(fs::read_link(link)?.components().count())))?);
        match self.sources.contains(&top) && !self.holds(Path::new("/"), top) {
            true => Ok(()),
            false => Err(WriteAccess::DetachedMount(GuestProcess::of(link))),
        }
    }

    /// The path in a link ends with the file's path in its volume, if all of that is or was mounted.
    fn holds(&self, path: &Path, identity: (u64, u64)) -> bool {
        let mut rest = path.components();
        while rest.next().is_some() {
            let found = open_below(&self.root, &Path::new(".").join(&rest)).map(File::from);
            if found.is_ok_and(|file| file.metadata().is_ok_and(|it| (it.dev(), it.ino()) == identity)) {
                return true;
            }
        }
        false
    }
}

/// Asks for no field, and gets what the kernel has cached: the file system may not answer, or refuse the host's root.
fn inspect(path: &Path) -> rustix::io::Result<Statx> {
    statx(CWD, path, AtFlags::STATX_DONT_SYNC, StatxFlags::empty())
}

fn identity(file: &Statx) -> (u64, u64) {
    (makedev(file.stx_dev_major, file.stx_dev_minor), file.stx_ino)
}

fn open_below(root: &File, path: &Path) -> rustix::io::Result<OwnedFd> {
    openat2(root, path, HANDLE, Mode::empty(), ResolveFlags::IN_ROOT | ResolveFlags::NO_SYMLINKS)
}

fn is_read_only(link: &Path) -> rustix::io::Result<bool> {
    Ok(statvfs(link)?.f_flag.contains(StatVfsMountFlags::RDONLY))
}

fn is_descriptor(link: &Path) -> bool {
    link.parent().is_some_and(|directory| directory.ends_with("fd"))
}

fn has_descriptors_queued(socket: &Path) -> io::Result<bool> {
    // Packet sockets can be mapped, and carry no descriptors.
    if !is_descriptor(socket) {
        return Ok(false);
    }
    let info = fs::read_to_string(socket.to_string_lossy().replace("/fd/", "/fdinfo/"))?;
    Ok(info.contains("scm_fds:") && !info.contains("scm_fds: 0\n"))
}

/// Whether a thread other than the main one has the descriptors of that, as almost all do.
#[expect(unsafe_code, reason = "no crate in use here knows this system call")]
fn shares_descriptors(pid: i32, thread: &Path) -> bool {
    const KCMP_FILES: libc::c_int = 2;
    let id: i32 = thread.file_name().and_then(|name| name.to_str()?.parse().ok()).unwrap_or(pid);
    // SAFETY: the call compares two threads, and touches no memory.
    id != pid && unsafe { libc::syscall(libc::SYS_kcmp, pid, id, KCMP_FILES, 0_usize, 0_usize) } == 0
}
