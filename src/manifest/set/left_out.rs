//! The secrets that an export has left out. It names them in comments, because not every kind has the field `secrets`.

use std::collections::BTreeMap;

use crate::source::Source;
use seedbed_kinds::directives::{self, SECRETS};
use seedbed_kinds::secrets;
use seedbed_model::{CollectMap as _, Declared, Desired, Key, Place};

/// The comment of an export, after the name of a key.
pub const SECRET_LEFT_OUT: &str = " is a secret and left out; it stays as it is";

/// Lets each such key of the object that has the comment keep its value.
pub fn mark(desired: &mut Desired, sources: &[Source]) {
    for source in sources.iter().filter(|source| source.text.contains(SECRET_LEFT_OUT)) {
        let in_file = desired.objects.iter().filter(|(_, declared)| declared.at.file == source.path);
        let by_line: BTreeMap<u32, Key> = in_file.map(|(key, declared)| (declared.at.line, key.clone())).collect_map();
        let mut section = "";
        for (number, line) in (1..).zip(source.text.lines()) {
            if line.starts_with(|first: char| first.is_ascii_alphabetic()) {
                section = line;
            }
            let Some(name) = line.trim().strip_prefix("# ").and_then(|text| text.strip_suffix(SECRET_LEFT_OUT)) else {
                continue;
            };
            // The section of the server may have nothing but such comments.
            let key = match by_line.range(..number).next_back() {
                _ if section.starts_with("config:") => Key::server(),
                Some((_, key)) => key.clone(),
                None => continue,
            };
            let at = Place { line: number, column: 1, ..Place::of_file(&source.path) };
            let declared = desired.objects.entry(key.clone()).or_insert_with(|| Declared { at, ..Declared::default() });
            leave_out(&key, declared, name);
        }
    }
}

fn leave_out(key: &Key, declared: &mut Declared, name: &str) {
    if declared.spec.config().contains_key(name) {
        return;
    }
    if directives::has(key, SECRETS) {
        secrets::mark(&mut declared.spec, [name.to_owned()]);
    } else {
        declared.left_out.insert(name.to_owned());
    }
}
