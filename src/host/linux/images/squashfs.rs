//! Root file systems of squashfs: `unsquashfs` unpacks them, after its own list of what is in them has been looked through.
//! The kernel is never given one: it trusts what it mounts.

use std::os::unix::fs::FileTypeExt as _;
use std::path::Path;
use std::time::Duration;

use super::tree::{is_usual_device, refusal, refuse_device};
use crate::host::archive::{ArchiveError, shown};
use crate::host::linux::background::in_background;
use crate::host::linux::{Doing, Runner, ToolCommand};
use crate::host::{HostError, StepContext};

/// The name that `unsquashfs` gives the root in its lists.
const LISTED_ROOT: &str = "squashfs-root";
const TIMEOUT: Duration = Duration::from_secs(3600);

/// Unpacks a file system into a directory that is there and empty.
pub async fn unpack(runner: &dyn Runner, archive: &Path, into: &Path, bytes_max: u64) -> Result<(), HostError> {
    let archive = archive.to_string_lossy();
    let list = ToolCommand::new("unsquashfs", ["-lln", &*archive]).within(TIMEOUT);
    let listed = runner.run(list).await?.checked("list the files of the image")?;
    check_listing(&listed, bytes_max)?;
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

/// Refuses what no image has to have.
fn check_listing(listed: &str, bytes_max: u64) -> Result<(), HostError> {
    let mut bytes = 0_u64;
    for line in listed.lines().filter(|line| !line.is_empty()) {
        let entry = Listed::read(line).ok_or_else(|| {
            refusal(ArchiveError::refused(format!("it has a file with a strange name: `{}`", shown(line.as_bytes()))))
        })?;
        bytes = bytes.saturating_add(entry.bytes + 4096);
        if entry.is_device && !is_usual_device(entry.path) {
            refuse_device(entry.path)?;
        }
    }
    if bytes > bytes_max {
        let why = "it is many times larger than its file: such archives are made to fill disks";
        return Err(refusal(ArchiveError::refused(why)));
    }
    Ok(())
}

/// A line of the list: `-rw-r--r-- 0/0  12 2026-01-02 03:04 squashfs-root/etc/hostname`.
struct Listed<'a> {
    path: &'a Path,
    bytes: u64,
    is_device: bool,
}

impl<'a> Listed<'a> {
    fn read(line: &'a str) -> Option<Self> {
        let is_device = matches!(line.as_bytes().first()?, b'b' | b'c');
        let is_entry = is_device || matches!(line.as_bytes().first()?, b'-' | b'd' | b'l' | b'p' | b's');
        // Devices have two numbers where others have a size.
        let fields = if is_device { 6 } else { 5 };
        let (mut rest, mut size) = (line, "0");
        for field in 0..fields {
            let (first, after) = rest.trim_start().split_once(' ')?;
            if field == 2 && !is_device {
                size = first;
            }
            rest = after;
        }
        let path = rest.strip_prefix(LISTED_ROOT)?;
        let path = if path.is_empty() { path } else { path.strip_prefix('/')? };
        is_entry.then_some(Self { path: Path::new(path), bytes: size.parse().ok()?, is_device })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIST: &str = "drwxr-xr-x 0/0                    87 2026-12-21 02:35 squashfs-root\n\
                        -rw-r--r-- 1000000/0            5000 2026-12-21 02:35 squashfs-root/a b\n\
                        lrwxrwxrwx 0/0                     7 2026-12-21 02:35 squashfs-root/bin -> usr/bin\n\
                        crw-rw-rw- 0/0                 1,  3 2026-12-21 02:35 squashfs-root/dev/null\n";

    #[test]
    fn the_list_tells_sizes_and_devices() {
        check_listing(LIST, 1 << 20).expect("harmless");
        let refused = |list: &str, max| check_listing(list, max).expect_err("refused").cause;
        assert!(refused(LIST, 20_000).contains("fill disks"));
        assert!(refused(&LIST.replace("/dev/null", "/etc/disk"), 1 << 20).contains("`etc/disk` is a device"));
        assert!(refused(&format!("{LIST}crw a\n"), 1 << 20).contains("a strange name"));
        assert!(refused(&LIST.replace("a b", "a\nb"), 1 << 20).contains("a strange name"));
    }
}
