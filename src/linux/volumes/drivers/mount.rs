//! Mounts of data sets and logical volumes. A volume is mounted at its path from its first use on, a snapshot only
//! while it is read.

use std::ffi::CStr;
use std::path::Path;

use rustix::mount::MountFlags;

use crate::Doing;
use crate::background::in_background;
use crate::mounts::{self, is_mount_root};
use crate::storage::make_directory;
use crate::volumes::place::{SlotRole, VolumeSlot};
use seedbed_host::{HostError, StepContext};

/// A file system to mount.
pub struct FileSystem {
    /// The data set or device.
    pub source: String,
    /// Its type.
    pub kind: &'static str,
    /// Its options.
    pub options: &'static CStr,
}

/// Mounts a file system at the path of a slot, unless one is mounted there.
pub async fn mount(file_system: FileSystem, slot: &VolumeSlot) -> Result<(), HostError> {
    if is_mount_root(&slot.path) {
        return Ok(());
    }
    make_directory(&slot.path)?;
    let flags = if matches!(slot.role, SlotRole::Snapshot(_)) { MountFlags::RDONLY } else { MountFlags::empty() };
    let (FileSystem { source, kind, options }, at) = (file_system, slot.path.clone());
    let mount = move |_: &_| {
        rustix::mount::mount(&source, &at, kind, flags, options).doing(&format!("mount `{source}` at"), &at)
    };
    in_background(&StepContext::detached(), "mounting the volume", mount).await
}

/// Unmounts what is at a path, and removes the mount point.
pub async fn unmount(at: &Path) -> Result<(), HostError> {
    if !at.exists() {
        return Ok(());
    }
    let at = at.to_owned();
    in_background(&StepContext::detached(), "unmounting the volume", move |_| mounts::release(&at)).await
}

/// The bytes in use in a mounted file system.
pub fn used_bytes(at: &Path) -> Result<u64, HostError> {
    let stat = rustix::fs::statvfs(at).doing("measure", at)?;
    Ok(stat.f_blocks.saturating_sub(stat.f_bfree) * stat.f_frsize)
}
