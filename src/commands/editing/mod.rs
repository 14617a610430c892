//! What the commands that edit users' files share: the diff that they show, and the writing.

pub mod diff;
pub mod fix;
pub mod fixable;
pub mod secrets;

use std::path::Path;

use seedbed_manifest::edit::file::{FileEdit, FileNotReplaced, replace_files};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// Refuses standard input and pipes, which cannot be edited.
pub fn check_editable(option: &str, paths: &[String]) -> Result<(), Failure> {
    let is_stream = |path: &Path| path == Path::new("-") || path.exists() && !path.is_file() && !path.is_dir();
    match paths.iter().find(|path| is_stream(Path::new(path))) {
        Some(path) => {
            Err(Failure::usage(format!("{option} edits files, and `{path}` is none"))
                .hint("name a file or a directory"))
        }
        None => Ok(()),
    }
}

/// Replaces the files.
pub fn write(files: &[FileEdit]) -> Result<(), Failure> {
    replace_files(files).map_err(|FileNotReplaced { path, cause, replaced }| {
        let failure = Failure::new(Exit::Failed, format!("cannot write {path}: {cause}"));
        let failure = if replaced.is_empty() {
            failure.untouched("No file was changed.")
        } else {
            failure.detail(format!("already written: {}", replaced.join(", ")))
        };
        failure.hint("check the file, and run the command again")
    })
}
