//! Making and removing the directories and files of pools, so that doing it twice does no harm.

use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use crate::Doing;
use crate::files::gone;
use seedbed_host::HostError;

/// Makes a directory that only root lists, with those above it.
pub fn make_directory(path: &Path) -> Result<(), HostError> {
    std::fs::DirBuilder::new().recursive(true).mode(0o711).create(path).doing("make directory", path)
}

/// Removes a directory, which must be empty. It need not exist.
pub fn remove_empty(path: &Path) -> Result<(), HostError> {
    gone(std::fs::remove_dir(path)).doing("remove directory", path)
}

/// Removes a file. It need not exist.
pub fn remove_file(path: &Path) -> Result<(), HostError> {
    gone(std::fs::remove_file(path)).doing("remove", path)
}

/// Makes the names in a directory durable. Syncing a file does not do that.
pub fn sync_names(folder: &Path) -> Result<(), HostError> {
    std::fs::File::open(folder).and_then(|folder| folder.sync_all()).doing("sync", folder)
}
