//! Refuses an output file that is also an input of the command, or another of its outputs.

use std::fs::File;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use seedbed_manifest::{Options, Source, Variables, read_at_most, read_paths};
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::Input;
use seedbed_terminal::layers::LayerArgs;

/// How many possible ends of one path are tried. A manifest in JSON can be a single line.
const ENDS_MAX: usize = 16;
/// The largest file that is searched although it cannot be loaded.
const UNREADABLE_BYTES_MAX: u64 = 16 << 20;

/// Checks the file of an option, such as `--out`, against the manifests, the files that they name, and those of variables.
///
/// # Errors
/// A usage error when the command reads that file, under any name.
pub fn check(option: &str, file: &Path, paths: &[String], layers: &LayerArgs) -> Result<(), Failure> {
    let Some(output) = identity(file) else { return Ok(()) };
    let (texts, mut all) = (texts(paths, layers), inputs(paths, layers, may_be_in_directory(file)));
    let has_stream = inputs(paths, layers, false).iter().any(|it| is_stream(it));
    let variables = if has_stream { None } else { layers.variables().ok().and_then(|(all, _)| all) };
    all.extend(texts.iter().flat_map(|text| secret_files(&expanded(text, variables.as_ref()))));
    // Most outputs spare the parsing.
    if !has_stream && texts.iter().any(|text| mentions(text, file)) {
        let options = Options { only_findings: true, ..Options::default() };
        all.extend(Input::gather(paths, layers, &options).map(|input| input.reading.included).unwrap_or_default());
    }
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
        all.extend(secret_files(&expanded(&source.text, input.reading.variables.as_ref())));
    }
    refuse(option, output, &all)
}

/// Whether manifests that could not be loaded may name a file that has content. Their variables are unknown.
pub fn may_be_named(file: &Path, paths: &[String], layers: &LayerArgs) -> bool {
    let Some(output) = identity(file).filter(|_| file.metadata().is_ok_and(|it| it.len() > 0)) else { return false };
    let may_be_it = |path: &PathBuf| path.to_string_lossy().contains("${") || identity(path) == Some(output);
    inputs(paths, layers, false).iter().any(|it| is_stream(it))
        || texts(paths, layers).iter().any(|text| mentions(text, file) || secret_files(text).iter().any(may_be_it))
}

/// Whether a path can be read only once.
fn is_stream(path: &Path) -> bool {
    path == Path::new(Source::STDIN)
        || path.starts_with("/dev/stdin")
        || path.exists() && !(path.is_file() || path.is_dir())
}

fn mentions(text: &str, file: &Path) -> bool {
    text.contains(&*file.file_name().unwrap_or_default().to_string_lossy())
}

/// The manifests that are not streams, including those with a wrong encoding.
fn texts(paths: &[String], layers: &LayerArgs) -> Vec<String> {
    let mut texts = Vec::new();
    for path in paths.iter().chain(&layers.overlays).filter(|it| !is_stream(Path::new(it))) {
        let read = read_paths(std::slice::from_ref(path), None);
        texts.extend(read.sources.into_iter().map(|it| it.text));
        for place in read.findings.iter().flat_map(|it| &it.place).filter(|it| Path::new(&it.file).is_file()) {
            let bytes = File::open(&place.file).and_then(|file| read_at_most(file, UNREADABLE_BYTES_MAX));
            texts.extend(bytes.ok().flatten().map(|it| String::from_utf8_lossy(&it).into_owned()));
        }
    }
    texts
}

fn expanded(text: &str, variables: Option<&Variables>) -> String {
    variables
        .into_iter()
        .flatten()
        .fold(text.to_owned(), |text, (name, value)| text.replace(&format!("${{{name}}}"), value))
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

/// The absolute paths of secrets, keys and certificates. The text is searched, because a manifest with errors gets a report too.
/// A character that can end a value can also be part of it, so a path is listed with each of its possible ends.
fn secret_files(text: &str) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for line in text.lines().filter(|line| !line.trim_start().starts_with('#')) {
        for marker in ["file:/", "file:$", "auth.ssh_key", "auth.age_key", "cluster_certificate_path"] {
            for (at, _) in line.match_indices(marker).filter(|(at, _)| !line[..*at].ends_with(char::is_alphanumeric)) {
                let rest =
                    line[at + marker.trim_end_matches(['/', '$']).len()..].trim_start_matches([':', ' ', '"', '\'']);
                // `file://` begins a URL.
                if rest.starts_with(['/', '$']) && !rest.starts_with("//") {
                    let ends = rest.match_indices(['"', '\'', ',', '}', '#']).map(|(end, _)| end).chain([rest.len()]);
                    files.extend(ends.take(ENDS_MAX).map(|end| rest[..end].trim_end().into()));
                }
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
        let found = secret_files(&format!("{named}\nf: 'file:/f,#1' # note"));
        for path in ["/a b", "/c", "/d", "/e", "/f,#1"] {
            assert!(found.contains(&path.into()), "{path}: {found:?}");
        }
        for text in ["logfile: /dev/stdout", "logfile:/a", "file: /a", "git: file:///a", "# file:/a"] {
            assert!(secret_files(text).is_empty(), "{text}");
        }
    }
}
