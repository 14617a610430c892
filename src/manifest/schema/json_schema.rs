//! The JSON Schema of manifests, derived from the types of the kinds and of the grammar.

use std::sync::LazyLock;

use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, SchemaGenerator};
use serde_json::{Map, Value, json};

use super::grammar::{CertificateGrammar, ClusterGrammar};
use super::section::{self, KindSection, LEGACY_FIELDS};
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::{Prune, Resource as _, directives};
use seedbed_model::{ApplyMode, PlacementPolicy, Policy};

/// The schema, built once.
pub static SCHEMA: LazyLock<Value> = LazyLock::new(grammar);

/// The grammar of one manifest document as a JSON Schema: fields, types, required fields. The keys of `config` maps are
/// left to the rules, which know the driver and give better messages; `editor` adds them for tools that only use a
/// schema.
///
/// Scalars may be quoted or not: where a string is expected, numbers and booleans are accepted.
pub fn grammar() -> Value {
    let mut generator =
        SchemaSettings::draft2020_12().with(|settings| settings.inline_subschemas = true).into_generator();
    let mut sections = Map::new();
    for section in section::applied() {
        let schema = match section.is_map() {
            true => config_map(&section.kind.schema(&mut generator).to_value()),
            false => list_of(entry(&section, &mut generator)),
        };
        sections.insert(section.name.to_owned(), schema);
    }
    sections.insert("certificates".to_owned(), list_of(closed(plain::<CertificateGrammar>(&mut generator))));
    sections.insert("cluster".to_owned(), cluster(&mut generator));
    sections.values_mut().for_each(loosen);
    if let Some(pools) = sections.get_mut(StoragePool::WORDS.section) {
        allow_disk_filter(&mut pools["items"]["properties"]["members"]["additionalProperties"]["properties"]["source"]);
    }
    for section in section::applied().filter(|it| directives::of(it.kind.words().kind).contains(&directives::SECRETS)) {
        for place in ["config/additionalProperties", "files/additionalProperties/properties/secret"] {
            sections[section.name]
                .pointer_mut(&format!("/items/properties/{place}"))
                .into_iter()
                .for_each(allow_encrypted);
        }
    }
    let mut schema = json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "Seedbed manifest",
        "description": "The desired state of a cluster of container hosts, in the preseed form of LXD and Incus.",
        "type": "object",
        "additionalProperties": false,
    });
    schema["properties"] = Value::Object(sections);
    schema
}

/// Lets the source of a pool be `{find: FILTER}`, too.
pub fn allow_disk_filter(source: &mut Value) {
    let described = "A filter for the disks of the member, such as `size > 10GiB`. The smallest empty one is taken.";
    source["type"] = json!(["string", "number", "boolean", "null", "object"]);
    source["properties"] = json!({ "find": { "type": "string", "description": described } });
    source["required"] = json!(["find"]);
    source["additionalProperties"] = json!(false);
}

/// Lets a text be `{sops: FILE, key: KEY}`, too.
pub fn allow_encrypted(value: &mut Value) {
    let text = |description: &str| json!({ "type": ["string", "number"], "description": description });
    value["type"] = json!(["string", "number", "boolean", "null", "object"]);
    value["properties"] = json!({
        "sops": text("The path of a file that is encrypted with SOPS, relative to this manifest."),
        "key": text("The key of the value in that file, such as db.password. Without it, the whole file is the value."),
    });
    value["required"] = json!(["sops"]);
    value["additionalProperties"] = json!(false);
}

fn plain<T: JsonSchema>(generator: &mut SchemaGenerator) -> Value {
    generator.subschema_for::<T>().to_value()
}

// `json!` would copy the item, which is large, and every start of the program needs this schema.
fn list_of(item: Value) -> Value {
    let mut list = json!({ "type": "array" });
    list["items"] = item;
    list
}

fn closed(mut object: Value) -> Value {
    object["additionalProperties"] = json!(false);
    object
}

