//! Decides whether a value may be a secret, which is never written into a file. In doubt, it is one. Pure.

use serde_json::Value;

use seedbed_kinds::directives::SECRETS;
use seedbed_kinds::{self as kinds, secrets};
use seedbed_model::{Key, Spec};
use seedbed_plan::masked_text::{has_credentials, masked};

/// The fields whose values may be any text.
const TEXT_FIELDS: [&str; 3] = ["config", "members", secrets::FILES];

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
            Some(Value::String(text)) => name.starts_with("environment.") || has_new_secret(path, old_text, text),
            Some(Value::Object(map)) => map.iter().any(|(key, value)| self.is_secret(&below(key), None, Some(value))),
            Some(Value::Array(items)) => {
                let old_items = old.and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
                let mut new_items = items.iter().filter(|item| !old_items.contains(item));
                new_items.any(|item| self.is_secret(path, None, Some(item)))
            }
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

/// Whether a text has a line that a diff would mask, and that the old text does not have.
fn has_new_secret(path: &[String], old: &str, new: &str) -> bool {
    let (Some(field), Some(name)) = (path.first(), path.last()) else { return false };
    if !new.trim_end().contains('\n') {
        // Other values are names and paths, such as the profile `keycloak`.
        let is_free_text = TEXT_FIELDS.contains(&field.as_str()) || name == "description";
        if !is_free_text {
            return has_credentials(new);
        }
        // Only users choose the names of their keys: `cluster.join_token_expiry` has no secret.
        let is_free = name.starts_with("user.");
        let line = format!("{}: {}", if is_free { name } else { "value" }, new.trim_end());
        return masked(&[&line]) != [line.as_str()] || is_free && name.to_lowercase().ends_with("psk");
    }
    let lines: Vec<&str> = new.lines().collect();
    lines.iter().zip(masked(&lines)).any(|(line, shown)| *line != shown && !old.lines().any(|known| known == *line))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_secret(name: &str, value: &str) -> bool {
        let spec = Spec::default();
        let check = SecretCheck { key: &Key::server(), declarations: [&spec; 2] };
        check.is_secret(&["config".to_owned(), name.to_owned()], None, Some(&value.into()))
    }

    #[test]
    fn a_value_of_one_line_is_judged_by_its_words() {
        for (name, value) in [
            ("user.db", "host=db password=hush"),
            ("user.url", "https://example.org/?token=hush"),
            ("user.url", "https://ops:hush@example.org"),
            ("user.json", r#"{"password":"hush"}"#),
            ("raw.lxc", "lxc.environment=DB_PASSWORD=hush"),
            ("cloud-init.user-data", "password: hush\n"),
            ("user.apikey", "hush"),
            ("user.psk", "hush"),
        ] {
            assert!(is_secret(name, value), "{name}: {value}");
        }
        for (name, value) in [("cluster.join_token_expiry", "3H"), ("user.team", "db"), ("source", "/srv/keys")] {
            assert!(!is_secret(name, value), "{name}: {value}");
        }
    }
}
