//! The logs that the engine writes of a container.

use std::path::{Path, PathBuf};

use crate::Doing;
use seedbed_host::HostError;

/// The latest part of a log, with the part that was put aside when it became too long.
pub fn read_log(path: &Path) -> Vec<u8> {
    let read = |path: &Path| std::fs::read(path).unwrap_or_default();
    let earlier = PathBuf::from(format!("{}.1", path.display()));
    [read(&earlier), read(path)].concat()
}

/// Empties a log, which the engine may have open.
pub fn clear_log(path: &Path) -> Result<(), HostError> {
    let _there_may_be_none = std::fs::remove_file(format!("{}.1", path.display()));
    match std::fs::OpenOptions::new().write(true).truncate(true).open(path) {
        Err(cause) if cause.kind() == std::io::ErrorKind::NotFound => Ok(()),
        other => other.map(drop).doing("empty", path),
    }
}
