//! Values of which only a part is secret, such as a URL with a password or the user data of cloud-init. Pure.
//!
//! Those parts are found by the rules with which a plan masks values. A digest without a key leaves them out, and a keyed one covers the whole value.

use serde_json::{Map, Value};

use seedbed_kinds::instance::service::files::CONTENT;
use seedbed_kinds::tables::inline_secret;
use seedbed_kinds::tables::value::url_password;
use seedbed_plan::masked_text::{self, MASK};

/// Each search for a secret reads the rest of its line, so all that follows this many counts as secret.
const PARTS_MAX: usize = 16;

/// The value of a key or field with its secret parts masked; `None` if it has none.
pub fn masked(name: &str, value: &Value) -> Option<Value> {
    match value {
        Value::String(text) => masked_in(name, text).map(Value::from),
        Value::Array(items) => {
            let mut all: Option<Vec<Value>> = None;
            for (index, item) in items.iter().enumerate() {
                if let Some(replacement) = masked(name, item) {
                    all.get_or_insert_with(|| items.clone())[index] = replacement;
                }
            }
            all.map(Value::from)
        }
        Value::Object(map) => masked_map(map).map(Value::from),
        Value::Null | Value::Bool(_) | Value::Number(_) => None,
    }
}

/// The same for all values of a map.
pub fn masked_map(map: &Map<String, Value>) -> Option<Map<String, Value>> {
    let mut all: Option<Map<String, Value>> = None;
    for (name, value) in map {
        if let Some(replacement) = masked(name, value) {
            all.get_or_insert_with(|| map.clone()).insert(name.clone(), replacement);
        }
    }
    all
}

fn masked_in(name: &str, text: &str) -> Option<String> {
    let is_free_text = name == CONTENT || masked_text::is_user_data(name) || text.trim_end().contains('\n');
    if !is_free_text {
        return masked_line(text);
    }
    let lines: Vec<&str> = text.split('\n').collect();
    Some(masked_text::masked(&lines).join("\n")).filter(|masked| masked != text)
}

/// Masks each secret of one line, and keeps the text between them.
fn masked_line(line: &str) -> Option<String> {
    let mut masked = String::new();
    let mut rest = line;
    for count in 1..=PARTS_MAX {
        let Some(start) = inline_secret::start(rest) else { break };
        let password = url_password(rest).filter(|range| range.start == start);
        let end = password.map_or_else(|| start + assigned_length(&rest[start..]), |range| range.end);
        masked.push_str(&rest[..start]);
        masked.push_str(MASK);
        rest = if count == PARTS_MAX { "" } else { &rest[end..] };
    }
    (!masked.is_empty()).then(|| masked + rest)
}

/// The length of the value that a text begins with: up to its closing quote, or else to the next setting.
fn assigned_length(text: &str) -> usize {
    let end = match text.chars().next() {
        Some(quote @ ('"' | '\'')) => text[1..].find(quote).map(|at| at + 2),
        _ => text.find([' ', '&', ';']),
    };
    end.unwrap_or(text.len())
}

/// The text of a value for its keyed digest.
pub fn whole_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Stored digests are made of these texts. If one changes, each such value on a server reads as drift.
    #[test]
    fn the_masked_texts_stay_as_they_are() {
        for (name, value, expected) in [
            ("user.db", json!("postgres://app:hush@db/app"), json!("postgres://app:(secret)@db/app")),
            ("user.db", json!("password='a b' host=db token=é;x"), json!("password=(secret) host=db token=(secret);x")),
            ("user.db", json!(r#"{"password":"open"#), json!(r#"{"password":(secret)"#)),
            ("user.hook", json!("https://host/?token=hush"), json!("https://host/?token=(secret)")),
            ("user.user-data", json!("password: hush\nlocale: C\n"), json!("password: (secret)\nlocale: C\n")),
            ("content", json!("password = hush"), json!(" (secret)")),
            ("on_change", json!(["reload", "--password=hush"]), json!(["reload", "--password=(secret)"])),
        ] {
            assert_eq!(masked(name, &value), Some(expected), "{name}");
        }
        for value in [json!("https://host/?page=2"), json!("locale: C\ntimezone: UTC\n"), json!(["reload"]), json!(2)] {
            assert_eq!(masked("user.a", &value), None, "{value}");
        }
    }
}
