//! Disk space that is reserved for the database. A file holds it, and is shortened when the disk is full, so that the
//! daemon can still start and commit the deletions that make room.

use std::fs::File;
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use rustix::fs::{FallocateFlags, fallocate, statvfs};
use rustix::io::Errno;

const FILE: &str = "reserve";
/// The size of the reserve, unless that is more than an eighth of the disk.
const BYTES_MAX: u64 = 64 << 20;
/// The reserve is released in parts: whatever has filled the disk may take a released part, too.
const PARTS: u64 = 8;

/// Why the database needs space.
#[derive(Clone, Copy)]
pub(super) enum SpaceNeed {
    /// A write may use half of the reserve. The other half stays for starts.
    Write,
    /// A start gets two parts: it may have to replay the log.
    Start,
}

struct Space {
    available: u64,
    reserve: u64,
}

fn space(dir: &Path) -> io::Result<Space> {
    let disk = statvfs(dir)?;
    let bytes = |blocks: u64| blocks.saturating_mul(disk.f_frsize);
    Ok(Space { available: bytes(disk.f_bavail), reserve: BYTES_MAX.min(bytes(disk.f_blocks) / 8) })
}

/// Creates or completes the reserve of the database in `dir`, if as much space again stays free.
pub fn refill(dir: &Path) -> io::Result<()> {
    let Space { available, reserve } = space(dir)?;
    let held = dir.join(FILE).metadata().map_or(0, |file| file.len());
    if held >= reserve || available < 2 * reserve - held {
        return Ok(());
    }
    let file = File::options().create(true).truncate(false).write(true).mode(0o600).open(dir.join(FILE))?;
    fallocate(&file, FallocateFlags::empty(), 0, reserve)?;
    file.sync_all()
}

/// Releases a part of the reserve of the database in `dir`, if there is one and the disk is full.
pub(super) fn release_if_full(dir: &Path, need: SpaceNeed) {
    match release(dir, need) {
        Ok(0) => {}
        Ok(bytes) => tracing::warn!(bytes, "the disk is full: the database uses its reserved space; free some space"),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => tracing::warn!(%error, "cannot release the reserved space of the database"),
    }
}

fn release(dir: &Path, need: SpaceNeed) -> io::Result<u64> {
    let Space { available, reserve } = space(dir)?;
    let part = reserve / PARTS;
    let (needed, released, kept) = match need {
        SpaceNeed::Write => (part / 2, part, reserve / 2),
        SpaceNeed::Start => (part, 2 * part, 0),
    };
    if available >= needed {
        return Ok(0);
    }
    let file = File::options().write(true).open(dir.join(FILE))?;
    let held = file.metadata()?.len();
    if held <= kept {
        return Ok(0);
    }
    // Root may use blocks that do not count as available, so only an attempt shows whether the disk is full.
    let is_full = matches!(fallocate(&file, FallocateFlags::empty(), held, needed), Err(Errno::NOSPC | Errno::DQUOT));
    let left = if is_full { held.saturating_sub(released).max(kept) } else { held };
    file.set_len(left)?;
    if is_full {
        // A journalling file system reuses the blocks only after a commit.
        file.sync_all()?;
    }
    Ok(held - left)
}
