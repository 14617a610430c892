//! The schema of a key's value. Scalars may be quoted or not, and an empty value unsets the key.

use serde_json::{Value, json};

use super::known::DocumentedKey;
use super::text;
use crate::schema::json_schema::allow_encrypted;
use seedbed_kinds::tables::form::{Base, Form, Range};
use seedbed_kinds::tables::incus_values::IncusValues;
use seedbed_kinds::tables::key_table::KeyInfo;
use seedbed_kinds::tables::meaning;

/// Any text.
pub fn free() -> Value {
    json!({ "type": ["string", "number", "boolean", "null"] })
}

/// Makes the schema of a scalar also accept the texts that match a pattern. Other schemas stay as they are.
pub fn allow_text(schema: &mut Value, pattern: &str) {
    let Some(keywords) = schema.as_object_mut() else { return };
    let matching = json!({ "type": "string", "pattern": pattern });
    if let Some(words) = keywords.remove("enum") {
        keywords.insert("anyOf".to_owned(), json!([{ "enum": words }, matching]));
    } else if let Some(Value::Array(branches)) = keywords.get_mut("anyOf") {
        branches.push(matching);
    } else if let Some(Value::String(own)) = keywords.get_mut("pattern") {
        *own = format!("{own}|{pattern}");
    } else if let Some(message) = wanted_without_text(keywords.get("type")) {
        add_type(schema, "string");
        schema["pattern"] = json!(pattern);
        schema["patternErrorMessage"] = json!(message);
    }
}

/// What to write where a schema of these types accepts a scalar, but no text.
fn wanted_without_text(types: Option<&Value>) -> Option<&'static str> {
    let types = types?;
    let has = |name: &str| types == name || types.as_array().is_some_and(|all| all.iter().any(|one| one == name));
    if has("string") {
        None
    } else if has("boolean") {
        Some("write true or false")
    } else if has("integer") {
        Some("write a number")
    } else {
        None
    }
}

fn add_type(schema: &mut Value, name: &str) {
    match &mut schema["type"] {
        Value::Array(types) => types.push(json!(name)),
        one => *one = json!([one.take(), name]),
    }
}

/// Lets the value of a key of an instance or a profile be a secret: `{sops: FILE}`, or a reference such as `env:NAME`.
pub fn allow_secret(schema: &mut Value) {
    allow_text(schema, "^(?:env:[A-Za-z_][A-Za-z0-9_]*$|file:/|exec:)");
    if let Some(Value::Array(branches)) = schema.get_mut("anyOf") {
        let mut encrypted = json!({});
        allow_encrypted(&mut encrypted);
        encrypted["type"] = json!("object");
        branches.push(encrypted);
        return;
    }
    let types = schema["type"].take();
    allow_encrypted(schema);
    schema["type"] = types;
    add_type(schema, "object");
}

/// Whether two keys accept the same values.
pub fn have_same_form(one: &KeyInfo, other: &KeyInfo) -> bool {
    formed(one) == formed(other)
}

/// The valid values of the key, with its description.
pub fn value(known: &DocumentedKey) -> Value {
    let info = known.info;
    let mut schema = formed(info);
    if let Some(values) = IncusValues::of_key(info) {
        allow_text(&mut schema, &format!("^(?:{})$", values.pattern));
    }
    schema["description"] = json!(text::describe(known));
    if let Some(default) = text::default(info) {
        schema["default"] = default;
    }
    let instead = meaning::of(info).instead;
    if !instead.is_empty() {
        deprecate(&mut schema, instead);
    }
    schema
}

/// Marks a field as deprecated.
pub fn deprecate(schema: &mut Value, instead: &str) {
    let message = format!("Newer releases have removed it; replacement: {instead}");
    schema["deprecated"] = json!(true);
    schema["deprecationMessage"] = json!(message);
    schema["description"] = json!(format!("{} {message}.", schema["description"].as_str().unwrap_or_default()));
}

// A pattern only applies to strings, and bounds only to numbers.
fn formed(info: &KeyInfo) -> Value {
    if !info.has_other_words() {
        return closed(info);
    }
    let mut schema = free();
    if info.words().next().is_some() {
        schema["examples"] = info.words().map(Value::from).collect();
    }
    let Some(pattern) = info.form.pattern() else { return schema };
    if info.words().next().is_none() && !matches!(info.form.base, Base::Bool | Base::Integer) {
        schema["examples"] = json!([info.form.example()]);
    }
    let choices: Vec<String> = info.words().map(str::to_owned).chain([pattern]).collect();
    schema["pattern"] = json!(format!("^(?:{})?$", choices.join("|")));
    schema["patternErrorMessage"] = json!(format!("write {}", info.wanted()));
    schema["type"] = types(info.form);
    if let Some(Range { least, greatest }) = info.form.range {
        schema["minimum"] = json!(least);
        schema["maximum"] = json!(greatest);
        if greatest == i64::MAX {
            schema.as_object_mut().map(|schema| schema.remove("maximum"));
        }
    } else if info.form.base == Base::Bool && info.form.or.is_none() {
        (schema["minimum"], schema["maximum"]) = (json!(0), json!(1));
    } else if info.form.base == Base::Size {
        schema["minimum"] = json!(0);
    }
    schema
}

fn types(form: Form) -> Value {
    match form.base {
        Base::Bool => json!(["boolean", "string", "integer", "null"]),
        Base::Integer => json!(["integer", "string", "null"]),
        Base::Size => json!(["string", "integer", "null"]),
        _ => json!(["string", "number", "null"]),
    }
}

fn closed(info: &KeyInfo) -> Value {
    let words: Vec<Value> = info.words().map(Value::from).collect();
    // YAML parses some unquoted words as booleans.
    let typed = info.words().filter_map(|word| word.parse::<bool>().ok()).map(Value::from);
    json!({ "enum": words.into_iter().chain(typed).chain([json!(""), Value::Null]).collect::<Vec<_>>() })
}
