//! `.seedbedignore`: the patterns that leave files of a directory out of its set.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use ignore::gitignore::{Gitignore, GitignoreBuilder};

use super::resolve::resolve;
use crate::regular::{open_regular_below, read_at_most, stray};
use seedbed_model::text_file;

/// The ignore file: it excludes files from a directory, with the syntax of `.gitignore`.
pub const IGNORE_FILE: &str = ".seedbedignore";
/// Size limit of one file, far above real ones.
const BYTES_MAX: u64 = 1 << 20;

/// One ignore file that was read.
#[derive(Clone)]
pub struct IgnoreFile {
    patterns: Gitignore,
    /// Its real path.
    pub real: PathBuf,
}

impl IgnoreFile {
    /// Reads the ignore file of the real directory `dir`, if it has one. The file must lie below `bound`. Its patterns are
    /// relative to `written`, the path of that directory as the walk names it.
    ///
    /// # Errors
    /// When the file cannot be read: without its patterns, files would be applied that are meant to be ignored.
    pub fn read(dir: &Path, written: &Path, bound: &Path) -> io::Result<Option<Self>> {
        let file = dir.join(IGNORE_FILE);
        if fs::symlink_metadata(&file).is_err_and(|cause| cause.kind() == io::ErrorKind::NotFound) {
            return Ok(None);
        }
        let real = resolve(&file).map_err(|lost| lost.cause)?.real;
        let has_own_name = real.file_name().is_some_and(|name| name == IGNORE_FILE);
        if let Some(why) = stray(bound, &real).filter(|_| !has_own_name || !real.starts_with(bound)) {
            return Err(io::Error::other(why));
        }
        let bytes = read_at_most(open_regular_below(bound, &real)?, BYTES_MAX)?;
        let bytes = bytes.ok_or_else(|| io::Error::other(format!("it is larger than {} MiB", BYTES_MAX >> 20)))?;
        let text = text_file::decode(&bytes)?;

        let mut builder = GitignoreBuilder::new(written);
        for (number, line) in (1..).zip(text.lines()) {
            // The line is not quoted: a loop stores its errors, and the file may be something else, and private.
            builder.add_line(None, line).map_err(|_| io::Error::other(format!("line {number} is not a pattern")))?;
        }
        let patterns = builder.build().map_err(|_| io::Error::other("its patterns cannot be used"))?;
        Ok(Some(Self { patterns, real }))
    }
}

/// Whether the nearest matching pattern excludes a path. `files` are those that hold for it, the outermost first.
pub fn is_excluded(files: &[IgnoreFile], written: &Path, is_dir: bool) -> bool {
    let mut matches = files.iter().rev().map(|file| file.patterns.matched(written, is_dir));
    matches.find(|found| !found.is_none()).is_some_and(|found| found.is_ignore())
}
