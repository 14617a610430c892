//! `Debug` for the types that hold specs, so that no log line or panic prints a marked value.

use std::fmt;

use serde_json::Value;

/// Writes JSON without the texts that any list `secrets` in it names, and without those of the fields `secret`.
pub(crate) fn write(mut json: Value, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let mut endings = vec![".secret".to_owned()];
    each_text("", &mut json, &mut |path, name| endings.extend(path.ends_with(".secrets").then(|| format!(".{name}"))));
    each_text("", &mut json, &mut |path, text| {
        if endings.iter().any(|it| path.ends_with(it)) {
            "(secret)".clone_into(text);
        }
    });
    fmt::Display::fmt(&json, f)
}

fn each_text(path: &str, value: &mut Value, visit: &mut dyn FnMut(&str, &mut String)) {
    match value {
        Value::String(text) => visit(path, text),
        Value::Array(items) => items.iter_mut().for_each(|item| each_text(path, item, visit)),
        Value::Object(map) => map.iter_mut().for_each(|(name, it)| each_text(&format!("{path}.{name}"), it, visit)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}
