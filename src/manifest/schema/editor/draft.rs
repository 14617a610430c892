//! The schema in draft-07, for editors and validators that do not support newer drafts.

use serde_json::Value;

/// The draft-07 version of [`schema`](super::schema), as committed in `schemas/seedbed.draft-07.schema.json`.
pub fn schema_draft_07() -> Value {
    in_draft_07(super::schema())
}

/// The same schema with the keywords of draft-07.
pub fn in_draft_07(mut schema: Value) -> Value {
    schema["$schema"] = "http://json-schema.org/draft-07/schema#".into();
    rename(&mut schema);
    schema
}

// No other keyword that the schema uses has a different name there.
fn rename(schema: &mut Value) {
    match schema {
        Value::Object(map) => {
            if let Some(definitions) = map.remove("$defs") {
                map.insert("definitions".to_owned(), definitions);
            }
            if let Some(Value::String(target)) = map.get_mut("$ref") {
                *target = target.replacen("#/$defs/", "#/definitions/", 1);
            }
            map.values_mut().for_each(rename);
        }
        Value::Array(items) => items.iter_mut().for_each(rename),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}
