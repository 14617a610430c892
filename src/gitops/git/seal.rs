//! Notices that something else has changed a checkout, such as a cleaner of temporary files.
//!
//! What a missing manifest has declared would be pruned. So the state of all files is recorded when they are written,
//! and compared before they count. As in git's index, that state is the metadata, so a comparison reads no content.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use sha2::{Digest as _, Sha256};

/// Records the files of a checkout as they are now. Blocks.
pub fn record(checkout: &Path) -> io::Result<()> {
    fs::write(file_of(checkout), digest(checkout)?)
}

/// Whether a checkout has the recorded files and no others. Blocks.
pub fn is_intact(checkout: &Path) -> bool {
    match (fs::read(file_of(checkout)), digest(checkout)) {
        (Ok(recorded), Ok(found)) => recorded == found,
        _ => false,
    }
}

/// A source has one checkout at a time, and its record lies beside the directory of checkouts.
fn file_of(checkout: &Path) -> PathBuf {
    checkout.parent().unwrap_or(checkout).with_extension("seal")
}

fn digest(checkout: &Path) -> io::Result<Vec<u8>> {
    let mut hasher = Sha256::new();
    let mut pending = vec![checkout.to_owned()];
    while let Some(dir) = pending.pop() {
        let mut paths = fs::read_dir(dir)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
        paths.sort();
        for path in paths {
            let metadata = fs::symlink_metadata(&path)?;
            hasher.update(path.as_os_str().as_encoded_bytes());
            hasher.update([0]);
            if metadata.is_dir() {
                pending.push(path);
                continue;
            }
            // Every write moves the time of change, and no program can set it back.
            hasher.update(metadata.ctime().to_le_bytes());
            hasher.update(metadata.ctime_nsec().to_le_bytes());
            hasher.update(metadata.ino().to_le_bytes());
            hasher.update(metadata.len().to_le_bytes());
        }
    }
    Ok(hasher.finalize().to_vec())
}
