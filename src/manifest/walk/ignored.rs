//! `.seedbedignore`: the patterns that leave files of a directory out of its set.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use ignore::Match;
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
    /// Why it is a link that loops do not follow, if it is one.
    pub stray: Option<String>,
    /// The first line that is not a pattern. The other lines hold.
    invalid_line: Option<InvalidLine>,
}

#[derive(Clone)]
struct InvalidLine {
    number: usize,
    /// It quotes the line.
    cause: ignore::Error,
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
        let stray = stray(bound, &real);
        if let Some(why) = stray.as_ref().filter(|_| !real.starts_with(bound)) {
            return Err(io::Error::other(why.clone()));
        }
        let bytes = read_at_most(open_regular_below(bound, &real)?, BYTES_MAX)?;
        let bytes = bytes.ok_or_else(|| io::Error::other(format!("it is larger than {} MiB", BYTES_MAX >> 20)))?;
        let text = text_file::decode(&bytes)?;

        let mut builder = GitignoreBuilder::new(written);
        let mut invalid_line = None;
        for (number, line) in (1..).zip(text.lines()) {
            if let Err(cause) = builder.add_line(None, line) {
                invalid_line.get_or_insert(InvalidLine { number, cause });
            }
        }
        let patterns = builder.build().map_err(|_| io::Error::other("its patterns cannot be used"))?;
        let stray = if has_own_name { None } else { stray };
        Ok(Some(Self { patterns, real, stray, invalid_line }))
    }

    /// The error for the first line that is not a pattern. It does not quote the line, because a loop stores its errors, and
    /// the file may be something else, and private.
    pub fn pattern_error(&self) -> Option<io::Error> {
        self.invalid_line.as_ref().map(|line| io::Error::other(format!("line {} is not a pattern", line.number)))
    }

    /// The same with the line and what is wrong with it, for a user who can read the file.
    pub(crate) fn quoted_pattern_error(&self) -> Option<io::Error> {
        self.invalid_line.as_ref().map(|line| io::Error::other(format!("line {}: {}", line.number, line.cause)))
    }
}

/// What the nearest matching pattern says of a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PatternMatch {
    Excluded,
    /// A pattern with `!`.
    Included,
    None,
}

/// Matches a path against the ignore files that hold for it, the outermost first.
pub fn matched(files: &[IgnoreFile], written: &Path, is_dir: bool) -> PatternMatch {
    for file in files.iter().rev() {
        match file.patterns.matched(written, is_dir) {
            Match::Ignore(_) => return PatternMatch::Excluded,
            Match::Whitelist(_) => return PatternMatch::Included,
            Match::None => {}
        }
    }
    PatternMatch::None
}
