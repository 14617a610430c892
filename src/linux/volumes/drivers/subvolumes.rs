//! Subvolumes that containers have made inside a volume on btrfs. A snapshot has only an empty placeholder for each.

use std::fs::File;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rustix::fs::{Mode, OFlags, ResolveFlags, fstat, openat2};
use rustix::io::Errno;

use super::tools;
use crate::background::in_background;
use crate::{Doing, Runner, ToolCommand};
use seedbed_host::{HostError, StepContext};

/// The inode of the root of every subvolume.
const ROOT_INODE: u64 = 256;
/// The inode of every placeholder.
const PLACEHOLDER_INODE: u64 = 2;

/// Whether a subvolume may contain others. If btrfs cannot list them, it may.
pub async fn may_have_inner(runner: &dyn Runner, volume: &Path) -> Result<bool, HostError> {
    let list = ToolCommand::new("btrfs", ["subvolume", "list", "-o", &volume.to_string_lossy()]);
    let listed = runner.run(list.within(tools::TIMEOUT)).await?;
    Ok(!listed.is_good() || !listed.stdout.trim().is_empty())
}

/// Replaces the placeholders in `snapshot`, which is writable, by snapshots of the subvolumes in `source`.
pub async fn snapshot_inner(runner: &dyn Runner, source: &Path, snapshot: &Path) -> Result<(), HostError> {
    // Names and links inside the volume are the container's, so the tool gets a descriptor and a name of ours.
    let next = snapshot.join(".subvolume");
    let mut open = find(snapshot, PathBuf::new(), PLACEHOLDER_INODE).await?;
    while let Some(inner) = open.pop() {
        let Some(subvolume) = open_subvolume(source, &inner)? else { continue };
        let from = path_for_tools(&subvolume)?;
        tools::run(runner, "btrfs", &["subvolume", "snapshot", &from, &next.to_string_lossy()]).await?;
        let to = snapshot.join(&inner);
        std::fs::remove_dir(&to).and_then(|()| std::fs::rename(&next, &to)).doing("replace", &to)?;
        open.extend(find(snapshot, inner, PLACEHOLDER_INODE).await?);
    }
    Ok(())
}

/// The path by which another process reaches an open directory.
pub fn path_for_tools(directory: &OwnedFd) -> Result<String, HostError> {
    let me = Path::new("/proc/self");
    Ok(format!("{}/fd/{}/.", me.canonicalize().doing("resolve", me)?.display(), directory.as_raw_fd()))
}

/// Deletes a subvolume that no container uses, with those inside it. Returns whether that has worked.
pub async fn delete(runner: &dyn Runner, volume: &Path) -> Result<bool, HostError> {
    if delete_one(runner, volume).await? {
        return Ok(true);
    }
    let inner = find(volume, PathBuf::new(), ROOT_INODE).await.unwrap_or_default();
    for path in inner.iter().rev() {
        delete_one(runner, &volume.join(path)).await?;
    }
    Ok(!inner.is_empty() && delete_one(runner, volume).await?)
}

async fn delete_one(runner: &dyn Runner, subvolume: &Path) -> Result<bool, HostError> {
    let Some(path) = subvolume.to_str() else { return Ok(false) };
    Ok(runner.run(ToolCommand::new("btrfs", ["subvolume", "delete", path]).within(tools::TIMEOUT)).await?.is_good())
}

/// `None` if it is gone, or is a placeholder itself.
pub fn open_subvolume(volume: &Path, inner: &Path) -> Result<Option<OwnedFd>, HostError> {
    let (top, resolve) = (File::open(volume).doing("open", volume)?, ResolveFlags::BENEATH | ResolveFlags::NO_SYMLINKS);
    let opened = match openat2(top, inner, OFlags::DIRECTORY | OFlags::CLOEXEC, Mode::empty(), resolve) {
        Err(Errno::NOENT | Errno::NOTDIR | Errno::LOOP) => return Ok(None),
        opened => opened.doing("open", inner)?,
    };
    Ok((fstat(&opened).doing("inspect", inner)?.st_ino == ROOT_INODE).then_some(opened))
}

/// The directories with this inode below `start`, relative to `top`. Each comes before those inside it.
async fn find(top: &Path, start: PathBuf, inode: u64) -> Result<Vec<PathBuf>, HostError> {
    let top = top.to_owned();
    let search = move |_: &_| {
        let (mut found, mut open) = (Vec::new(), vec![start]);
        while let Some(directory) = open.pop() {
            let at = top.join(&directory);
            for entry in std::fs::read_dir(&at).doing("list", &at)? {
                let entry = entry.doing("list", &at)?;
                if entry.file_type().doing("list", &at)?.is_dir() {
                    let path = directory.join(entry.file_name());
                    found.extend((entry.metadata().doing("list", &at)?.ino() == inode).then(|| path.clone()));
                    open.push(path);
                }
            }
        }
        Ok(found)
    };
    in_background(&StepContext::detached(), "searching for subvolumes", search).await
}
