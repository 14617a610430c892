//! The space of a container's root and disks. It is read on the machine's side: what the container has mounted over them
//! might never answer.

use std::path::Path;

use rustix::fs::statvfs;

use crate::mounts::MountTable;
use crate::volumes::files_of;
use seedbed_host::{DesiredContainer, Device, DiskSource, FileSystemUsage};

/// The file systems of a container. One that cannot be read is left out.
pub fn of(state: &Path, container: &DesiredContainer) -> Vec<FileSystemUsage> {
    let mounts = MountTable::own().unwrap_or_default();
    let disks = container.devices.values().filter_map(|device| {
        let Device::Disk(disk) = device else { return None };
        Some(match &disk.source {
            DiskSource::Volume(volume) => (disk.path.as_str(), files_of(state, volume).ok()?),
            DiskSource::Path { path, .. } => (disk.path.as_str(), path.clone()),
        })
    });
    let root = files_of(state, &container.root).ok().map(|source| ("/", source));
    root.into_iter().chain(disks).filter_map(|(path, source)| measure(path, &source, &mounts)).collect()
}

fn measure(path: &str, source: &Path, mounts: &MountTable) -> Option<FileSystemUsage> {
    let space = statvfs(source).ok()?;
    let text = |field| String::from_utf8_lossy(field).into_owned();
    let (kind, device) = mounts.row_of(source).map(|row| (text(row.kind), text(row.source))).unwrap_or_default();
    let bytes = [space.f_blocks, space.f_bfree, space.f_bavail].map(|blocks| blocks.saturating_mul(space.f_frsize));
    Some(FileSystemUsage { path: path.to_owned(), device, kind, bytes })
}
