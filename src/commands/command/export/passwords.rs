//! Leaves the values out of an export that plans would mask, because exports are committed.

use seedbed_kinds::directives::{self, SECRETS};
use seedbed_kinds::secrets;
use seedbed_model::{Key, printable};
use seedbed_plan::{ExportedManifest, masked_text};
use seedbed_terminal::input::plural;

/// How many values are named.
const NAMED_MAX: usize = 10;

/// One key of one object.
struct ObjectValue {
    key: Key,
    name: String,
}

/// Removes the values that may have a password, so that applying the export keeps them. Returns the lines that name them.
pub fn leave_out(export: &mut ExportedManifest) -> Vec<String> {
    let mut found = Vec::new();
    for (key, declared) in &mut export.desired.objects {
        let values = secrets::values(&mut declared.spec).into_iter();
        let names: Vec<String> =
            values.filter(|(name, value)| may_have_password(key, name, value)).map(|(name, _)| name).collect();
        for name in names {
            secrets::take(&mut declared.spec, &name);
            if directives::has(key, SECRETS) {
                secrets::mark(&mut declared.spec, [name.clone()]);
            }
            export.secrets.entry(key.clone()).or_default().push(name.clone());
            found.push(ObjectValue { key: key.clone(), name });
        }
    }
    lines(&found)
}

impl ObjectValue {
    fn named(&self) -> String {
        format!("`{}` of {}", printable(&self.name), self.key)
    }
}

fn lines(found: &[ObjectValue]) -> Vec<String> {
    if found.is_empty() {
        return Vec::new();
    }
    let count = plural(found.len(), "value");
    let mut lines = vec![format!("{count} that may have a password left out: --show-secrets includes them")];
    lines.extend(found.iter().take(NAMED_MAX).map(|value| format!("  {}", value.named())));
    if found.len() > NAMED_MAX {
        lines.push(format!("  and {} more", found.len() - NAMED_MAX));
    }
    lines
}

/// An export cannot tell which environment variables a manifest has declared.
fn may_have_password(key: &Key, name: &str, value: &str) -> bool {
    let text = value.to_owned();
    let (_, shown) = masked_text::pair(name, None, Some(&text));
    name.starts_with("environment.")
        || masked_text::may_be_secret(key.kind.as_str(), name, value)
        || shown != Some(text)
}
