//! The directories above a directory of manifests whose files hold for it: their ignore files, and a file of sites.

use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use super::IgnoreFile;
use crate::regular::stray;

/// The top of the git checkout that has a real path.
pub fn checkout_of(real: &Path) -> Option<&Path> {
    real.ancestors().find(|dir| dir.join(".git").exists())
}

/// The directory that the links in a real directory may not lead out of: its checkout, unless it is hidden in that.
pub fn bound_of(real: &Path) -> &Path {
    checkout_of(real).filter(|top| stray(top, real).is_none()).unwrap_or(real)
}

/// The highest directory whose files hold for a real path: the top of its checkout. Outside of one, the way up ends below a
/// directory in which everybody may create files, such as `/tmp`.
pub fn top_of(real: &Path) -> &Path {
    let is_private = |dir: &&Path| dir.metadata().is_ok_and(|found| found.mode() & 0o002 == 0);
    checkout_of(real).or_else(|| real.ancestors().skip(1).take_while(is_private).last()).unwrap_or(real)
}

/// An ignore file that cannot be used.
pub struct UnusableIgnoreFile {
    /// Its directory.
    pub dir: PathBuf,
    /// The reason.
    pub cause: io::Error,
}

/// The ignore files from the real directory `top` down to the parent of the directory `below` it, the outermost first.
pub fn ignore_files(top: &Path, below: &Path) -> Result<Vec<IgnoreFile>, UnusableIgnoreFile> {
    let mut files = Vec::new();
    let mut dir = top.to_owned();
    for step in below {
        files
            .extend(IgnoreFile::read(&dir, &dir, top).map_err(|cause| UnusableIgnoreFile { dir: dir.clone(), cause })?);
        dir.push(step);
    }
    Ok(files)
}

/// The same from [`top_of`] a real directory.
pub fn ignore_files_above(real: &Path) -> Result<Vec<IgnoreFile>, UnusableIgnoreFile> {
    let top = top_of(real);
    ignore_files(top, real.strip_prefix(top).unwrap_or(Path::new("")))
}
