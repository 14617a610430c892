//! The secrets that an export has left out. An export of release a5b9871b names them only in comments.

use std::collections::BTreeMap;

use crate::source::Source;
use seedbed_kinds::directives::{self, SECRETS};
use seedbed_kinds::secrets;
use seedbed_model::{CollectMap as _, Desired};

/// The comment of an export, after the name of a key.
pub const SECRET_LEFT_OUT: &str = " is a secret and left out; it stays as it is";

/// Lists each such key under `secrets` of the object that has the comment, so that it keeps its value.
pub fn mark(desired: &mut Desired, sources: &[Source]) {
    for source in sources.iter().filter(|source| source.text.contains(SECRET_LEFT_OUT)) {
        let in_file = desired.objects.iter_mut().filter(|(_, declared)| declared.at.file == source.path);
        let mut by_line: BTreeMap<u32, _> = in_file.map(|object| (object.1.at.line, object)).collect_map();
        for (number, line) in (1..).zip(source.text.lines()) {
            if let Some(name) = line.trim().strip_prefix("# ").and_then(|text| text.strip_suffix(SECRET_LEFT_OUT))
                && let Some((_, (key, declared))) = by_line.range_mut(..number).next_back()
                && directives::has(key, SECRETS)
                && !declared.spec.config().contains_key(name)
            {
                secrets::mark(&mut declared.spec, [name.to_owned()]);
            }
        }
    }
}
