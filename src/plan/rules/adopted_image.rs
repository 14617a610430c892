//! The first declaration of an existing instance keeps its root, whichever image it names.

use std::borrow::Cow;

use crate::context::PlanInput;
use seedbed_kinds::directives::{self, IMAGE, REBUILD};
use seedbed_kinds::instance::{image_of, is_fingerprint};
use seedbed_model::{Code, Declared, Finding, Key};

/// A warning for each adopted instance whose root is known to come from another image than the declared one.
pub fn check(input: &PlanInput<'_>) -> Vec<Finding> {
    let warning = |(key, declared): (&Key, &Cow<'_, Declared>)| {
        let stored =
            input.state.get(key).filter(|it| it.applied.as_ref().is_none_or(|it| it.text(IMAGE).is_empty()))?;
        let (held, name) = (stored.spec.text(IMAGE), declared.spec.text(IMAGE));
        let is_kept = is_fingerprint(held) && !name.is_empty() && !is_fingerprint(name);
        (is_kept && image_of(key, name, input.state).ok()?.key.name != held).then(|| {
            let text = format!("{key} keeps its root, which comes from the image {held:.12} and not from `{name}`");
            Code::OtherImage.warning(text).at(declared.place(&[IMAGE]))
        })
    };
    input.wanted.iter().filter(|(key, _)| directives::has(key, REBUILD)).filter_map(warning).collect()
}
