//! The files of a container, as it sees them itself while it runs, and as they are on disk while it does not. The kernel resolves
//! every path within the container's root: no link leads out.

pub mod sftp;
mod unmounted_disks;
pub mod upload;

use std::ffi::OsStr;
use std::fs::File;
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::{Component, Path, PathBuf};

use rustix::fs::{
    AtFlags, CWD, FileType, Gid, Mode, OFlags, ResolveFlags, Stat, Uid, chownat, fchmod, fchown, fstat, fstatfs,
    mkdirat, mknodat, openat, readlinkat, statat, symlinkat, unlinkat,
};
use rustix::io::Errno;
use rustix::mount::{UnmountFlags, unmount};
use rustix::thread::{CapabilitySet, set_thread_groups};

use crate::io_failure;
use crate::namespaces::{make_files_as, use_rights};
use crate::process_ids::ContainerIds;
use crate::scoped_open;
use seedbed_host::{Account, FileAttributes, HostError, IdRange};
use seedbed_model::ReasonCode;
use unmounted_disks::{UNMOUNTED, UNMOUNTED_CAUSE};

/// The root of a container, and whose its files are.
pub struct Inside {
    root: OwnedFd,
    /// The numbers of the machine that stand for those of the container; `None` where they are the same.
    ids: Option<ContainerIds>,
    /// Whether files of the machine and of the kernel are mounted below the root.
    has_mounts: bool,
    /// The paths of the disks below which nothing may be written unless they are mounted.
    disks: Vec<PathBuf>,
}

/// What is at a path.
pub enum Found {
    /// A file, open for reading.
    File(File, u64),
    /// The names in a directory.
    Directory(Vec<String>),
    /// Where a link leads.
    Symlink(String),
}

/// What is to belong to a file. `None` stays as it is.
#[derive(Clone, Copy, Debug, Default)]
pub struct Belongings {
    /// The owner's number in the container.
    pub uid: Option<u32>,
    /// The group's number in the container.
    pub gid: Option<u32>,
    /// The lower 12 bits of the mode.
    pub mode: Option<u32>,
}

/// Files that are no files: reading one might never end.
const SPECIAL: &str = "it is neither a file nor a directory nor a link";

/// What the root of a container may do with the files of its users.
const OVER_FILES: CapabilitySet =
    CapabilitySet::CHOWN.union(CapabilitySet::DAC_OVERRIDE).union(CapabilitySet::FOWNER).union(CapabilitySet::FSETID);

impl Inside {
    /// The files below a root. `ids` are those that its owners have where this program sees them.
    pub fn new(root: &Path, ids: Option<IdRange>) -> rustix::io::Result<Self> {
        let flags = OFlags::PATH | OFlags::DIRECTORY | OFlags::CLOEXEC;
        Ok(Self {
            root: openat(CWD, root, flags, Mode::empty())?,
            ids: ids.map(ContainerIds::of_range),
            has_mounts: false,
            disks: Vec::new(),
        })
    }

    /// The files of a container that runs. Not all of them are its own.
    pub fn running(root: &Path, ids: IdRange) -> rustix::io::Result<Self> {
        let opened = Self::new(root, Some(ids))?;
        // The root is that of a process, whose map also has `raw.idmap`.
        let whole = root.parent().and_then(|process| ContainerIds::of_process(process).ok());
        Ok(Self { has_mounts: true, ids: whole.or(opened.ids), ..opened })
    }

