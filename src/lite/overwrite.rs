//! Refuses an output file that is also an input of the command.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use seedbed_manifest::read_paths;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::layers::LayerArgs;

/// Checks the file of an option, such as `--out`, against the manifests, the overlays and the files of variables.
///
/// # Errors
/// A usage error when the command reads that file, under any name.
pub fn check(option: &str, file: &Path, paths: &[String], layers: &LayerArgs) -> Result<(), Failure> {
    let Some(output) = identity(file) else { return Ok(()) };
    let real = file.canonicalize().unwrap_or_default();
    let may_be_listed = real.extension().is_some_and(|end| end == "yaml" || end == "yml");
    let mut inputs: Vec<PathBuf> = layers.vars.iter().chain(&layers.env_file).cloned().collect();
    for path in paths.iter().chain(&layers.overlays) {
        if may_be_listed && Path::new(path).is_dir() {
            let listed = read_paths(std::slice::from_ref(path), None).sources;
            inputs.extend(listed.iter().map(|source| PathBuf::from(&source.path)));
        } else {
            inputs.push(path.into());
        }
    }
    match inputs.iter().find(|input| identity(input) == Some(output)) {
        Some(input) => Err(Failure::usage(format!("{option} would write to the input {}", input.display()))
            .hint(format!("give {option} another file"))),
        None => Ok(()),
    }
}

/// The device and the inode of a regular file.
fn identity(path: &Path) -> Option<(u64, u64)> {
    path.metadata().ok().filter(|it| it.is_file()).map(|it| (it.dev(), it.ino()))
}