// An entry of a list: the spec of the kind, plus the fields about its management.
fn entry(section: &KindSection, generator: &mut SchemaGenerator) -> Value {
    let kind = section.kind;
    let mut schema = closed(kind.schema(generator).to_value());
    let properties = &mut schema["properties"];
    let spoken = kind.words().spoken;
    properties["name"] = json!({ "type": "string", "description": format!("The name of the {spoken}.") });
    let parent = kind.handling().parent.map(|parent| parent.field);
    if let Some(field) = parent {
        properties[field] = json!({ "type": "string", "description": format!("The {field} that the {spoken} is in.") });
    }
    if section.has_projects() {
        properties["project"] = json!({
            "type": "string", "default": "default", "description": format!("The project that the {spoken} belongs to."),
        });
    }
    if kind.placement_policy() != PlacementPolicy::Record {
        let described = "Member-specific keys by member; the entry `*` holds for every member without its own value.";
        properties["members"] = json!({ "type": "object", "description": described, "additionalProperties": texts() });
    }
    manage(properties);
    for directive in directives::of(kind.words().kind) {
        properties[*directive] = directives::schema(kind.words().kind, directive);
    }
    if properties.get(directives::SPREAD).is_some() {
        properties[directives::COUNT] = directives::schema(kind.words().kind, directives::COUNT);
    }
    if kind.handling().prune == Prune::UntilMade {
        properties["delete"] = json!({
            "type": "string", "enum": [Policy::delete_word(false), Policy::delete_word(true)], "default": Policy::delete_word(false),
            "description": "Whether a source that prunes may delete it with its data once it is no longer declared. Apply delete: allow first, and take the object out of the files afterwards.",
        });
    }
    if let Some(config) = properties.get_mut("config") {
        let described = config["description"].take();
        *config = texts();
        config["description"] = described;
    }
    for (_, field) in LEGACY_FIELDS.iter().filter(|(name, _)| *name == section.name) {
        properties[*field] = json!({ "deprecated": true, "description": "Printed by LXD; it has no effect here." });
    }
    let required = schema["required"].as_array().into_iter().flatten().cloned().chain(parent.map(Value::from));
    schema["required"] = std::iter::once(json!("name")).chain(required.filter(|field| field != "name")).collect();
    schema
}

// The management fields are the same for all kinds.
fn manage(properties: &mut Value) {
    let words: Vec<&str> = ApplyMode::ALL.iter().map(|(word, _)| *word).collect();
    properties["apply"] = json!({
        "type": "string", "enum": words, "default": ApplyMode::default().to_string(),
        "description": "What applying does with the object. override: it becomes as declared, and what is no longer declared is unset. merge: what is declared is added, nothing is unset. if-not-present: it is created once and not changed after that. ignore: it is neither created nor changed nor deleted.",
    });
    properties["protect"] = json!({
        "type": "boolean", "default": false,
        "description": "Whether the object is protected against deletion. The protection is stored with the object and outlives the file: write protect: false to remove it.",
    });
}

fn config_map(spec: &Value) -> Value {
    let mut schema = texts();
    schema["description"] = spec.pointer("/properties/config/description").cloned().unwrap_or_default();
    schema
}

// A map of strings with any keys. The rules check the keys.
fn texts() -> Value {
    json!({ "type": "object", "additionalProperties": { "type": "string" } })
}

fn cluster(generator: &mut SchemaGenerator) -> Value {
    let mut schema = plain::<ClusterGrammar>(generator);
    if let Some(entry) = schema.pointer_mut("/properties/member_config/items") {
        let is_everywhere = |section: &KindSection| section.kind.placement_policy() == PlacementPolicy::Everywhere;
        let placed = section::applied().filter(|section| section.kind.actuator().is_some()).filter(is_everywhere);
        entry["properties"]["entity"]["enum"] = placed.map(|section| json!(section.kind.words().kind)).collect();
        entry["required"] = json!(["entity", "name", "key"]);
    }
    schema
}

// In YAML, `010`, `yes` and an empty value are common where a string is expected, and sections may be empty.
fn loosen(schema: &mut Value) {
    match schema {
        Value::Object(map) => {
            let is_closed = map.contains_key("enum") || map.contains_key("const");
            if let Some(kind) = map.get_mut("type").filter(|_| !is_closed) {
                *kind = looser(kind);
            }
            for (keyword, inner) in map.iter_mut() {
                match keyword.as_str() {
                    "properties" => inner.as_object_mut().into_iter().flat_map(Map::values_mut).for_each(loosen),
                    "items" | "additionalProperties" | "anyOf" | "oneOf" | "allOf" => loosen(inner),
                    _ => {}
                }
            }
        }
        Value::Array(branches) => branches.iter_mut().for_each(loosen),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

fn looser(kind: &Value) -> Value {
    let named = |name: &str| kind == name || kind.as_array().is_some_and(|names| names.iter().any(|one| one == name));
    match () {
        () if named("string") => json!(["string", "number", "boolean", "null"]),
        () if named("object") => json!(["object", "null"]),
        () if named("array") => json!(["array", "null"]),
        () if named("boolean") => json!(["boolean", "null"]),
        () => kind.clone(),
    }
}
