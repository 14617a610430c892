//! Recognises the three formats of backups on a disk, so that each command reads one or names the command that does.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use seedbed_host::archive::{self, ArchiveError};
use seedbed_model::suggest;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

const DATABASE_HEAD: &[u8] = b"backup.json\0";

/// A format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BackupFormat {
    /// A file of `backup database`.
    Database,
    /// The export of an instance or a volume.
    Export,
    /// The directory of a backup target.
    Repository,
}

impl BackupFormat {
    /// The format at a path. A pipe is not read.
    pub fn of(path: &Path) -> Option<Self> {
        if !path.is_file() {
            return ["config", "keys", "snapshots"].iter().all(|it| path.join(it).exists()).then_some(Self::Repository);
        }
        // A tar archive begins with the name of its first file.
        let mut head = [0; DATABASE_HEAD.len()];
        File::open(path).ok()?.read_exact(&mut head).ok()?;
        if head == DATABASE_HEAD {
            return Some(Self::Database);
        }
        let first = archive::open(File::open(path).ok()?).ok()?.next_entry().ok()??.path;
        first.starts_with("backup").then_some(Self::Export)
    }

    /// Refuses a backup of another format than the `readable` one.
    pub fn refuse_others(path: &Path, readable: Option<Self>) -> Result<(), Failure> {
        let Some(format) = Self::of(path).filter(|it| Some(*it) != readable) else { return Ok(()) };
        let path = path.display();
        let is = |what: &str| Failure::new(Exit::Failed, format!("{path} is {what}"));
        Err(match format {
            Self::Database => is("a backup of the database")
                .hint(format!("to restore it: {}", suggest!("restore --database {}", path))),
            Self::Export => is("the export of an instance or a volume")
                .hint(format!("to restore an instance: {}", suggest!("backup import {}", path)))
                .hint(format!("to restore a volume: {}", suggest!("storage volume import POOL {}", path))),
            Self::Repository => is("a restic repository").hint(format!(
                "declare it under `backup_targets` with `read_only: true`; then: {}",
                suggest!("backup list --all")
            )),
        })
    }
}

/// Reads an export to its end, and returns the number of its entries.
pub fn read_export(path: &Path) -> Result<usize, ArchiveError> {
    let (mut entries, mut count) = (archive::open(File::open(path)?)?, 0);
    while entries.next_entry()?.is_some() {
        count += 1;
    }
    entries.finish().map(|()| count)
}
