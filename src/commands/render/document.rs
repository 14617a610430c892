//! The objects of `seedbed render --format json`, as `schemas/render.schema.json` describes them. Pure.

use serde_json::{Map, Value, json};

use super::effective::{EffectiveObject, EffectiveSet, declared_fields};
use super::set::RenderedSet;
use seedbed_manifest::origins::ValueOrigin;
use seedbed_model::{Declared, Key, printable_json};

/// The document with these objects, one on each line.
pub fn text(lines: &[String]) -> String {
    format!("{{\"format_version\": 1, \"objects\": [\n{}\n]}}\n", lines.join(",\n"))
}

/// The JSON of each object of one set.
pub fn lines(set: &RenderedSet, site: Option<&str>) -> Vec<String> {
    let all = EffectiveSet::of(set);
    let mut lines = Vec::new();
    for (key, declared) in &set.desired.objects {
        let effective = all.object(key, declared);
        let mut object = json!({
            "key": key.to_string(),
            "kind": key.kind,
            "name": key.name,
            "project": key.project,
            "unknown": { "profiles": effective.unknown_profiles, "values": effective.unknown_values },
        });
        object["origins"] = origins(set, key, declared, &effective).into();
        object["declared"] = declared_fields(declared).into();
        object["effective"] = effective.fields.into();
        if let Some(site) = site {
            object["site"] = site.into();
        }
        lines.push(printable_json(&object.to_string()).into_owned());
    }
    lines
}

fn origins(set: &RenderedSet, key: &Key, declared: &Declared, effective: &EffectiveObject<'_>) -> Map<String, Value> {
    let mut found = Map::new();
    let own = set.origins_of(key);
    for (field, value) in &effective.fields {
        found.extend(own(field).map(|origin| (field.clone(), json_of(origin))));
        for (path, value) in parts(field, value) {
            match effective.inherited.get(&path) {
                Some(profile) => add(&mut found, path, value, &set.origins_of(profile)),
                None => add(&mut found, path, value, &own),
            }
        }
    }
    let name = own("name").map_or_else(|| json!({ "file": declared.at.file, "line": declared.at.line }), json_of);
    found.insert("name".to_owned(), name);
    found
}

/// The entries of a mapping or the items of a list, with their paths.
fn parts<'v>(path: &str, value: &'v Value) -> Vec<(String, &'v Value)> {
    match value {
        Value::Object(map) => map.iter().map(|(name, value)| (format!("{path}.{name}"), value)).collect(),
        Value::Array(items) => {
            items.iter().enumerate().map(|(index, item)| (format!("{path}.{index}"), item)).collect()
        }
        _ => Vec::new(),
    }
}

fn add<'s>(found: &mut Map<String, Value>, path: String, value: &Value, of: &dyn Fn(&str) -> Option<&'s ValueOrigin>) {
    for (path, value) in parts(&path, value) {
        add(found, path, value, of);
    }
    if let Some(origin) = of(&path) {
        found.insert(path, json_of(origin));
    }
}

fn json_of(origin: &ValueOrigin) -> Value {
    let mut value = json!({ "file": &*origin.file, "line": origin.line });
    if !origin.variables.is_empty() {
        value["variables"] = json!(origin.variables);
    }
    value
}
