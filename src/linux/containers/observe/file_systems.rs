//! The space of a container's root and disks. It is read on the machine's side: what the container has mounted over them
//! might never answer.

use std::path::Path;

use rustix::fs::{AtFlags, CWD, StatxFlags, statvfs, statx};

use crate::volumes::files_of;
use seedbed_host::{DesiredContainer, Device, DiskSource, FileSystemUsage};

/// The file systems of a container. One that cannot be read is left out.
pub fn of(state: &Path, container: &DesiredContainer) -> Vec<FileSystemUsage> {
    let mounts = std::fs::read("/proc/thread-self/mountinfo").unwrap_or_default();
    let mounts = String::from_utf8_lossy(&mounts);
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

fn measure(path: &str, source: &Path, mounts: &str) -> Option<FileSystemUsage> {
    let space = statvfs(source).ok()?;
    let mount = statx(CWD, source, AtFlags::empty(), StatxFlags::MNT_ID).ok()?.stx_mnt_id;
    // A line begins with the number of its mount, and has the type and the device after a dash.
    let line = mounts.lines().find_map(|line| line.strip_prefix(&format!("{mount} "))?.split_once(" - "));
    let mut words = line.unwrap_or_default().1.split(' ').map(str::to_owned);
    let (kind, device) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    let bytes = [space.f_blocks, space.f_bfree, space.f_bavail].map(|blocks| blocks.saturating_mul(space.f_frsize));
    Some(FileSystemUsage { path: path.to_owned(), device, kind, bytes })
}
