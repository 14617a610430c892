//! Replaces edited files atomically, in their own encoding, unless somebody has changed them meanwhile.

use std::fs::{self, File, Metadata, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, fchown};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

use crate::yaml::encoding::{decode, encode_like};

/// The old and the new text of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileEdit {
    /// The path as the user named it.
    pub path: String,
    /// The text that was read; `None` for a new file.
    pub before: Option<String>,
    /// The edited text.
    pub after: String,
}

/// Why a file was not replaced.
#[derive(Debug)]
pub struct FileNotReplaced {
    /// Its path.
    pub path: String,
    /// The reason.
    pub cause: io::Error,
    /// The files that were replaced before it.
    pub replaced: Vec<String>,
}

/// A new content beside the file that it replaces.
struct StagedFile<'e> {
    edit: &'e FileEdit,
    /// The file itself, if the path is a symbolic link.
    target: PathBuf,
    temporary: NamedTempFile,
}

/// Replaces files. All new contents are on the disk before the first file changes.
///
/// # Errors
/// The first file that cannot be written, or that no longer has the text that was read.
pub fn replace_files(edits: &[FileEdit]) -> Result<(), FileNotReplaced> {
    let mut staged = Vec::new();
    for edit in edits {
        let refused = |cause| FileNotReplaced { path: edit.path.clone(), cause, replaced: Vec::new() };
        staged.push(stage(edit).map_err(refused)?);
    }
    let mut replaced = Vec::new();
    for file in staged {
        let path = file.edit.path.clone();
        match file.commit() {
            Ok(()) => replaced.push(path),
            Err(cause) => return Err(FileNotReplaced { path, cause, replaced }),
        }
    }
    Ok(())
}

fn stage(edit: &FileEdit) -> io::Result<StagedFile<'_>> {
    let target = if edit.before.is_some() { fs::canonicalize(&edit.path)? } else { std::path::absolute(&edit.path)? };
    // Loops skip hidden names. The umask decides about a new file, and nobody may read the copy of a private one.
    let mode = Permissions::from_mode(if edit.before.is_some() { 0o600 } else { 0o666 });
    let directory = target.parent().unwrap_or(Path::new("/"));
    let mut temporary = tempfile::Builder::new().prefix(".seedbed-").permissions(mode).tempfile_in(directory)?;
    let mut old_bytes = Vec::new();
    if let Some(before) = &edit.before {
        copy_access(&fs::metadata(&target)?, temporary.as_file())?;
        old_bytes = read_unchanged(&target, before)?;
    }
    temporary.write_all(&encode_like(&old_bytes, &edit.after))?;
    temporary.as_file().sync_all()?;
    Ok(StagedFile { edit, target, temporary })
}

impl StagedFile<'_> {
    fn commit(self) -> io::Result<()> {
        match &self.edit.before {
            Some(before) => {
                read_unchanged(&self.target, before)?;
                self.temporary.persist(&self.target)?;
            }
            None => drop(self.temporary.persist_noclobber(&self.target)?),
        }
        Ok(())
    }
}

fn copy_access(old: &Metadata, new: &File) -> io::Result<()> {
    if !old.is_file() {
        return Err(io::Error::other("it is not a regular file"));
    }
    if old.permissions().readonly() {
        return Err(io::Error::other("it is read-only"));
    }
    // Only root can give a file away. For others it becomes their own, as with an editor that saves by renaming.
    let _ = fchown(new, Some(old.uid()), Some(old.gid())).or_else(|_| fchown(new, None, Some(old.gid())));
    new.set_permissions(old.permissions())
}

fn read_unchanged(path: &Path, expected: &str) -> io::Result<Vec<u8>> {
    let bytes = fs::read(path)?;
    if decode("", bytes.clone()).is_ok_and(|text| text == expected) {
        return Ok(bytes);
    }
    Err(io::Error::other("it has changed since it was read"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edit_of(path: &Path, before: Option<&str>) -> FileEdit {
        FileEdit { path: path.display().to_string(), before: before.map(str::to_owned), after: "a: é\n".to_owned() }
    }

    #[test]
    fn a_file_keeps_its_encoding_its_mode_and_its_link() {
        let dir = tempfile::tempdir().expect("a directory");
        let (file, link) = (dir.path().join("a.yaml"), dir.path().join("link.yaml"));
        let wide = |text: &str| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_be_bytes).collect::<Vec<_>>();
        fs::write(&file, wide("a: 1\n")).expect("a file");
        fs::set_permissions(&file, Permissions::from_mode(0o640)).expect("a mode");
        std::os::unix::fs::symlink("a.yaml", &link).expect("a link");
        replace_files(&[edit_of(&link, Some("a: 1\n"))]).expect("replaced");
        assert_eq!(fs::read(&file).expect("a file"), wide("a: é\n"));
        assert_eq!(fs::metadata(&file).expect("a file").mode() & 0o777, 0o640);
        assert!(link.is_symlink());
    }

    #[test]
    fn one_file_that_has_changed_keeps_all_as_they_are() {
        let dir = tempfile::tempdir().expect("a directory");
        let (same, changed) = (dir.path().join("a.yaml"), dir.path().join("b.yaml"));
        fs::write(&same, "a: 1\n").expect("a file");
        fs::write(&changed, "a: 2\n").expect("a file");
        let edits = [edit_of(&same, Some("a: 1\n")), edit_of(&changed, Some("a: 1\n"))];
        let refused = replace_files(&edits).expect_err("refused");
        assert_eq!(refused.cause.to_string(), "it has changed since it was read");
        assert!(replace_files(&[edit_of(&changed, None)]).is_err(), "a new file replaces none");
        assert_eq!([same, changed].map(|path| fs::read_to_string(path).expect("a file")), ["a: 1\n", "a: 2\n"]);
        assert_eq!(fs::read_dir(dir.path()).expect("a directory").count(), 2);
    }
}
