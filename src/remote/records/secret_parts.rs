//! Values of which only a part is secret, such as a URL with a password or the user data of cloud-init. Pure.
//!
//! Those parts are the ones that a plan masks. A digest without a key leaves them out, and a keyed one covers the whole value.

use serde_json::{Map, Value};

use seedbed_kinds::instance::service::files::CONTENT;
use seedbed_kinds::tables::inline_secret;
use seedbed_plan::masked_text::{self, MASK};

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
        return inline_secret::start(text).map(|start| format!("{}{MASK}", &text[..start]));
    }
    let lines: Vec<&str> = text.split('\n').collect();
    Some(masked_text::masked(&lines).join("\n")).filter(|masked| masked != text)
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
            ("user.db", json!("postgres://app:hush@db/app"), json!("postgres://app:(secret)")),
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