    /// Does something with the files, as the container's root would, on a thread of its own: nobody else is to have that right.
    pub async fn with<T: Send + 'static>(
        self,
        doing: String,
        work: impl FnOnce(&Self) -> rustix::io::Result<T> + Send + 'static,
    ) -> Result<T, HostError> {
        let (answer, answered) = tokio::sync::oneshot::channel();
        let thread = std::thread::Builder::new().name("container-files".to_owned());
        // Boxed, so that the code that starts a thread is compiled once.
        let job: Box<dyn FnOnce() + Send> = Box::new(move || {
            let result = act_as(self.ids.as_ref()).and_then(|()| work(&self));
            let _nobody_waits = answer.send(result);
        });
        thread.spawn(job).map_err(|cause| io_failure(&doing, &cause))?;
        let result = answered.await.map_err(|cause| HostError::transient(&doing, ReasonCode::Panicked, cause))?;
        result.map_err(|cause| failure(doing, cause))
    }

    /// What is at a path. A link there is not followed.
    pub fn read(&self, path: &Path) -> rustix::io::Result<(FileAttributes, Found)> {
        let found = self.open(path, OFlags::PATH | OFlags::NOFOLLOW, Mode::empty())?;
        let stat = fstat(&found)?;
        let content = match FileType::from_raw_mode(stat.st_mode) {
            FileType::RegularFile => {
                Found::File(again(&found, OFlags::RDONLY)?, u64::try_from(stat.st_size).unwrap_or(0))
            }
            FileType::Directory => Found::Directory(names(&again(&found, OFlags::RDONLY)?)?),
            FileType::Symlink => Found::Symlink(readlinkat(&found, "", Vec::new())?.to_string_lossy().into_owned()),
            _ => return Err(Errno::NXIO),
        };
        Ok((self.attributes(&stat), content))
    }

    /// Opens a file for writing; makes it when it is not there. Its content stays.
    fn write(&self, path: &Path, belongings: Belongings) -> rustix::io::Result<File> {
        let is_new = matches!(self.open(path, OFlags::PATH, Mode::empty()), Err(Errno::NOENT));
        // Neither waits for the other end of a pipe, nor becomes the terminal of this program.
        let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::NONBLOCK | OFlags::NOCTTY;
        let file = self.open(path, flags, Mode::RUSR | Mode::WUSR)?;
        if FileType::from_raw_mode(fstat(&file)?.st_mode) != FileType::RegularFile || is_of_the_kernel(&file)? {
            return Err(Errno::NXIO);
        }
        self.give(&file, belongings.or_usual(0o644, is_new))?;
        Ok(file.into())
    }

    /// Makes a directory; one that is there stays.
    pub fn make_directory(&self, path: &Path, belongings: Belongings) -> rustix::io::Result<()> {
        self.refuse_hidden_directory(path)?;
        let (parent, name) = self.parent(path)?;
        let made = mkdirat(&parent, name, Mode::RWXU);
        let is_new = !matches!(made, Err(Errno::EXIST));
        if is_new {
            made?;
        }
        let directory = self.open(path, OFlags::RDONLY | OFlags::DIRECTORY, Mode::empty())?;
        self.give(&directory, belongings.or_usual(0o755, is_new))
    }

    /// Makes a link; one that is there, or a file, is replaced.
    pub fn link(&self, path: &Path, to: &str, belongings: Belongings) -> rustix::io::Result<()> {
        self.refuse_hidden_link(path)?;
        let (parent, name) = self.parent(path)?;
        match unlinkat(&parent, name, AtFlags::empty()) {
            Ok(()) | Err(Errno::NOENT) => {}
            other => return other,
        }
        symlinkat(to, &parent, name)?;
        let (uid, gid) = self.outside(belongings.uid, belongings.gid)?;
        chownat(&parent, name, uid.map(Uid::from_raw), gid.map(Gid::from_raw), AtFlags::SYMLINK_NOFOLLOW)
    }

    /// Removes a file, a link or an empty directory.
    pub fn remove(&self, path: &Path) -> rustix::io::Result<()> {
        let (parent, name) = self.parent(path)?;
        let found = statat(&parent, name, AtFlags::SYMLINK_NOFOLLOW)?;
        let is_directory = FileType::from_raw_mode(found.st_mode) == FileType::Directory;
        unlinkat(&parent, name, if is_directory { AtFlags::REMOVEDIR } else { AtFlags::empty() })
    }

    /// The file or directory on which a disk is to be mounted. It is made if it is not there, with the directories on the way.
    pub fn mount_point(&self, path: &Path, is_file: bool) -> rustix::io::Result<OwnedFd> {
        let is_missing = |path: &&Path| matches!(self.open(path, OFlags::PATH, Mode::empty()), Err(Errno::NOENT));
        for missing in path.ancestors().take_while(is_missing).collect::<Vec<_>>().into_iter().rev() {
            // Nothing is changed once it is made: by then the container may have put something else there.
            let (parent, name) = self.parent(missing)?;
            match is_file && missing == path {
                true => mknodat(parent, name, FileType::RegularFile, Mode::from_raw_mode(0o644), 0)?,
                false => mkdirat(parent, name, Mode::from_raw_mode(0o755))?,
            }
        }
        let wanted = if is_file { OFlags::empty() } else { OFlags::DIRECTORY };
        let place = self.open(path, OFlags::PATH | OFlags::NOFOLLOW | wanted, Mode::empty())?;
        if is_file && FileType::from_raw_mode(fstat(&place)?.st_mode).is_dir() { Err(Errno::ISDIR) } else { Ok(place) }
    }

    /// Unmounts the file with this device and inode from a path; what the container has mounted there itself stays. This thread
    /// must have entered the container's mounts.
    pub fn unmount(&self, path: &Path, source: (u64, u64)) -> rustix::io::Result<()> {
        let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else { return Ok(()) };
        let unmounted = self.resolve(parent, OFlags::PATH | OFlags::DIRECTORY, Mode::empty()).and_then(|parent| {
            let found = statat(&parent, name, AtFlags::SYMLINK_NOFOLLOW)?;
            if (found.st_dev, found.st_ino) != source {
                return Ok(());
            }
            rustix::process::fchdir(parent)?;
            unmount(name, UnmountFlags::DETACH | UnmountFlags::NOFOLLOW)
        });
        match unmounted {
            Err(Errno::NOENT | Errno::NOTDIR | Errno::LOOP) => Ok(()),
            other => other,
        }
    }

    /// Opens a file, and leaves this thread the rights that the container's root has over it.
    fn open(&self, path: &Path, flags: OFlags, mode: Mode) -> rustix::io::Result<OwnedFd> {
        if !self.has_mounts {
            return self.resolve(path, flags, mode);
        }
        match self.find(path, OFlags::PATH | (flags & (OFlags::NOFOLLOW | OFlags::DIRECTORY))) {
            Ok(found) if flags.contains(OFlags::PATH) => Ok(found),
            Ok(found) => again(&found, flags.difference(OFlags::CREATE)).map(OwnedFd::from),
            Err(Errno::NOENT) if flags.contains(OFlags::CREATE) => self.create(path, flags, mode),
            Err(cause) => Err(cause),
        }
    }

    /// A way through a closed directory may lead to the container's own files only: the directory may be the machine's.
    fn find(&self, path: &Path, flags: OFlags) -> rustix::io::Result<OwnedFd> {
        let with = |rights: CapabilitySet| use_rights(rights).and_then(|()| self.resolve(path, flags, Mode::empty()));
        let (found, is_open_way) = match with(CapabilitySet::empty()) {
            Err(Errno::ACCESS) => (with(OVER_FILES)?, false),
            found => (found?, true),
        };
        if self.take_rights_over(&found)? || is_open_way { Ok(found) } else { Err(Errno::ACCESS) }
    }

    fn create(&self, path: &Path, flags: OFlags, mode: Mode) -> rustix::io::Result<OwnedFd> {
        let (parent, name) = self.parent(path)?;
        let made = match openat(&parent, name, flags | OFlags::EXCL | OFlags::CLOEXEC, mode) {
            // A link to what is not there yet, in anybody's directory.
            Err(Errno::EXIST) => use_rights(CapabilitySet::empty()).and_then(|()| self.resolve(path, flags, mode))?,
            made => made?,
        };
        self.take_rights_over(&made)?;
        Ok(made)
    }

    /// As in a user namespace, root has its rights only over files of the container's users. Returns whether this is one.
    fn take_rights_over(&self, file: &OwnedFd) -> rustix::io::Result<bool> {
        if is_of_the_kernel(file)? {
            return Err(Errno::NXIO);
        }
        let stat = fstat(file)?;
        let is_own =
            self.ids.as_ref().is_some_and(|ids| ids.uid_inside(stat.st_uid).and(ids.gid_inside(stat.st_gid)).is_some());
        use_rights(if is_own { OVER_FILES } else { CapabilitySet::empty() })?;
        Ok(is_own)
    }

    fn resolve(&self, path: &Path, flags: OFlags, mode: Mode) -> rustix::io::Result<OwnedFd> {
        let path = if path.as_os_str().is_empty() { Path::new("/") } else { path };
        let within = ResolveFlags::IN_ROOT | ResolveFlags::NO_MAGICLINKS;
        scoped_open::open(&self.root, path, flags | OFlags::CLOEXEC, mode, within)
    }

    fn parent<'a>(&self, path: &'a Path) -> rustix::io::Result<(OwnedFd, &'a OsStr)> {
        let Some(Component::Normal(name)) = path.components().next_back() else { return Err(Errno::INVAL) };
        let parent = path.parent().unwrap_or(Path::new("/"));
        Ok((self.open(parent, OFlags::PATH | OFlags::DIRECTORY, Mode::empty())?, name))
    }

    fn attributes(&self, stat: &Stat) -> FileAttributes {
        // What belongs to nobody in the container is shown as the container itself shows it.
        let ids = self.ids.as_ref();
        FileAttributes {
            uid: ids.map_or(stat.st_uid, |ids| ids.uid_inside(stat.st_uid).unwrap_or(65_534)),
            gid: ids.map_or(stat.st_gid, |ids| ids.gid_inside(stat.st_gid).unwrap_or(65_534)),
            mode: stat.st_mode & 0o7777,
            modified: stat.st_mtime,
        }
    }

    fn outside(&self, uid: Option<u32>, gid: Option<u32>) -> rustix::io::Result<(Option<u32>, Option<u32>)> {
        let Some(ids) = &self.ids else { return Ok((uid, gid)) };
        let uid = uid.map(|uid| ids.uid_outside(uid).ok_or(Errno::INVAL)).transpose()?;
        Ok((uid, gid.map(|gid| ids.gid_outside(gid).ok_or(Errno::INVAL)).transpose()?))
    }

    fn give(&self, file: &OwnedFd, Belongings { uid, gid, mode }: Belongings) -> rustix::io::Result<()> {
        if uid.is_some() || gid.is_some() {
            let (uid, gid) = self.outside(uid, gid)?;
            fchown(file, uid.map(Uid::from_raw), gid.map(Gid::from_raw))?;
        }
        mode.map_or(Ok(()), |mode| fchmod(file, Mode::from_raw_mode(mode & 0o7777)))
    }
}

