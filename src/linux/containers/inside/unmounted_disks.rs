//! Refuses a client's write below the path of a disk that is not mounted. The next mount would hide it.

use std::ffi::OsStr;
use std::os::fd::AsRawFd as _;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use rustix::fs::{AtFlags, Mode, OFlags, StatxAttributes, StatxFlags, readlinkat, statx};
use rustix::io::{Errno, Result};

use super::Inside;
use seedbed_host::{DesiredContainer, Device, DiskSource};

/// The refusal. No call on a container's files returns it otherwise.
pub const UNMOUNTED: Errno = Errno::NOMEDIUM;
/// Its cause, for the client.
pub const UNMOUNTED_CAUSE: &str = "the path is on a disk that is not mounted now, so the change would not reach the disk: \
    start the instance; if it runs, check that the disk's source exists and that no mount, such as systemd's /run, covers it";

/// As many as the kernel follows.
const LINKS_MAX: usize = 40;

impl Inside {
    /// The same files, with the paths of a container's disks. An optional path of the machine counts only if it exists.
    pub fn with_disks_of(mut self, container: &DesiredContainer) -> Self {
        for device in container.devices.values() {
            let Device::Disk(disk) = device else { continue };
            if disk.required || !matches!(&disk.source, DiskSource::Path { path, .. } if !path.exists()) {
                self.disks.push(PathBuf::from(&disk.path));
            }
        }
        self
    }

    /// Fails if a file or directory belongs to a disk that is not mounted. It need not exist.
    pub(super) fn refuse_hidden(&self, path: &Path) -> Result<()> {
        if self.disks.is_empty() { Ok(()) } else { self.refuse_hidden_at(self.without_links(path)) }
    }

    /// The same for a new directory. A client may create a mount point, as a parent of other paths.
    pub(super) fn refuse_hidden_directory(&self, path: &Path) -> Result<()> {
        path.parent().map_or(Ok(()), |parent| self.refuse_hidden(parent))
    }

    /// The same for a new link, which replaces one that is there.
    pub(super) fn refuse_hidden_link(&self, path: &Path) -> Result<()> {
        let place = || Some(self.without_links(path.parent()?)?.join(path.file_name()?));
        self.refuse_hidden_at(place())
    }

    /// The same for the new name of a file, and for the contents of a directory.
    pub(super) fn refuse_hidden_rename(&self, old: &Path, new: &Path) -> Result<()> {
        self.refuse_hidden_link(new)?;
        let Some(new) = self.without_links(new) else { return Ok(()) };
        for disk in self.disks.iter().filter(|disk| !self.is_mounted(disk)).filter_map(|disk| self.without_links(disk))
        {
            if let Ok(below) = disk.strip_prefix(&new)
                && self.resolve(&old.join(below), OFlags::PATH, Mode::empty()).is_ok()
            {
                return Err(UNMOUNTED);
            }
        }
        Ok(())
    }

    /// Of nested disks, the innermost one has the place.
    fn refuse_hidden_at(&self, place: Option<PathBuf>) -> Result<()> {
        let Some(place) = place else { return Ok(()) };
        let mut innermost: Option<(PathBuf, &Path)> = None;
        for disk in &self.disks {
            if let Some(at) = self.without_links(disk).filter(|at| place.starts_with(at))
                && innermost.as_ref().is_none_or(|(outer, _)| at.starts_with(outer))
            {
                innermost = Some((at, disk));
            }
        }
        if innermost.is_none_or(|(_, disk)| self.is_mounted(disk)) { Ok(()) } else { Err(UNMOUNTED) }
    }

    fn is_mounted(&self, path: &Path) -> bool {
        let found = self.resolve(path, OFlags::PATH, Mode::empty());
        let stat = found.and_then(|found| statx(found, "", AtFlags::EMPTY_PATH, StatxFlags::empty()));
        self.has_mounts && stat.is_ok_and(|stat| stat.stx_attributes.contains(StatxAttributes::MOUNT_ROOT))
    }

    /// A path as the kernel names it. Its end may be missing, also behind a link.
    fn without_links(&self, path: &Path) -> Option<PathBuf> {
        let open = |path: &Path, flags: OFlags| self.resolve(path, flags | OFlags::PATH, Mode::empty());
        let mut path = path.to_owned();
        for _ in 0..LINKS_MAX {
            let mut ancestors = path.ancestors().map(|ancestor| (ancestor, open(ancestor, OFlags::NOFOLLOW)));
            let (existing, found) = ancestors.find(|(_, found)| !matches!(found, Err(Errno::NOENT)))?;
            let missing = path.strip_prefix(existing).ok()?.components();
            if let Ok(target) = open(existing, OFlags::empty()) {
                let mut named = std::fs::read_link(format!("/proc/self/fd/{}", target.as_raw_fd())).ok()?;
                named.extend(missing);
                return Some(named);
            }
            let target = readlinkat(found.ok()?, "", Vec::new()).ok()?;
            let mut behind = existing.parent()?.join(OsStr::from_bytes(target.as_bytes()));
            behind.extend(missing);
            path = behind;
        }
        None
    }
}
