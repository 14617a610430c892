//! Marks the directories of a checkout whose files are not in it: submodules and links to directories.
//!
//! They would look empty, and what they declare would be pruned. The scan reports a marked directory, so only those
//! matter that a source reads and does not ignore.

use std::ffi::OsStr;
use std::fs;
use std::io::{self, Write as _};
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use super::super::scan::UNREAD_MARK;
use super::listing::{TreeEntry, TreeEntryKind};

/// The longest target of a link on Linux.
const TARGET_BYTES_MAX: u64 = 4096;

/// Marks them in the checkout `dir` of a commit with these entries.
pub fn mark(dir: &Path, entries: &[TreeEntry]) -> io::Result<()> {
    let mut links: Vec<&TreeEntry> = entries.iter().filter(|entry| entry.kind == TreeEntryKind::Link).collect();
    for submodule in entries.iter().filter(|entry| entry.kind == TreeEntryKind::Submodule) {
        write_mark(&dir.join(&submodule.path), "it is a git submodule, which sources do not fetch")?;
    }
    // A link may lead to another link.
    loop {
        let to_dirs: Vec<&TreeEntry> = links.extract_if(.., |link| leads_to_directory(dir, link)).collect();
        if to_dirs.is_empty() {
            return Ok(());
        }
        for path in to_dirs.iter().map(|link| dir.join(&link.path)) {
            fs::remove_file(&path)?;
            write_mark(&path, "it is a link to a directory, which sources do not follow")?;
        }
    }
}

/// Git has written the target of a link as the content of a plain file.
fn leads_to_directory(dir: &Path, link: &TreeEntry) -> bool {
    let path = dir.join(&link.path);
    let target = (link.bytes <= TARGET_BYTES_MAX).then(|| fs::read(&path).ok()).flatten();
    let real = target.and_then(|target| path.with_file_name(OsStr::from_bytes(&target)).canonicalize().ok());
    real.is_some_and(|real| real.is_dir() && dir.canonicalize().is_ok_and(|top| real.starts_with(top)))
}

fn write_mark(dir: &Path, why: &str) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    let mut file = fs::File::create_new(dir.join(UNREAD_MARK))?;
    write!(file, "{why}; commit its files, or list it in .seedbedignore")
}
