//! Finds programs that can still write to a volume whose disk was removed. Unmounting it closes none of their files.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rustix::fs::{Mode, OFlags, ResolveFlags, StatVfsMountFlags, openat2, statvfs};

use crate::containers::cgroups::Cgroups;
use crate::containers::record::{self, Folder};
use crate::{Doing as _, volumes};
use seedbed_host::{HostError, VolumeId};

/// A running container without this volume, in which a process has its working directory there, or a file open for writing.
pub fn lingering_user(state: &Path, volume: &VolumeId) -> Result<Option<String>, HostError> {
    let files = volumes::files_of(state, volume)?;
    if !files.is_dir() {
        return Ok(None);
    }
    let (root, cgroups) = (File::open(&files).doing("open", &files)?, Cgroups::new(Path::new("/")));
    let lingers = |folder: &Folder| {
        let running = folder.running().filter(|_| !folder.started().is_some_and(|it| it.has_volume(volume)));
        running.is_some_and(|it| cgroups.processes_in(it.init.pid).into_iter().any(|pid| may_write(pid, &root)))
    };
    Ok(record::all(state)?.into_iter().find(lingers).map(|folder| folder.name))
}

fn may_write(pid: i32, root: &File) -> bool {
    let process = PathBuf::from(format!("/proc/{pid}"));
    let descriptors = fs::read_dir(process.join("fd")).into_iter().flatten().flatten();
    // The mode of each link is that of its descriptor.
    let writable = descriptors.filter(|it| it.metadata().is_ok_and(|link| link.mode() & Mode::WUSR.bits() != 0));
    let is_read_only = |link: &Path| statvfs(link).is_ok_and(|it| it.f_flag.contains(StatVfsMountFlags::RDONLY));
    let mut links = writable.map(|it| it.path()).chain([process.join("cwd")]);
    links.any(|link| leads_into(&link, root) && !is_read_only(&link))
}

/// The path in a link of `/proc` ends with the file's path in its volume, wherever that is or was mounted.
fn leads_into(link: &Path, root: &File) -> bool {
    let is_it = |path: &Path| -> io::Result<bool> {
        let (flags, resolve) = (OFlags::PATH | OFlags::CLOEXEC, ResolveFlags::BENEATH | ResolveFlags::NO_SYMLINKS);
        let found = File::from(openat2(root, Path::new(".").join(path), flags, Mode::empty(), resolve)?).metadata()?;
        let open = fs::metadata(link)?;
        Ok((found.dev(), found.ino()) == (open.dev(), open.ino()))
    };
    let Some(path) = fs::read_link(link).ok().filter(|path| path.is_absolute()) else { return false };
    let mut rest = path.components();
    while rest.next().is_some() {
        if is_it(rest.as_path()).unwrap_or(false) {
            return true;
        }
    }
    false
}
