//! Leaves the values out of an export that plans would mask, because exports are committed.

use std::collections::BTreeSet;

use seedbed_api::ObjectsReply;
use seedbed_kinds::directives::{self, SECRETS};
use seedbed_kinds::secrets;
use seedbed_model::{Key, printable};
use seedbed_plan::{ExportedManifest, masked_text};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::input::plural;

/// How many values are named.
const NAMED_MAX: usize = 10;

/// One key of one object.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct ObjectValue {
    key: Key,
    name: String,
}

/// The keys that an apply would unset if its manifest lacked them: they were declared, and their kind has no `secrets`.
pub fn indispensable(reply: &ObjectsReply) -> BTreeSet<ObjectValue> {
    let mut found = BTreeSet::new();
    for object in reply.objects.iter().filter(|object| !directives::has(&object.key, SECRETS)) {
        let entries = object.applied.iter().flat_map(|declaration| declaration.config_entries());
        found.extend(entries.map(|(name, _)| ObjectValue { key: object.key.clone(), name: name.to_owned() }));
    }
    found
}

/// Removes the values that may have a password, so that applying the export keeps them. Returns the lines that name them.
pub fn leave_out(export: &mut ExportedManifest, indispensable: &BTreeSet<ObjectValue>) -> Result<Vec<String>, Failure> {
    let mut found = Vec::new();
    for (key, declared) in &mut export.desired.objects {
        let values = secrets::values(&mut declared.spec).into_iter();
        let names: Vec<String> =
            values.filter(|(name, value)| may_have_password(name, value)).map(|(name, _)| name).collect();
        for name in names {
            secrets::take(&mut declared.spec, &name);
            if directives::has(key, SECRETS) {
                secrets::mark(&mut declared.spec, [name.clone()]);
            }
            export.secrets.entry(key.clone()).or_default().push(name.clone());
            found.push(ObjectValue { key: key.clone(), name });
        }
    }
    if let Some(value) = found.iter().find(|value| indispensable.contains(value)) {
        let text = format!("{} may have a password, and an export without it would unset it", value.named());
        return Err(Failure::new(Exit::Refused, text).hint("name only other kinds, or add --show-secrets"));
    }
    Ok(lines(&found))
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

fn may_have_password(name: &str, value: &str) -> bool {
    let text = value.to_owned();
    let (_, shown) = masked_text::pair(name, None, Some(&text));
    name.starts_with("environment.") || masked_text::has_inline_secret(value) || shown != Some(text)
}
