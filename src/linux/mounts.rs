//! Where file systems are mounted, as this process sees it.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::fs::{AtFlags, CWD, StatxFlags, statx};
use rustix::io::Errno;
use rustix::mount::{UnmountFlags, unmount};

use crate::Doing;
use seedbed_host::HostError;
use seedbed_model::ReasonCode;

/// A program that is being started has copies of the daemon's open files for a moment.
pub const BUSY_PAUSE: Duration = Duration::from_millis(50);
pub const BUSY_ATTEMPTS: u32 = 20;

/// Every mount point.
pub fn mount_points() -> Vec<PathBuf> {
    let table = std::fs::read("/proc/self/mountinfo").unwrap_or_default();
    rows(&table).map(|row| path(row.at)).collect()
}

/// A line of a mount table.
struct MountRow<'a> {
    id: &'a [u8],
    device: &'a [u8],
    /// What it shows, as a path within its file system.
    root: &'a [u8],
    at: &'a [u8],
    options: &'a [u8],
    /// Its propagation, and the type, source and options of its file system.
    rest: &'a [u8],
}

fn rows(table: &[u8]) -> impl Iterator<Item = MountRow<'_>> {
    table.split(|byte| *byte == b'\n').filter_map(|line| {
        let fields: Vec<&[u8]> = line.splitn(7, |byte| *byte == b' ').collect();
        let [id, _parent, device, root, at, options, rest] = fields[..] else { return None };
        Some(MountRow { id, device, root, at, options, rest })
    })
}

/// Whether a mount table has an overlay with an upper layer.
pub fn has_writable_overlay(table: &[u8]) -> bool {
    rows(table).flat_map(|row| row.rest.split(|byte| *byte == b',')).any(|option| option.starts_with(b"upperdir="))
}

/// A directory with everything below it, as the mount tables of all namespaces name it.
pub struct Subtree {
    device: Vec<u8>,
    root: PathBuf,
}

impl Subtree {
    pub fn of(directory: &Path) -> std::io::Result<Self> {
        let (directory, table) = (directory.canonicalize()?, std::fs::read("/proc/thread-self/mountinfo")?);
        let id = statx(CWD, &directory, AtFlags::empty(), StatxFlags::MNT_ID)?.stx_mnt_id.to_string();
        let found = rows(&table).find(|row| row.id == id.as_bytes()).and_then(|row| {
            let root = path(row.root).join(directory.strip_prefix(path(row.at)).ok()?);
            Some(Self { device: row.device.to_vec(), root })
        });
        found.ok_or_else(|| std::io::Error::other("its file system is not in the mount table"))
    }

    /// Whether a mount table has a writable mount of the directory, or of a part of it.
    pub fn is_writable_in(&self, table: &[u8]) -> bool {
        rows(table)
            .filter(|row| row.device == self.device && row.options.starts_with(b"rw"))
            .any(|row| path(row.root).starts_with(&self.root))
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
        let counts = |row: &str| subtree.is_writable_in(format!("30 29 {row} - ext4 /dev/sda1 rw\n").as_bytes());
        assert!(counts("8:1 /my\\040pool/a /mnt rw,relatime"));
        assert!(counts("8:1 /my\\040pool/a/log /mnt rw shared:2"));
        assert!(!counts("8:1 /my\\040pool/a /mnt ro,relatime"));
        assert!(!counts("8:1 /my\\040pool/ab /mnt rw"));
        assert!(!counts("8:2 /my\\040pool/a /mnt rw"));
    }
}
