//! Notes on the files of a directory that a set lacks, although a user or another command may expect them in it.

use std::path::Path;

use serde_json::Value;

use crate::regular::{open_regular, read_at_most};
use crate::walk::{FileChoice, IGNORE_FILE, WalkRequest, WalkedDirectory, walk};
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

/// A note for each file on which a command with the PATH `dir` differs from sources and `watch`. `found` is what the command
/// has listed in the real directory `real`.
pub(crate) fn unlike_loops(dir: &Path, real: &Path, found: &WalkedDirectory) -> Vec<Finding> {
    let usual = walk(WalkRequest { real, written: real, bound: real, outer: Vec::new(), choice: FileChoice::Usual });
    let mut notes = Vec::new();
    let mut add = |below: &Path, message: &dyn Fn(&str) -> String, help: &str| {
        let path = dir.join(below);
        let message = message(&printable(&path.to_string_lossy()));
        notes.push(note(Code::UnlikeSource, &path, message).helping(help));
    };
    let is_new = |below: &Path| found.faults.iter().all(|fault| fault.below != below);
    if let Some(fault) = usual.faults.iter().find(|fault| is_new(&fault.below)) {
        let message = |path: &str| format!("sites, sources and `watch` cannot read `{path}`: {}", fault.cause);
        add(&fault.below, &message, "correct or remove it");
        return notes;
    }
    for below in usual.files.keys().filter(|below| !found.files.contains_key(*below)).take(NAMED_MAX) {
        let message = |path: &str| {
            format!(
                "sources and `watch` read `{path}`: the {IGNORE_FILE} of the working directory does not hold for them"
            )
        };
        add(below, &message, "list it in an ignore file beside it, or declare a site in .seedbed.yaml");
    }
    for below in found.files.keys().filter(|below| !usual.files.contains_key(*below)).take(NAMED_MAX) {
        let message = |path: &str| format!("sites, sources and `watch` skip `{path}`: its path is hidden or temporary");
        add(below, &message, "rename it, or list it in an ignore file");
    }
    notes
}
