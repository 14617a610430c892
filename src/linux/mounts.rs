//! Where file systems are mounted.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Read as _};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::fs::{AtFlags, CWD, Mode, OFlags, StatxFlags, openat, statx};
use rustix::io::Errno;
use rustix::mount::{UnmountFlags, unmount};

use crate::{Doing, namespaces};
use seedbed_host::HostError;
use seedbed_model::ReasonCode;

/// A program that is being started has copies of the daemon's open files for a moment.
pub const BUSY_PAUSE: Duration = Duration::from_millis(50);
pub const BUSY_ATTEMPTS: u32 = 20;

/// Every mount point.
pub fn mount_points() -> Vec<PathBuf> {
    let table = MountTable(std::fs::read("/proc/self/mountinfo").unwrap_or_default());
    table.rows().map(|row| row.mount_point()).collect()
}

/// The mounts of one namespace.
#[derive(Default)]
pub struct MountTable(Vec<u8>);

impl MountTable {
    /// That of this thread.
    pub fn own() -> io::Result<Self> {
        std::fs::read("/proc/thread-self/mountinfo").map(Self)
    }

    /// The table and the root directory of a namespace, which needs no process; `None` if it is no mount namespace.
    pub fn of_namespace(namespace: &File) -> io::Result<Option<(Self, File)>> {
        namespaces::on_own_thread(|| {
            let (thread, mut table) = (File::open("/proc/thread-self")?, Vec::new());
            match namespaces::enter_mounts(namespace) {
                Err(Errno::INVAL) => return Ok(None),
                entered => entered?,
            }
            let open =
                |name: &str, flags| openat(&thread, name, flags | OFlags::CLOEXEC, Mode::empty()).map(File::from);
            open("mountinfo", OFlags::RDONLY)?.read_to_end(&mut table)?;
            Ok(Some((Self(table), open("root", OFlags::PATH)?)))
        })
    }

    pub fn rows(&self) -> impl Iterator<Item = MountRow<'_>> {
        self.0.split(|byte| *byte == b'\n').filter_map(|line| {
            let fields: Vec<&[u8]> = line.split(|byte| *byte == b' ').collect();
            let [id, _parent, device, root, at, options, ref rest @ ..] = fields[..] else { return None };
            let dash = rest.iter().position(|field| *field == b"-")?;
            let [kind, source, shared_options, ..] = rest[dash + 1..] else { return None };
            Some(MountRow { id: number(id)?, device, root, at, options, kind, source, shared_options })
        })
    }

    /// The mount that a file is on.
    pub fn row_of(&self, file: &Path) -> Option<MountRow<'_>> {
        let id = statx(CWD, file, AtFlags::empty(), StatxFlags::MNT_ID).ok()?.stx_mnt_id;
        self.rows().find(|row| row.id == id)
    }

    /// The subtree at a directory of this namespace.
    pub fn subtree(&self, directory: &Path) -> io::Result<Subtree> {
        let directory = directory.canonicalize()?;
        let found = self.row_of(&directory).and_then(|row| {
            let root = path(row.root).join(directory.strip_prefix(row.mount_point()).ok()?);
            Some(Subtree { device: row.device.to_vec(), root })
        });
        found.ok_or_else(|| io::Error::other("its file system is not in the mount table"))
    }
}

/// A line of a mount table.
pub struct MountRow<'a> {
    pub id: u64,
    device: &'a [u8],
    /// What it shows, as a path within its file system.
    root: &'a [u8],
    at: &'a [u8],
    options: &'a [u8],
    /// The type, the source and the options of its file system.
    pub kind: &'a [u8],
    pub source: &'a [u8],
    shared_options: &'a [u8],
}

impl MountRow<'_> {
    pub fn mount_point(&self) -> PathBuf {
        path(self.at)
    }

    /// Whether it is an overlay with an upper layer.
    pub fn is_writable_overlay(&self) -> bool {
        self.kind == b"overlay" && String::from_utf8_lossy(self.shared_options).contains(",upperdir=")
    }

    /// The inode of the mount namespace that it keeps alive.
    pub fn mount_namespace(&self) -> Option<u64> {
        number(self.root.strip_prefix(b"mnt:[")?.strip_suffix(b"]")?)
    }
}

