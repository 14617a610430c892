//! Bind mounts that are prepared while nobody sees them, and then put into any mount namespace.

use std::fs::File;
use std::io;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::path::Path;

use rustix::fs::CWD;
use rustix::io::Errno;
use rustix::mount::{
    FsMountFlags, FsOpenFlags, MountAttrFlags, MoveMountFlags, OpenTreeFlags, fsconfig_create, fsconfig_set_flag,
    fsconfig_set_string, fsmount, fsopen, move_mount, open_tree,
};

use super::namespaces;

/// A bind mount that is not mounted anywhere yet.
pub struct BindMount(OwnedFd);

/// What mount_setattr(2) is given.
#[derive(Default)]
#[repr(C)]
struct Attributes {
    set: u64,
    clear: u64,
    propagation: u64,
    users: u64,
}

const READ_ONLY: u64 = 0x1;
const NO_DEVICES: u64 = 0x4;
const IDMAP: u64 = 0x0010_0000;
const PRIVATE: u64 = 1 << 18;

/// The file systems that are looked for on a block device. The driver of ext4 also reads ext2 and ext3.
const FILE_SYSTEMS: [&str; 4] = ["ext4", "xfs", "btrfs", "vfat"];

impl BindMount {
    /// Shows the file system on a block device. Being read-only is a property of the file system, which no container can change.
    pub fn of_device(device: &Path, read_only: bool) -> io::Result<Self> {
        let mount_as = |file_system: &str| {
            let context = fsopen(file_system, FsOpenFlags::FSOPEN_CLOEXEC)?;
            fsconfig_set_string(&context, c"source", device)?;
            if read_only {
                fsconfig_set_flag(&context, c"ro")?;
            }
            fsconfig_create(&context)?;
            fsmount(&context, FsMountFlags::FSMOUNT_CLOEXEC, MountAttrFlags::MOUNT_ATTR_NODEV)
        };
        // A device that is mounted already is busy for all drivers but its own.
        let mut failure = None;
        for file_system in FILE_SYSTEMS {
            match mount_as(file_system) {
                Ok(mount) => return Ok(Self(mount)),
                Err(Errno::INVAL | Errno::NODEV) => {}
                Err(cause) => failure = failure.or(Some(cause)),
            }
        }
        let unknown = || io::Error::other(format!("it has none of the file systems {}", FILE_SYSTEMS.join(", ")));
        Err(failure.map_or_else(unknown, Into::into))
    }

    /// Shows a file or directory. What is mounted in it later does not appear at the source.
    pub fn of(source: &Path) -> io::Result<Self> {
        Self::cloned(source, OpenTreeFlags::empty())
    }

    /// The same with the mounts that are below it now.
    pub fn recursive(source: &Path) -> io::Result<Self> {
        Self::cloned(source, OpenTreeFlags::AT_RECURSIVE)
    }

    fn cloned(source: &Path, flags: OpenTreeFlags) -> io::Result<Self> {
        let mount =
            Self(open_tree(CWD, source, flags | OpenTreeFlags::OPEN_TREE_CLONE | OpenTreeFlags::OPEN_TREE_CLOEXEC)?);
        mount.set(&Attributes { propagation: PRIVATE, ..Attributes::default() })?;
        Ok(mount)
    }

    /// Shows a file or directory for reading only, which not even the root of a container can change.
    ///
    /// The kernel locks the flags of mounts that are copied from a namespace of another owner: see mount_namespaces(7).
    pub fn read_only(source: &Path) -> io::Result<Self> {
        let (mount, scratch) = (Self::of(source)?, namespaces::scratch("mnt")?);
        mount.set(&Attributes { set: READ_ONLY, ..Attributes::default() })?;
        // Any place of the same type will do, and every machine has these.
        let place = Path::new(if source.is_dir() { "/dev" } else { "/dev/null" });
        namespaces::on_own_thread(|| {
            namespaces::enter_mounts(&scratch)?;
            mount.mount_on(File::open(place)?)?;
            namespaces::copy_mounts()?;
            Self::of(place)
        })
    }

    /// The device and inode of what it shows.
    pub fn identity(&self) -> io::Result<(u64, u64)> {
        rustix::fs::fstat(&self.0).map(|found| (found.st_dev, found.st_ino)).map_err(Into::into)
    }

    /// Lets the kernel translate the owners of its files into those of a user namespace.
    pub fn translate(&self, users: &File) -> io::Result<()> {
        self.set(&Attributes { set: IDMAP, users: users.as_raw_fd().unsigned_abs().into(), ..Attributes::default() })
    }

    /// Lets a device node be used even if its file system is mounted with `nodev`.
    pub fn allow_devices(&self) -> io::Result<()> {
        self.set(&Attributes { clear: NO_DEVICES, ..Attributes::default() })
    }

    /// Mounts it on a file or directory of this thread's mount namespace.
    pub fn mount_on(self, place: impl AsFd) -> rustix::io::Result<()> {
        let flags = MoveMountFlags::MOVE_MOUNT_F_EMPTY_PATH | MoveMountFlags::MOVE_MOUNT_T_EMPTY_PATH;
        move_mount(self.0, "", place, "", flags)
    }

    #[expect(unsafe_code, reason = "no crate in use here knows this system call")]
    fn set(&self, attributes: &Attributes) -> io::Result<()> {
        // SAFETY: the path and the attributes outlive the call, which only reads them; their size is given.
        let result = unsafe {
            libc::syscall(
                libc::SYS_mount_setattr,
                self.0.as_raw_fd(),
                c"".as_ptr(),
                libc::AT_EMPTY_PATH | libc::AT_RECURSIVE,
                std::ptr::from_ref(attributes),
                size_of::<Attributes>(),
            )
        };
        if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
    }
}
