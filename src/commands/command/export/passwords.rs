//! Warns of the values in an export that plans would mask. An export leaves out only the keys that are secrets as a whole.

use seedbed_kinds::secrets;
use seedbed_model::{Desired, Key, printable};
use seedbed_plan::masked_text;
use seedbed_terminal::input::plural;

/// How many values are named.
const NAMED_MAX: usize = 10;

/// The lines for standard error. They name the keys, and no value.
pub fn warnings(exported: &Desired) -> Vec<String> {
    let mut found: Vec<(&Key, String)> = Vec::new();
    for (key, declared) in &exported.objects {
        let mut spec = declared.spec.clone();
        let values = secrets::values(&mut spec).into_iter();
        found.extend(values.filter(|(name, value)| may_have_password(name, value)).map(|(name, _)| (key, name)));
    }
    if found.is_empty() {
        return Vec::new();
    }
    let count = plural(found.len(), "value");
    let mut lines = vec![format!("warning: check {count} of this export for passwords before you commit it:")];
    lines.extend(found.iter().take(NAMED_MAX).map(|(key, name)| format!("  `{}` of {key}", printable(name))));
    if found.len() > NAMED_MAX {
        lines.push(format!("  and {} more", found.len() - NAMED_MAX));
    }
    lines
}

fn may_have_password(name: &str, value: &str) -> bool {
    let text = value.to_owned();
    let (_, shown) = masked_text::pair(name, None, Some(&text));
    name.starts_with("environment.") || masked_text::has_inline_secret(value) || shown != Some(text)
}