impl Belongings {
    /// What is new is root's, and has a usual mode.
    fn or_usual(self, mode: u32, is_new: bool) -> Self {
        if !is_new {
            return self;
        }
        Self { uid: self.uid.or(Some(0)), gid: self.gid.or(Some(0)), mode: self.mode.or(Some(mode)) }
    }
}

/// What was found, opened for reading.
fn again(found: &OwnedFd, flags: OFlags) -> rustix::io::Result<File> {
    let itself = format!("/proc/self/fd/{}", found.as_raw_fd());
    openat(CWD, &*itself, flags | OFlags::CLOEXEC, Mode::empty()).map(File::from)
}

fn names(directory: &File) -> rustix::io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in rustix::fs::Dir::read_from(directory)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        names.extend(Some(name).filter(|name| name != "." && name != ".."));
    }
    names.sort();
    Ok(names)
}

/// Lets this thread make files as root of the container: where the kernel translates owners, those of the machine's root have
/// none. It keeps the rights that the machine's root has over other's files.
fn act_as(ids: Option<&ContainerIds>) -> rustix::io::Result<()> {
    let Some(ids) = ids else { return Ok(()) };
    set_thread_groups(&[])?;
    make_files_as(ids.outside(Account { uid: 0, gid: 0 }).map_err(|_| Errno::INVAL)?)
}

