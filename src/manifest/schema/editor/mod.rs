//! The JSON Schema for editors and other tools: the grammar, plus the keys of each `config` map by driver and type,
//! with descriptions, defaults, accepted words and deprecations.
//!
//! `seedbed validate` itself uses only the grammar. Its rules use the same tables and give better messages.

mod devices;
mod draft;
mod keys;
mod known;
mod text;
mod values;
mod variables;

use serde_json::{Map, Value, json};

use super::json_schema::{allow_disk_filter, grammar};
use super::section::{self, KindSection};
use keys::{Definitions, Layer, Side};
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::profile::Profile;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::tables::key_table::{KeyInfo, KeyScope};
use seedbed_model::{PlacementPolicy, Spec};

pub use draft::schema_draft_07;

/// The JSON Schema (draft 2020-12) of one manifest document, as committed in `schemas/seedbed.schema.json`.
pub fn schema() -> Value {
    schema_of(Layer::Whole)
}

/// The JSON Schema (draft-07) of a document that may declare only parts of objects, as committed in
/// `schemas/overlay.schema.json`. It accepts all that [`schema`] accepts.
pub fn overlay_schema() -> Value {
    let mut schema = draft::in_draft_07(schema_of(Layer::Overlay));
    schema["title"] = json!("Seedbed overlay");
    schema["description"] =
        json!("A layer of manifests. It changes objects of the earlier layers, and null removes a key.");
    schema
}

fn schema_of(layer: Layer) -> Value {
    let mut schema = grammar();
    let mut definitions = Definitions::new(layer);
    for section in section::applied() {
        let place = &mut schema["properties"][section.name];
        if section.is_map() {
            refer(place, definitions.map(&section.kind.entities(&Spec::default()), Side::Any));
        } else {
            entry(&mut place["items"], &section, &mut definitions);
        }
    }
    members(&mut schema["properties"]["cluster"], &mut definitions);
    schema["$defs"] = Value::Object(definitions.into_map());
    for driver in ["btrfs", "lvm", "zfs"] {
        allow_disk_filter(&mut schema["$defs"][format!("members.storage-{driver}")]["properties"]["source"]);
    }
    if layer == Layer::Overlay {
        let of_any_driver = name_of_any(StoragePool::WORDS.section, Side::Member);
        allow_disk_filter(&mut schema["$defs"][of_any_driver]["properties"]["source"]);
    }
    instance_keys(&mut schema);
    variables::allow_variables(&mut schema);
    text::tidy(&mut schema);
    schema
}

// Instances and profiles share their keys. Any value may be a secret, and only instances have volatile keys.
fn instance_keys(schema: &mut Value) {
    const VOLATILE_KEYS: &str = "^volatile\\..+$";
    let definitions = schema["$defs"].as_object_mut().into_iter().flatten();
    for (_, keys) in definitions.filter(|(name, _)| name.starts_with(Instance::KIND)) {
        keys["patternProperties"][VOLATILE_KEYS] = values::free();
        for map in ["properties", "patternProperties"] {
            keys[map].as_object_mut().into_iter().flat_map(Map::values_mut).for_each(values::allow_secret);
        }
    }
    let of_profiles = &mut schema["properties"][Profile::WORDS.section]["items"]["properties"]["config"];
    of_profiles["patternProperties"][VOLATILE_KEYS] =
        json!({ "type": "null", "errorMessage": "Only instances have volatile keys." });
}

