//! Archives of images and volumes. They are read as strangers wrote them: nothing in them is believed. No file is touched here.

mod compression;
mod description;
mod entries;
mod file_scan;
mod id_counts;
mod image;
mod layout;
mod owners;
mod pax;
mod sparse;
mod writer;

pub use compression::{FileFormat, form, open};
pub use description::{BACKUP_SNAPSHOTS_MAX, to_first_version};
pub use entries::{ArchiveEntry, Entries, EntryKind};
pub use file_scan::{FileScan, scan_files};
pub use id_counts::{ID_COUNT_KEY, IdCounts};
pub use image::{parse as parse_metadata, read_metadata};
pub use layout::{Layout, Section};
pub use owners::{BackupOwners, SHIFT_KEYS, named_ids};
pub use pax::is_taken_along;
pub use sparse::PARTS_MAX;
pub use writer::{Compressor, Writer};

/// Why an archive is not taken.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    /// It has something that no image has to have.
    #[error("{0}")]
    Refused(String),
    /// It cannot be read to its end.
    #[error("it is damaged: {0}")]
    Damaged(#[from] std::io::Error),
}

impl ArchiveError {
    /// The refusal of an archive for this.
    pub fn refused(why: impl Into<String>) -> Self {
        Self::Refused(why.into())
    }
}

/// A name of an archive as it is shown: whatever stands in it, it stays one word in one line.
pub fn shown(name: &[u8]) -> String {
    String::from_utf8_lossy(name).escape_debug().take(200).collect()
}
