//! Text that a person changes in an editor, or that a script replaces through standard input.

use std::fs::{self, DirBuilder};
use std::io::{self, IsTerminal as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;
use std::process::Command;

use seedbed_model::text_file;
use seedbed_terminal::failure::Failure;

/// The YAML `text` after `$VISUAL` or `$EDITOR` has ended; standard input when that is no terminal.
///
/// # Errors
/// When the editor fails, or the input cannot be read.
pub fn edited(text: &str) -> Result<String, Failure> {
    if !io::stdin().is_terminal() {
        return text_file::read_from(io::stdin()).map_err(|cause| Failure::because("read standard input", &cause));
    }
    // Editors write copies beside the file, so the whole directory is private.
    let dir = std::env::temp_dir().join(format!("seedbed-{}", uuid::Uuid::new_v4()));
    let edited = DirBuilder::new().mode(0o700).create(&dir).and_then(|()| run_editor(&dir.join("edit.yaml"), text));
    let _left_to_the_system = fs::remove_dir_all(&dir);
    edited.map_err(|cause| Failure::because("edit the text", &cause).untouched("Nothing was changed."))
}

fn run_editor(file: &Path, text: &str) -> io::Result<String> {
    fs::write(file, text)?;
    let status = Command::new("sh").args(["-c", r#"${VISUAL:-${EDITOR:-vi}} "$1""#, "sh"]).arg(file).status()?;
    if !status.success() {
        return Err(io::Error::other(format!("the editor ended with {status}")));
    }
    text_file::read(file)
}
