//! The editor on whole files: ours, and with `make corpus` other people's.

use std::fs;
use std::path::{Path, PathBuf};

use super::fuzz_corpus::edits::{Tally, change_each_value};

fn manifests_below(directory: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory).expect("a directory") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            files.extend(manifests_below(&path));
        } else if path.extension().is_some_and(|end| end == "yaml") {
            files.push(path);
        }
    }
    files
}

/// Edits each value of each file, as it is and as Windows saves it. At most one edit in a hundred may be refused.
pub fn edit_every_value_below(directory: &Path) {
    let (mut values, mut refused) = (0, Vec::new());
    for path in manifests_below(directory) {
        let text = fs::read_to_string(&path).expect("a file");
        let on_windows =
            format!("\u{feff}{}", text.trim_start_matches('\u{feff}').replace('\r', "").replace('\n', "\r\n"));
        let mut tally = Tally::default();
        change_each_value(&text, &mut tally);
        change_each_value(&on_windows, &mut tally);
        values += tally.values;
        refused.extend(tally.refused.iter().map(|refusal| format!("{}: {refusal}", path.display())));
    }
    println!("{} of {values} edits were refused\n{}", refused.len(), refused.join("\n"));
    assert!(values > 100 && refused.len() * 100 <= values, "{} of {values}", refused.len());
}

#[test]
fn each_value_of_the_examples_can_be_changed_alone() {
    edit_every_value_below(&Path::new(env!("CARGO_MANIFEST_DIR")).join("examples"));
}
