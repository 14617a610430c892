//! What only the files of a backup can tell.

use std::io::Read;
use std::path::{Path, PathBuf};

use super::ArchiveError;
use super::entries::{Entries, EntryKind};
use super::id_counts::IdCounts;
use super::owners::{BackupOwners, named_ids};

/// The findings in one backup.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FileScan {
    /// The highest user or group that one of its containers would lose.
    pub highest_id: Option<u32>,
    /// The number of device nodes outside of `/dev`, which the import skips, and the first of them.
    pub devices: Option<(usize, PathBuf)>,
}

/// Reads a backup with the files of these containers to its end.
///
/// # Errors
/// When it is damaged.
pub fn scan_files(mut entries: Entries<impl Read>, containers: &[IdCounts]) -> Result<FileScan, ArchiveError> {
    let mut owners = BackupOwners::default();
    let mut found = FileScan::default();
    while let Some(mut entry) = entries.next_entry()? {
        owners.learn(&entry, &mut entries)?;
        owners.shift_back(&mut entry);
        let Some(path) = as_seen_inside(&entry.path) else { continue };
        let lost = named_ids(&entry).filter(|id| containers.iter().any(|it| it.loses(*id)));
        found.highest_id = found.highest_id.max(lost.max());
        if entry.kind == EntryKind::Device && !entries.is_whiteout() && !path.starts_with("dev") {
            found.devices.get_or_insert_with(|| (0, Path::new("/").join(path))).0 += 1;
        }
    }
    Ok(found)
}

/// The path within its root or volume. The files beside a root belong to the source's machine.
fn as_seen_inside(path: &Path) -> Option<&Path> {
    let mut steps = path.strip_prefix("backup").ok()?.iter();
    let folder = steps.next()?.to_str()?;
    if folder.ends_with("snapshots") {
        steps.next()?;
    }
    match folder {
        "container" | "snapshots" => steps.as_path().strip_prefix("rootfs").ok(),
        "volume" | "volume-snapshots" => Some(steps.as_path()),
        _ => None,
    }
}
