//! Notes on the files of a directory that a set lacks, although a user may expect them in it.

use std::path::Path;

use serde_json::Value;

use crate::regular::{open_regular, read_at_most};
use crate::walk::IGNORE_FILE;
use seedbed_model::{Code, Finding, Place, Severity, decode, printable, text_file};

/// A larger JSON file is not examined.
const JSON_BYTES_MAX: u64 = 1 << 20;
/// How many files of one directory are examined, and how many are named.
const EXAMINED_MAX: usize = 1_000;
const NAMED_MAX: usize = 20;

fn note(code: Code, path: &Path, message: String) -> Finding {
    let finding = code.warning(message).at(Place::of_file(path.to_string_lossy()));
    Finding { severity: Severity::Note, ..finding }
}

/// A note for each of these files below `dir` that looks like a manifest, and is skipped for its ending.
pub fn near_misses(dir: &Path, files: impl IntoIterator<Item = impl AsRef<Path>>) -> Vec<Finding> {
    let paths = files.into_iter().take(EXAMINED_MAX).map(|below| dir.join(below));
    let manifests = paths.filter(|path| is_like_a_manifest(path)).take(NAMED_MAX);
    let skipped = |path: std::path::PathBuf| {
        let shown = path.to_string_lossy();
        let message = format!("`{}` looks like a manifest, but is not read", printable(&shown));
        note(Code::SkippedFile, &path, message)
            .helping(format!("give it the ending .yaml, or list it in a {IGNORE_FILE}"))
    };
    manifests.map(skipped).collect()
}

fn is_like_a_manifest(path: &Path) -> bool {
    if !path.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("json")) {
        return true;
    }
    let Ok(Some(bytes)) = open_regular(path).and_then(|file| read_at_most(file, JSON_BYTES_MAX)) else { return false };
    let Ok(text) = text_file::decode(&bytes) else { return false };
    let Ok(document) = decode::text::<Value>(text) else { return false };
    let has_named_object = |section: &str| document[section][0]["name"].is_string();
    seedbed_kinds::all().iter().any(|kind| has_named_object(kind.words().section))
}