// An object of a list. Its keys depend on its driver or type.
fn entry(item: &mut Value, section: &KindSection, definitions: &mut Definitions) {
    let kind = section.kind;
    let has_config = item["properties"].get("config").is_some();
    let has_members = kind.placement_policy() != PlacementPolicy::Record;
    if item["properties"].get("devices").is_some() {
        item["properties"]["devices"]["additionalProperties"] = devices::schema(definitions);
    }
    if !has_config {
        return;
    }
    let Some(variants) = kind.variants() else {
        let entities = kind.entities(&Spec::default());
        if has_members {
            item["properties"]["members"]["additionalProperties"] = definitions.map(&entities, Side::Member);
        }
        return refer(&mut item["properties"]["config"], definitions.map(&entities, Side::Any));
    };
    bare(&mut item["properties"]["config"]);
    if has_members {
        bare(&mut item["properties"]["members"]);
    }
    let mut branches = Vec::new();
    let mut all_entities = Vec::new();
    for value in &variants.values {
        let entities = kind.entities(&section::spec_of(variants.field, value));
        let Some(then) = then(&entities, has_members, definitions) else { continue };
        let mut condition = condition(variants.field, value, variants.default == Some(*value));
        if definitions.layer == Layer::Overlay {
            condition["required"] = json!([variants.field]);
        }
        branches.push(json!({ "if": condition, "then": then }));
        all_entities.extend(entities);
    }
    if definitions.layer == Layer::Overlay {
        // Another layer may give the driver or the type.
        let then = of_any_variant(section, &all_entities, has_members, definitions);
        branches.push(json!({ "if": { "not": { "required": [variants.field] } }, "then": then }));
    }
    item["allOf"] = Value::Array(branches);
    if variants.default.is_none() {
        let field = &mut item["properties"][variants.field];
        *field = json!({ "description": field["description"], "type": "string", "enum": variants.values });
        if let (Layer::Whole, Some(required)) = (definitions.layer, item["required"].as_array_mut()) {
            required.push(json!(variants.field));
        }
    }
}

fn of_any_variant(
    section: &KindSection,
    entities: &[&'static str],
    has_members: bool,
    definitions: &mut Definitions,
) -> Value {
    let mut map = |side| definitions.define(&name_of_any(section.name, side), || keys::of_any(entities, side));
    let mut schema = json!({ "properties": { "config": map(Side::Any) } });
    if has_members {
        schema["properties"]["members"] = json!({ "additionalProperties": map(Side::Member) });
    }
    schema
}

/// The name of the definition with the keys of all drivers or types of a section.
fn name_of_any(section: &str, side: Side) -> String {
    match side {
        Side::Member => format!("members.any.{section}"),
        Side::Any => format!("any.{section}"),
    }
}

fn then(entities: &[&'static str], has_members: bool, definitions: &mut Definitions) -> Option<Value> {
    if entities.is_empty() {
        return None;
    }
    let mut properties = Map::new();
    properties.insert("config".to_owned(), definitions.map(entities, Side::Any));
    if has_members {
        let own = definitions.map(entities, Side::Member);
        properties.insert("members".to_owned(), json!({ "additionalProperties": own }));
    }
    Some(json!({ "properties": properties }))
}

// An absent or empty field means the default.
fn condition(field: &str, value: &str, is_default: bool) -> Value {
    if is_default {
        return json!({ "properties": { (field): { "enum": [value, "", null] } } });
    }
    json!({ "properties": { (field): { "const": value } }, "required": [field] })
}

// Draft-07 ignores keywords beside a reference.
fn refer(place: &mut Value, reference: Value) {
    *place = json!({ "description": place["description"], "allOf": [reference] });
}

// Removes the keys of a map, because the branches define them.
fn bare(map: &mut Value) {
    *map = json!({ "type": ["object", "null"], "description": map["description"] });
}

// The configuration of a member contains member keys and member-specific server keys.
fn members(cluster: &mut Value, definitions: &mut Definitions) {
    let place = "/properties/members/additionalProperties/properties/config";
    let Some(config) = cluster.pointer_mut(place) else { return };
    let is_own = |info: &KeyInfo| info.entity == "cluster" || info.scope != KeyScope::Global;
    refer(config, definitions.map_of("cluster.members", keys::merged(&["cluster", "server"], is_own)));
    if let Some(field) = cluster.pointer_mut("/properties/cluster_password") {
        values::deprecate(field, "cluster_token");
    }
}
