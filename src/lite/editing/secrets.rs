//! Decides whether a value may be a secret, which is never written into a file. In doubt, it is one. Pure.

use serde_json::Value;

use seedbed_kinds::directives::SECRETS;
use seedbed_kinds::{self as kinds, secrets};
use seedbed_model::{Key, Spec};
use seedbed_plan::masked_text::{has_credentials, is_user_data, masked};

/// The check for the values of one object.
pub struct SecretCheck<'a> {
    pub key: &'a Key,
    /// The declarations that may list keys under `secrets`.
    pub declarations: [&'a Spec; 2],
}

impl SecretCheck<'_> {
    /// Whether changing a value would write a secret, or replace the reference to one.
    pub fn is_secret(&self, path: &[String], old: Option<&Value>, new: Option<&Value>) -> bool {
        let field = path.join(".");
        let name = path.last().map_or("", String::as_str);
        let old_text = old.and_then(Value::as_str).unwrap_or_default();
        let is_named = path.len() > 1 && kinds::is_secret(self.key.kind.as_str(), name);
        if is_named || secrets::is_reference(old_text) || secrets::paths(self.declarations).contains(&field) {
            return true;
        }
        let below = |step: &str| [path, &[step.to_owned()]].concat();
        match new {
            Some(Value::String(text)) => name.starts_with("environment.") || has_new_secret(&field, old_text, text),
            Some(Value::Object(map)) => map.iter().any(|(key, value)| self.is_secret(&below(key), None, Some(value))),
            Some(Value::Array(items)) => items.iter().any(|item| self.is_secret(path, None, Some(item))),
            _ => false,
        }
    }

    /// Takes the secrets out of a new object, and returns their fields.
    pub fn remove_secrets(&self, object: &mut Value) -> Vec<String> {
        let mut removed = Vec::new();
        self.remove_below(&[], object, &mut removed);
        if let Some(fields) = object.as_object_mut() {
            fields.remove(SECRETS);
        }
        removed
    }

    fn remove_below(&self, path: &[String], value: &mut Value, removed: &mut Vec<String>) {
        let Value::Object(map) = value else { return };
        map.retain(|key, inner| {
            let path = [path, std::slice::from_ref(key)].concat();
            self.remove_below(&path, inner, removed);
            let is_secret = !inner.is_object() && self.is_secret(&path, None, Some(inner));
            removed.extend(is_secret.then(|| path.join(".")));
            !is_secret
        });
    }
}

/// Whether a text has a line that a plan would mask, and that the old text does not have.
fn has_new_secret(field: &str, old: &str, new: &str) -> bool {
    if !new.trim_end().contains('\n') && !is_user_data(field) {
        return has_credentials(new);
    }
    let lines: Vec<&str> = new.lines().collect();
    lines.iter().zip(masked(&lines)).any(|(line, shown)| *line != shown && !old.lines().any(|known| known == *line))
}
