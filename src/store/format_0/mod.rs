//! Converts a database of format 0, which release bc97785 wrote, into a new directory.
//!
//! Each member converts its own files, without the others. The state is converted as far as it was applied. The rest of
//! the log stays a log, because only the next leader knows which of its entries are committed. Members that had
//! applied different amounts therefore arrive at the same objects and the same audit chain.

mod tail;

use std::fs::File;
use std::path::Path;

use super::error::StoreError;
use super::{disk, log, machine};
use seedbed_model::{Command, MemberId, Object};

/// The conversion of what the store does not interpret: the specs. Applying a converted command to converted objects
/// must give the converted result.
pub struct ContentConversion<'a> {
    /// Converts an object.
    pub object: &'a dyn Fn(&mut Object) -> Result<(), serde_json::Error>,
    /// Converts a command.
    pub command: &'a dyn Fn(&mut Command) -> Result<(), serde_json::Error>,
}

/// Writes the database of `member` in `from` to the empty directory `to`, and syncs it. `from` is only read.
pub fn convert(from: &Path, to: &Path, member: MemberId, content: &ContentConversion<'_>) -> Result<(), StoreError> {
    let applied = machine::format_0::convert(from, to, content.object)?;
    let entries = log::offline::entries_after(from, applied.last)?;
    let (last, committed) = (applied.last, tail::known_committed(&entries));
    let entries = tail::convert(entries, applied, content.command)
        .map_err(|detail| StoreError::Damaged { path: from.join(log::FILE), detail })?;
    log::offline::continue_in(from, to, member, &log::offline::LogTail { purged: last, committed, entries })?;
    let path = to.join(machine::FILE);
    File::open(&path).and_then(|file| file.sync_all()).map_err(disk::disk("sync", &path))?;
    disk::sync_dir(to)
}
