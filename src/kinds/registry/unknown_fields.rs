//! Fields that a newer version has stored. They are ignored when read, preserved by every change, and refused in
//! requests and manifests.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use schemars::{JsonSchema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::names::KindNames;
use super::problem::Problem;
use seedbed_model::{Code, Spec};

/// The fields of a stored spec that its type does not have.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct UnknownFields(Map<String, Value>);

impl UnknownFields {
    /// The value of a field.
    pub fn get(&self, field: &str) -> Option<&Value> {
        self.0.get(field)
    }
}

/// The names of a spec's fields by kind, taken from its schema.
static FIELDS: Mutex<BTreeMap<&'static str, &'static [String]>> = Mutex::new(BTreeMap::new());

/// Refuses fields that the type does not have, unless the stored spec `held` has the same.
///
/// # Errors
/// The first unknown field.
pub fn refuse<S: JsonSchema>(words: KindNames, spec: &Spec, held: Option<&Spec>) -> Result<(), Problem> {
    let known = fields::<S>(words.kind);
    let is_held = |field: &str, value: &Value| held.is_some_and(|held| held.0.get(field) == Some(value));
    let strange = spec.0.iter().find(|(field, value)| !known.contains(*field) && !is_held(field, value));
    let Some((field, _)) = strange else { return Ok(()) };
    let known: Vec<String> = known.iter().map(|field| format!("`{field}`")).collect();
    let text = format!("unknown field `{field}`, expected one of {}", known.join(", "));
    Err(Problem::no_spec(words.spoken, text))
}

/// The names of a spec's fields.
pub fn fields<S: JsonSchema>(kind: &'static str) -> &'static [String] {
    let mut all = FIELDS.lock();
    all.entry(kind).or_insert_with(|| {
        let schema = S::json_schema(&mut SchemaGenerator::default());
        let properties = schema.get("properties").and_then(Value::as_object);
        // Leaked once per kind, for the lifetime of the program.
        Vec::leak(properties.map(|properties| properties.keys().cloned().collect()).unwrap_or_default())
    })
}

/// Removes problems about unknown configuration keys that the stored spec `held` has unchanged, because a newer version
/// has stored them.
pub fn unless_held(mut problems: Vec<Problem>, spec: &Spec, held: Option<&Spec>) -> Vec<Problem> {
    let Some(held) = held else { return problems };
    let (now, before) = (spec.config(), held.config());
    let is_held = |problem: &Problem| match problem.path.as_slice() {
        [config, name] => config == "config" && now.contains_key(name) && now.get(name) == before.get(name),
        _ => false,
    };
    problems.retain(|problem| problem.code != Code::UnknownKey || !is_held(problem));
    problems
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::all;

    fn spec(value: &Value) -> Spec {
        Spec(value.as_object().cloned().expect("an object"))
    }

    #[test]
    fn every_kind_keeps_what_a_newer_version_has_stored_and_refuses_it_from_others() {
        for kind in all() {
            let name = kind.words().kind;
            let mut stored = Value::Object(kind.example().0);
            assert!(kind.normalise(&spec(&stored), None).is_ok(), "{name}");
            stored["novelty"] = json!({"deep": [1, "two"]});
            let stored = spec(&stored);
            let refused = kind.normalise(&stored, None).expect_err(name);
            assert!(refused.message.contains("unknown field `novelty`, expected one of `"), "{}", refused.message);
            let kept = kind.normalise(&stored, Some(&stored)).expect(name);
            assert_eq!(kept.0["novelty"], stored.0["novelty"], "{name}");
            assert!(kind.read(&stored).is_ok(), "{name}: it is read over");
            let mut other = stored.clone();
            other.0.insert("novelty".to_owned(), json!("changed"));
            kind.normalise(&other, Some(&stored)).expect_err("nobody changes here what is unknown here");
        }
    }
}
