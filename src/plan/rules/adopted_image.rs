//! An instance keeps its root, whichever image is declared, when it is adopted and after `kept restore`.

use std::borrow::Cow;

use crate::context::PlanInput;
use seedbed_kinds::data::{KeptRestore, last_overwrite};
use seedbed_kinds::directives::{self, IMAGE, REBUILD};
use seedbed_kinds::follow_up::FollowUp;
use seedbed_kinds::instance::{image_of, is_fingerprint};
use seedbed_model::{Code, Declared, Finding, Key};

/// A warning for each such instance whose root is known to come from another image than the declared one.
pub fn check(input: &PlanInput<'_>) -> Vec<Finding> {
    let warning = |(key, declared): (&Key, &Cow<'_, Declared>)| {
        let stored = input.state.get(key)?;
        let (held, name) = (stored.spec.text(IMAGE), declared.spec.text(IMAGE));
        let last = stored.applied.as_ref().map_or("", |it| it.text(IMAGE));
        let restore = KeptRestore::of(&stored.spec).and_then(|it| it.request());
        let is_restored =
            restore.is_some() && restore == last_overwrite(&stored.spec) && !FollowUp::is_open(&stored.spec);
        let is_kept = is_fingerprint(held)
            && !name.is_empty()
            && (last.is_empty() && !is_fingerprint(name) || last == name && is_restored);
        (is_kept && image_of(key, name, input.state).ok()?.key.name != held).then(|| {
            let text = format!("{key} keeps its root, which comes from the image {held:.12} and not from `{name}`");
            Code::OtherImage.warning(text).at(declared.place(&[IMAGE]))
        })
    };
    input.wanted.iter().filter(|(key, _)| directives::has(key, REBUILD)).filter_map(warning).collect()
}
