//! `.seedbedignore` in watched directories: leaves out the same files as `seedbed validate` does.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use ignore::Match;
use ignore::gitignore::{Gitignore, GitignoreBuilder};

use super::resolve::resolve;
use seedbed_manifest::{open_regular_below, read_at_most, stray};

/// The name of the file.
const NAME: &str = ".seedbedignore";
/// Size limit of one file, far above real ones.
const BYTES_MAX: u64 = 1 << 20;

/// The patterns for a directory: its own and those of its parents, up to the watched root.
#[derive(Clone, Default)]
pub struct Ignored {
    levels: Vec<Gitignore>,
}

impl Ignored {
    /// Adds the patterns of the directory `dir` below. Also returns the path of its ignore file, if it has one; the
    /// file must lie below `bound`.
    ///
    /// # Errors
    /// When the file cannot be read: without its patterns, files would be applied that are meant to be ignored.
    pub fn within(&self, dir: &Path, bound: &Path) -> io::Result<(Self, Option<PathBuf>)> {
        let file = dir.join(NAME);
        if fs::symlink_metadata(&file).is_err_and(|cause| cause.kind() == io::ErrorKind::NotFound) {
            return Ok((self.clone(), None));
        }
        let way = resolve(&file).map_err(|lost| lost.cause)?;
        let text = read(&way.real, bound).map_err(|cause| io::Error::new(cause.kind(), format!("{NAME}: {cause}")))?;
        let mut builder = GitignoreBuilder::new(dir);
        for (at, line) in text.lines().enumerate() {
            // The message does not quote the line: the file may be something else, with content that must stay private.
            let failed = |_| io::Error::other(format!("{NAME}: line {} is not a pattern", at + 1));
            builder.add_line(None, line).map_err(failed)?;
        }
        let level = builder.build().map_err(|_| io::Error::other(format!("{NAME}: its patterns cannot be used")))?;
        let mut levels = self.levels.clone();
        levels.push(level);
        Ok((Self { levels }, Some(way.real)))
    }

    /// Whether a path is ignored: the nearest pattern that matches it decides.
    pub fn has(&self, path: &Path, is_dir: bool) -> bool {
        let mut matches = self.levels.iter().rev().map(|level| level.matched(path, is_dir));
        matches.find(|found| !found.is_none()).is_some_and(|found| matches!(found, Match::Ignore(_)))
    }
}

fn read(real: &Path, bound: &Path) -> io::Result<String> {
    if let Some(why) = stray(bound, real).filter(|_| real.file_name().is_none_or(|name| name != NAME)) {
        return Err(io::Error::other(why));
    }
    let bytes = read_at_most(open_regular_below(bound, real)?, BYTES_MAX)?;
    let bytes = bytes.ok_or_else(|| io::Error::other(format!("it is larger than {} MiB", BYTES_MAX >> 20)))?;
    String::from_utf8(bytes).map_err(|_| io::Error::other("it is not UTF-8 text"))
}
