//! The files of lxcfs, which show a container its own limits and uptime in place of the machine's.

use std::path::{Path, PathBuf};

/// Where the lxcfs service mounts its file system.
pub const MOUNT_POINT: &str = "/var/lib/lxcfs";

/// The files that lxcfs offers at `mount_point`, relative to a root directory; none where it does not run.
pub fn files(mount_point: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(mount_point.join("proc")).into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = entries.map(|entry| Path::new("proc").join(entry.file_name())).collect();
    files.sort();
    let online = PathBuf::from("sys/devices/system/cpu/online");
    files.extend(mount_point.join(&online).exists().then_some(online));
    files
}