fn failure(doing: String, cause: Errno) -> HostError {
    let lasting = |reason, cause: &str| HostError::permanent(doing.clone(), reason, cause);
    match cause {
        Errno::NOENT => lasting(ReasonCode::FileMissing, "there is no such file or directory"),
        Errno::NXIO => lasting(ReasonCode::NotAFile, SPECIAL),
        Errno::ACCESS | Errno::PERM => {
            lasting(ReasonCode::NotPermitted, "permission denied for the container's root user")
        }
        UNMOUNTED => HostError::transient(doing, ReasonCode::NotRunning, UNMOUNTED_CAUSE),
        Errno::ISDIR => lasting(ReasonCode::NotAFile, "it is a directory"),
        Errno::NOTDIR => lasting(ReasonCode::NotADirectory, "a part of the path is not a directory"),
        Errno::NOTEMPTY => lasting(ReasonCode::DirectoryNotEmpty, "the directory is not empty"),
        // lxd#11016: links that lead to each other.
        Errno::LOOP => lasting(ReasonCode::LinkLoop, "its symbolic links are broken"),
        Errno::INVAL => lasting(ReasonCode::InvalidPath, "no file can have this name or this owner"),
        cause => io_failure(doing, &std::io::Error::from(cause)),
    }
}

/// Whether a file is in `/proc`, `/sys` or a control group. A link can lead there, and what this program writes there changes the
/// machine, not the container. The numbers are those of statfs(2).
fn is_of_the_kernel(file: &OwnedFd) -> rustix::io::Result<bool> {
    const PROC: i64 = 0x9fa0;
    const SYSFS: i64 = 0x6265_6572;
    const CGROUP: i64 = 0x0027_e0eb;
    const CGROUP2: i64 = 0x6367_7270;
    Ok([PROC, SYSFS, CGROUP, CGROUP2].contains(&fstatfs(file)?.f_type))
}

#[cfg(test)]
mod tests;
