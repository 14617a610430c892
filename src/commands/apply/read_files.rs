//! The files that a command has read, under names that other machines have for them too.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::git_command::{git, output};
use seedbed_manifest::{LocatedPath, locate_in_checkout};
use seedbed_model::ReadFiles;
use seedbed_terminal::input::Input;

/// A file of a checkout has the name of its repository in place of the top directory.
pub fn read_files(input: &Input) -> ReadFiles {
    let mut repositories: BTreeMap<PathBuf, String> = BTreeMap::new();
    let mut name_of = |path: &String| {
        let LocatedPath { checkout, path } = locate_in_checkout(path);
        let Some(checkout) = checkout else { return path.to_string_lossy().into_owned() };
        let repository = repositories.entry(checkout).or_insert_with_key(|top| repository_name(top));
        Path::new(repository).join(path).to_string_lossy().into_owned()
    };
    let paths = input.reading.paths.iter().map(&mut name_of).collect();
    let server_keys = input.loaded.server_keys.iter().map(|(key, file)| (key.clone(), name_of(file))).collect();
    ReadFiles { paths, server_keys }
}

/// The last step of the URL of `origin`, which is the same for each protocol. Without one, the name of the directory.
fn repository_name(top: &Path) -> String {
    let origin = output(git(top).args(["config", "--get", "remote.origin.url"]));
    let place = origin.unwrap_or_else(|_| top.to_string_lossy().into_owned());
    let place = place.trim_end_matches('/').trim_end_matches(".git").trim_end_matches('/');
    place.rsplit(['/', ':']).next().unwrap_or_default().to_owned()
}
