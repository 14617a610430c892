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

/// The path in the URL of `origin`, which is the same for each protocol and alias of a host. Without one, the path of the directory.
fn repository_name(top: &Path) -> String {
    let origin = output(git(top).args(["config", "--get", "remote.origin.url"]));
    path_in(&origin.unwrap_or_else(|_| top.to_string_lossy().into_owned())).to_owned()
}

fn path_in(url: &str) -> &str {
    let path = match url.split_once("://") {
        Some((_, rest)) => rest.split_once('/').unwrap_or_default().1,
        None if url.starts_with(['/', '.']) => url,
        None => url.split_once(':').map_or(url, |(_, path)| path),
    };
    path.trim_matches('/').trim_end_matches(".git").trim_end_matches('/')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repository_has_one_name_for_each_protocol() {
        for url in
            ["https://me:pw@git.example/ops/infra.git/", "ssh://git@git.example:22/ops/infra", "work:ops/infra.git"]
        {
            assert_eq!(path_in(url), "ops/infra");
        }
        assert_eq!([path_in("file:///srv/infra.git"), path_in("/srv/infra/.git")], ["srv/infra"; 2]);
    }
}