/// A directory with everything below it, as the mount tables of all namespaces name it.
pub struct Subtree {
    device: Vec<u8>,
    root: PathBuf,
}

impl Subtree {
    /// Whether a mount is writable, and shows the directory or a part of it.
    pub fn is_writable_through(&self, row: &MountRow<'_>) -> bool {
        row.device == self.device && row.options.starts_with(b"rw") && path(row.root).starts_with(&self.root)
    }
}

/// Whether another file system than that of its parent is mounted at a directory.
pub fn is_mount_root(at: &Path) -> bool {
    let device = |path: &Path| path.symlink_metadata().ok().map(|found| found.dev());
    device(at).zip(at.parent().and_then(device)).is_some_and(|(own, above)| own != above)
}

/// Unmounts the file system at a directory, if there is one, and removes the directory. That also takes the mount out
/// of every other mount namespace. It blocks until the file system is written.
pub fn release(at: &Path) -> Result<(), HostError> {
    let mut attempts = 1..BUSY_ATTEMPTS;
    while is_mount_root(at) {
        match unmount(at, UnmountFlags::NOFOLLOW) {
            Err(Errno::BUSY) if attempts.next().is_some() => std::thread::sleep(BUSY_PAUSE),
            unmounted => unmounted.doing("unmount", at)?,
        }
    }
    match std::fs::remove_dir(at) {
        Err(cause) if cause.kind() == std::io::ErrorKind::NotFound => Ok(()),
        removed => removed.doing("remove the mount point", at),
    }
}

/// Refuses to remove a tree in which something else is mounted: whoever removes all files in it would reach into that.
pub fn must_hold_none(tree: &Path) -> Result<(), HostError> {
    let Ok(tree) = tree.canonicalize() else { return Ok(()) };
    match mount_points().into_iter().find(|at| at.starts_with(&tree)) {
        None => Ok(()),
        Some(at) => {
            let cause = format!("something is mounted at `{}`", at.display());
            Err(HostError::permanent(format!("remove `{}`", tree.display()), ReasonCode::Busy, cause)
                .hinting("unmount it first"))
        }
    }
}

fn number(field: &[u8]) -> Option<u64> {
    std::str::from_utf8(field).ok()?.parse().ok()
}

/// A path of the table, in which blanks and some others are written as octal numbers.
fn path(field: &[u8]) -> PathBuf {
    let mut bytes = Vec::with_capacity(field.len());
    let mut rest = field;
    while let Some((first, after)) = rest.split_first() {
        let number = after.get(..3).filter(|_| *first == b'\\').and_then(|digits| std::str::from_utf8(digits).ok());
        match number.and_then(|digits| u8::from_str_radix(digits, 8).ok()) {
            Some(byte) => {
                bytes.push(byte);
                rest = &after[3..];
            }
            None => {
                bytes.push(*first);
                rest = after;
            }
        }
    }
    OsString::from_vec(bytes).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mount_points_are_found_and_what_holds_one_is_not_removed() {
        assert_eq!(path(b"/a\\040b\\134c\\"), Path::new("/a b\\c\\"));
        assert!(mount_points().contains(&PathBuf::from("/proc")));
        assert_eq!(must_hold_none(Path::new("/proc")).expect_err("refused").reason, "Busy");
        must_hold_none(tempfile::tempdir().expect("a directory").path()).expect("nothing is mounted there");
        must_hold_none(Path::new("/nowhere")).expect("there is nothing");
    }

    #[test]
    fn only_writable_mounts_from_within_a_subtree_count() {
        let subtree = Subtree { device: b"8:1".to_vec(), root: "/my pool/a".into() };
        let counts = |row: &str| {
            let table = MountTable(format!("30 29 {row} - ext4 /dev/sda1 rw\n").into_bytes());
            subtree.is_writable_through(&table.rows().next().expect("a row"))
        };
        assert!(counts("8:1 /my\\040pool/a /mnt rw,relatime"));
        assert!(counts("8:1 /my\\040pool/a/log /mnt rw shared:2"));
        assert!(!counts("8:1 /my\\040pool/a /mnt ro,relatime"));
        assert!(!counts("8:1 /my\\040pool/ab /mnt rw"));
        assert!(!counts("8:2 /my\\040pool/a /mnt rw"));
    }
}
