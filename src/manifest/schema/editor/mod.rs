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

use serde_json::{Map, Value, json};

use super::json_schema::{allow_disk_filter, allow_encrypted, grammar};
use super::section::{self, KindSection};
use keys::{Definitions, Side};
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::tables::key_table::{KeyInfo, KeyScope};
use seedbed_model::{PlacementPolicy, Spec};

pub use draft::schema_draft_07;

/// The JSON Schema (draft 2020-12) of one manifest document, as committed in `schemas/seedbed.schema.json`.
pub fn schema() -> Value {
    let mut schema = grammar();
    let mut definitions = Definitions::default();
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
    // Values with a form of their own are rarely secret.
    let of_instances =
        schema["$defs"].as_object_mut().into_iter().flatten().filter(|(name, _)| name.starts_with(Instance::KIND));
    for (_, keys) in of_instances {
        let maps = keys.as_object_mut().into_iter().flat_map(Map::values_mut).filter_map(Value::as_object_mut);
        maps.flat_map(Map::values_mut).filter(|value| values::is_free(value)).for_each(allow_encrypted);
    }
    text::tidy(&mut schema);
    schema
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
    let branches = variants.values.iter().filter_map(|value| {
        let entities = kind.entities(&section::spec_of(variants.field, value));
        let then = then(&entities, has_members, definitions)?;
        let is_default = variants.default == Some(*value);
        Some(json!({ "if": condition(variants.field, value, is_default), "then": then }))
    });
    item["allOf"] = branches.collect();
    if variants.default.is_none() {
        let field = &mut item["properties"][variants.field];
        *field = json!({ "description": field["description"], "type": "string", "enum": variants.values });
        let required = item["required"].as_array_mut();
        required.into_iter().for_each(|fields| fields.push(json!(variants.field)));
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
    for (path, instead) in [("/properties/cluster_password", "cluster_token")] {
        if let Some(field) = cluster.pointer_mut(path) {
            values::deprecate(field, instead);
        }
    }
}
