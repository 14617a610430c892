//! Root file systems of squashfs: `unsquashfs` unpacks them, after its own list of what is in them has been looked through.
//! The kernel is never given one: it trusts what it mounts.

use std::os::unix::fs::FileTypeExt as _;
use std::path::Path;
use std::time::Duration;

use super::tree::{ENTRY_BYTES, refusal};
use crate::background::in_background;
use crate::{Doing, Runner, ToolCommand};
use seedbed_host::archive::ArchiveError;
use seedbed_host::{HostError, StepContext};

const TIMEOUT: Duration = Duration::from_secs(3600);

/// Unpacks a file system into a directory that is there and empty.
pub async fn unpack(runner: &dyn Runner, archive: &Path, into: &Path, bytes_max: u64) -> Result<(), HostError> {
    let archive = archive.to_string_lossy();
    let list = ToolCommand::new("unsquashfs", ["-lln", &*archive]).within(TIMEOUT);
    let listed = runner.run(list).await?.checked("list the files of the image")?;
    check_size(&listed, bytes_max)?;
    // Its queues take a quarter of the machine's memory otherwise.
    let args =
        ["-quiet", "-no-progress", "-force", "-da", "32", "-fr", "32", "-dest", &*into.to_string_lossy(), &*archive];
    let unpacked = runner.run(ToolCommand::new("unsquashfs", args).within(TIMEOUT)).await?;
    unpacked.checked("unpack the image")?;
    let into = into.to_owned();
    in_background(&StepContext::detached(), "removing devices", move |_| remove_devices(&into)).await
}

/// Removes every device of a tree. The list does not tell where they are: the target of a link can forge a line of it.
fn remove_devices(directory: &Path) -> Result<(), HostError> {
    for entry in std::fs::read_dir(directory).doing("list", directory)? {
        let entry = entry.doing("list", directory)?;
        // A link is not followed.
        let (at, kind) = (entry.path(), entry.file_type().doing("look at", directory)?);
        if kind.is_dir() {
            remove_devices(&at)?;
        } else if kind.is_block_device() || kind.is_char_device() {
            std::fs::remove_file(&at).doing("remove", &at)?;
        }
    }
    Ok(())
}

/// Refuses a file system whose entries add up to more than `bytes_max`.
fn check_size(listed: &str, bytes_max: u64) -> Result<(), HostError> {
    // A name with a line break takes several lines. They can only add to the sum, because every entry begins a line.
    let sizes = listed.lines().map(|line| file_size(line).unwrap_or(0).saturating_add(ENTRY_BYTES));
    if sizes.fold(0, u64::saturating_add) > bytes_max {
        let why = "it is many times larger than its file: it is refused, because it could fill the disk";
        return Err(refusal(ArchiveError::refused(why)));
    }
    Ok(())
}

/// The size in the line of a regular file: `-rw-r--r-- 0/0  12 2026-01-02 03:04 squashfs-root/etc/hostname`.
fn file_size(line: &str) -> Option<u64> {
    line.strip_prefix('-')?.split_whitespace().nth(2)?.parse().ok()
}
