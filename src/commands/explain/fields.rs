//! Explains the fields of manifests and of `.seedbed.yaml`, from their schemas.

use serde::Serialize;
use serde_json::{Value, json};

use super::keys::wrap;
use seedbed_kinds::tables::key_table;
use seedbed_manifest::{self as manifest, sites};
use seedbed_model::suggest;
use seedbed_terminal::failure::Failure;
use seedbed_terminal::screen::{Format, Screen, Table};

/// The fields with configuration keys, which the table of keys explains.
const KEY_MAPS: [&str; 3] = ["config", "devices", "members"];

/// One field.
#[derive(Serialize)]
pub struct SchemaField {
    /// Its name after those of the fields that contain it, as in `instances.health.http`.
    #[serde(rename = "field")]
    path: String,
    description: String,
    /// The values, if there is a closed list.
    values: Vec<String>,
    default: Option<Value>,
}

impl SchemaField {
    fn name(&self) -> &str {
        self.path.rsplit('.').next().unwrap_or_default()
    }

    fn is_in(&self, parent: &Self) -> bool {
        self.path.rsplit_once('.').is_some_and(|(path, _)| path == parent.path)
    }

    fn means_the_same(&self, other: &Self) -> bool {
        self.description == other.description && self.values == other.values && self.default == other.default
    }
}

/// All fields, each before those that it contains.
pub fn all() -> Vec<SchemaField> {
    let mut fields = Vec::new();
    for schema in [manifest::schema(), sites::schema()] {
        collect(&schema, "", &mut fields);
    }
    fields
}

fn collect(schema: &Value, prefix: &str, fields: &mut Vec<SchemaField>) {
    for (name, property) in schema["properties"].as_object().into_iter().flatten() {
        let path = format!("{prefix}{name}");
        if fields.iter().any(|field| field.path == path) {
            continue;
        }
        let description = property["description"].as_str().or(property["items"]["description"].as_str());
        let description = description.unwrap_or_default().replace('\n', " ");
        let default = property.get("default").cloned();
        fields.push(SchemaField { path: path.clone(), description, values: values(property), default });
        if !KEY_MAPS.contains(&name.as_str()) {
            collect(property, &format!("{path}."), fields);
        }
    }
    // The fields of the elements of a list or a map, and of each form that the value can have.
    let elements = ["items", "additionalProperties"].into_iter().filter_map(|keyword| schema.get(keyword));
    for inner in elements.chain(alternatives(schema)) {
        collect(inner, prefix, fields);
    }
}

fn alternatives(schema: &Value) -> impl Iterator<Item = &Value> {
    ["anyOf", "oneOf", "allOf"].into_iter().filter_map(|keyword| schema[keyword].as_array()).flatten()
}

fn values(schema: &Value) -> Vec<String> {
    let listed = schema["enum"].as_array().into_iter().flatten().chain(schema.get("const"));
    let own = listed.filter_map(Value::as_str).map(str::to_owned);
    own.chain(alternatives(schema).flat_map(values)).collect()
}

/// The field with this path, or else all whose path ends so.
pub fn named<'a>(all: &'a [SchemaField], word: &str) -> Vec<&'a SchemaField> {
    if let Some(exact) = all.iter().find(|field| field.path == word) {
        return vec![exact];
    }
    let ending = format!(".{word}");
    all.iter().filter(|field| field.path.ends_with(&ending)).collect()
}

/// The path of a field, or an ending of it, that a word may be a misspelling of.
pub fn nearest<'a>(all: &'a [SchemaField], word: &str) -> Option<&'a str> {
    let endings = |field: &'a SchemaField| {
        let inner = field.path.match_indices('.').map(|(dot, _)| &field.path[dot + 1..]);
        inner.chain([field.path.as_str()])
    };
    key_table::nearest(word, all.iter().flat_map(endings))
}

/// Prints the `named` fields. Those that mean the same share one text.
pub fn explain(named: &[&SchemaField], all: &[SchemaField], screen: Screen) -> Result<(), Failure> {
    if screen.format != Format::Table {
        let mut table = Table::new(["FIELD", "DESCRIPTION"]);
        for field in named {
            table.push([&field.path, &field.description]);
        }
        return screen.write_table(&table, &json!(named));
    }
    let mut groups: Vec<Vec<&SchemaField>> = Vec::new();
    for field in named {
        match groups.iter_mut().find(|group| group[0].means_the_same(field)) {
            Some(group) => group.push(field),
            None => groups.push(vec![field]),
        }
    }
    let blocks: Vec<String> = groups.iter().map(|group| block(group, all, screen)).collect();
    screen.write(&blocks.join("\n"))
}

fn block(group: &[&SchemaField], all: &[SchemaField], screen: Screen) -> String {
    let field = group[0];
    let paths: Vec<&str> = group.iter().map(|field| field.path.as_str()).collect();
    let inner: Vec<&str> = all.iter().filter(|inner| inner.is_in(field)).map(SchemaField::name).collect();
    let mut paragraphs = vec![field.description.clone()];
    if !field.values.is_empty() {
        paragraphs.push(format!("Values: {}", field.values.join(", ")));
    }
    if let Some(default) = &field.default {
        paragraphs.push(format!("Default: {}", default.as_str().map_or_else(|| default.to_string(), str::to_owned)));
    }
    if !inner.is_empty() {
        paragraphs.push(format!("Fields: {}", inner.join(", ")));
        paragraphs.push(format!("More about one: {}", suggest!("explain {}.FIELD", field.path).without_remote()));
    }
    let mut text = String::new();
    for line in wrap(&paths.join(", "), screen.width) {
        text.push_str(&format!("{}\n", screen.data.strong(&line)));
    }
    for paragraph in paragraphs.iter().filter(|paragraph| !paragraph.is_empty()) {
        for line in wrap(paragraph, screen.width.saturating_sub(2)) {
            text.push_str(&format!("  {line}\n"));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn paths(word: &str) -> Vec<String> {
        named(&all(), word).iter().map(|field| field.path.clone()).collect()
    }

    #[test]
    fn a_name_finds_its_field_in_manifests_and_sites() {
        let found = paths("prune");
        assert!(found.contains(&"sources.prune".to_owned()) && found.contains(&"sites.prune".to_owned()), "{found:?}");
        assert_eq!(paths("health.http"), ["instances.health.http"]);
        assert_eq!(paths("profiles"), ["profiles"]);
        assert_eq!(nearest(&all(), "renamed_form"), Some("renamed_from"));
    }

    #[test]
    fn every_field_has_a_description() {
        let bare: Vec<String> =
            all().into_iter().filter(|field| field.description.is_empty()).map(|field| field.path).collect();
        assert!(bare.is_empty(), "{bare:?}");
    }
}
