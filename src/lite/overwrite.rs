//! Refuses an output file that is also an input of the command, or another of its outputs.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use seedbed_manifest::{Options, Source, read_paths};
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::Input;
use seedbed_terminal::layers::LayerArgs;

/// Checks the file of an option, such as `--out`, against the manifests, the files that they name, and those of variables.
///
/// # Errors
/// A usage error when the command reads that file, under any name.
pub fn check(option: &str, file: &Path, paths: &[String], layers: &LayerArgs) -> Result<(), Failure> {
    let Some(output) = identity(file) else { return Ok(()) };
    let all = [inputs(paths, layers, may_be_in_directory(file)), included(file, paths, layers)].concat();
    refuse(option, output, &all)
}

/// Checks the same file against what loaded manifests name, which covers secrets and streams.
///
/// # Errors
/// The same.
pub fn check_loaded(option: &str, file: &Path, input: &Input) -> Result<(), Failure> {
    let Some(output) = identity(file) else { return Ok(()) };
    let mut all = input.reading.included.clone();
    for source in &input.sources {
        let mut text = source.text.clone();
        for (name, value) in input.reading.variables.iter().flatten() {
            text = text.replace(&format!("${{{name}}}"), value);
        }
        all.extend(secret_files(&text));
    }
    refuse(option, output, &all)
}

fn refuse(option: &str, output: (u64, u64), inputs: &[PathBuf]) -> Result<(), Failure> {
    match inputs.iter().find(|input| identity(input) == Some(output)) {
        Some(input) => Err(Failure::usage(format!("{option} would write to the input {}", input.display()))
            .hint(format!("give {option} another file"))),
        None => Ok(()),
    }
}

/// Whether two outputs name one regular file, which need not exist yet.
pub fn is_same(first: &Path, second: &Path) -> bool {
    if first.exists() {
        return identity(first).is_some_and(|it| identity(second) == Some(it));
    }
    let entry = |path: &Path| {
        let path = std::path::absolute(path).ok()?;
        Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?))
    };
    entry(first).is_some_and(|it| entry(second) == Some(it))
}

/// Whether a directory can have this file as a manifest. Most outputs spare the reading of large directories.
fn may_be_in_directory(file: &Path) -> bool {
    let is_yaml = |path: PathBuf| path.extension().is_some_and(|end| end == "yaml" || end == "yml");
    file.canonicalize().is_ok_and(is_yaml) || file.metadata().is_ok_and(|it| it.nlink() > 1)
}

fn inputs(paths: &[String], layers: &LayerArgs, with_directories: bool) -> Vec<PathBuf> {
    let mut inputs: Vec<PathBuf> = layers.vars.iter().chain(&layers.env_file).cloned().collect();
    for path in paths.iter().chain(&layers.overlays) {
        if path == Source::STDIN {
            inputs.push("/dev/stdin".into());
        } else if with_directories && Path::new(path).is_dir() {
            let listed = read_paths(std::slice::from_ref(path), None).sources;
            inputs.extend(listed.into_iter().map(|source| source.path.into()));
        } else {
            inputs.push(path.into());
        }
    }
    inputs
}

/// The files that the manifests name. They are parsed only if they mention the name of `file`, and never from a stream,
/// which can be read only once.
fn included(file: &Path, paths: &[String], layers: &LayerArgs) -> Vec<PathBuf> {
    let is_stream = |path: &PathBuf| path.starts_with("/dev/stdin") || !(path.is_file() || path.is_dir());
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let mentions = |paths: &[String]| read_paths(paths, None).sources.iter().any(|it| it.text.contains(&*name));
    if inputs(paths, layers, false).iter().any(is_stream)
        || !paths.chunks(1).chain(layers.overlays.chunks(1)).any(mentions)
    {
        return Vec::new();
    }
    let options = Options { only_findings: true, ..Options::default() };
    Input::gather(paths, layers, &options).map(|input| input.reading.included).unwrap_or_default()
}

/// The absolute paths of secrets, keys and certificates. The text is searched, because a manifest with errors gets a report too.
fn secret_files(text: &str) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for line in text.lines().filter(|line| !line.trim_start().starts_with('#')) {
        for marker in ["file:/", "auth.ssh_key", "auth.age_key", "cluster_certificate_path"] {
            for (at, _) in line.match_indices(marker).filter(|(at, _)| !line[..*at].ends_with(char::is_alphanumeric)) {
                let rest = line[at + marker.trim_end_matches('/').len()..].trim_start_matches([':', ' ', '"', '\'']);
                let path = rest.split(['"', '\'', ',', '}', '#']).next().unwrap_or_default().trim_end();
                // `file://` begins a URL.
                files.extend((path.starts_with('/') && !path.starts_with("//")).then(|| path.into()));
            }
        }
    }
    files
}

/// The device and the inode of a regular file.
fn identity(path: &Path) -> Option<(u64, u64)> {
    path.metadata().ok().filter(|it| it.is_file()).map(|it| (it.dev(), it.ino()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_references_and_keys_name_secret_files() {
        let named = "a: file:/a b # note\r\nb: {c: 'file:/c', \"auth.ssh_key\": \"/d\"}\ncluster_certificate_path: /e";
        assert_eq!(secret_files(named), ["/a b", "/c", "/d", "/e"].map(PathBuf::from));
        for text in ["logfile: /dev/stdout", "logfile:/a", "file: /a", "git: file:///a", "# file:/a"] {
            assert!(secret_files(text).is_empty(), "{text}");
        }
    }
}
