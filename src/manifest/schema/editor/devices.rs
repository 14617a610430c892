//! The schema of devices. Their keys depend on the type, and for some types on a second field.

use serde_json::{Map, Value, json};

use super::keys::{self, Definitions, Layer, Side};
use super::known::DocumentedKey;
use super::values;
use seedbed_kinds::device::{self, Shape};
use seedbed_kinds::tables::key_table;
use seedbed_model::CollectMap as _;

/// The pattern of the keys that every device accepts.
const USER_KEYS: &str = "^user\\..+$";

/// A reference to the schema of one device.
pub fn schema(definitions: &mut Definitions) -> Value {
    let shapes = device::shapes();
    let is_overlay = definitions.layer == Layer::Overlay;
    let mut branches = Vec::new();
    for shape in shapes.iter().filter(|shape| !shape.entities.is_empty()) {
        // In an overlay, the field that a shape lacks may be in another layer.
        let is_open = is_overlay && shape.when.iter().any(|(_, value)| value.is_empty());
        let then = if is_open { of_any_shape(Some(shape), definitions) } else { then(shape, definitions) };
        branches.push(json!({ "if": condition(shape), "then": then }));
    }
    if is_overlay {
        branches.push(json!({ "if": { "not": { "required": ["type"] } }, "then": of_any_shape(None, definitions) }));
    }
    let mut types: Vec<&str> = shapes.iter().map(|shape| shape.when[0].1).collect();
    types.dedup();
    definitions.define("device", || {
        let mut device = json!({
            "type": ["object", "null"],
            "description": "A device of the instances that use it.",
            "properties": {
                "type": { "type": "string", "enum": types, "description": "What the device is." },
            },
            "allOf": branches,
        });
        if !is_overlay {
            device["required"] = json!(["type"]);
        }
        device
    })
}

/// The keys of all shapes with the type of `like`, or without it, of all devices.
fn of_any_shape(like: Option<&Shape>, definitions: &mut Definitions) -> Value {
    let kind = like.map(|shape| shape.when[0].1);
    definitions.define(&format!("any.{}", kind.unwrap_or("device")), || {
        let shapes = device::shapes().into_iter().filter(|shape| kind.is_none_or(|kind| shape.when[0].1 == kind));
        let entities: Vec<&str> = shapes.flat_map(|shape| shape.entities).collect();
        let mut schema = keys::of_any(&entities, Side::Any);
        for field in device::COMMON {
            let is_selector = matches!(field, "type" | "nictype" | "gputype");
            let value = &mut schema["properties"][field];
            if is_selector || value.is_null() {
                *value = like.map_or_else(values::free, |shape| common(field, shape));
            }
        }
        schema["patternProperties"][USER_KEYS] = values::free();
        schema
    })
}

fn condition(shape: &Shape) -> Value {
    let (absent, given): (Vec<_>, Vec<_>) = shape.when.iter().partition(|(_, value)| value.is_empty());
    let properties: Map<String, Value> =
        given.iter().map(|(field, value)| ((*field).to_owned(), json!({ "const": value }))).collect_map();
    let required: Vec<&str> = given.iter().map(|(field, _)| *field).collect();
    let mut condition = json!({ "properties": properties, "required": required });
    for (field, _) in absent {
        condition["properties"][field] = json!({ "enum": ["", null] });
    }
    condition
}

fn then(shape: &Shape, definitions: &mut Definitions) -> Value {
    let name: Vec<&str> = shape.when.iter().map(|(_, value)| *value).collect();
    let name = format!("device.{}", name.join(".").trim_end_matches('.'));
    definitions.define(&name, || {
        let mut schema = keys::closed(keys::merged(&shape.entities, |_| true));
        for field in device::COMMON {
            let common = common(field, shape);
            schema["properties"].as_object_mut().map(|fields| fields.entry(field).or_insert(common));
        }
        schema["patternProperties"][USER_KEYS] = values::free();
        schema
    })
}

fn common(field: &str, shape: &Shape) -> Value {
    let kind = shape.when[0].1;
    let known = |field: &str| -> Vec<Value> {
        let shapes = device::shapes();
        let all = shapes.into_iter().flat_map(|shape| shape.when);
        let words = all.filter(|(name, value)| *name == field && !value.is_empty()).map(|(_, value)| json!(value));
        words.chain([json!(""), Value::Null]).collect()
    };
    match field {
        "type" => json!({}),
        "nictype" if kind == "nic" => json!({
            "enum": known(field),
            "description": "The type of the interface, unless a managed `network` determines it.",
        }),
        "gputype" if kind == "gpu" => json!({
            "enum": known(field),
            "description": "How the GPU is shared. Default: physical.", "default": "physical",
        }),
        "optional" => json!({
            "type": ["boolean", "string", "null"],
            "description": "Whether instances start without the device.",
        }),
        _ => not_offered(field),
    }
}

// The rules accept these keys for any device where they have no effect.
fn not_offered(field: &str) -> Value {
    let info = key_table::lookup("network-bridge", field);
    let mut schema =
        info.map_or_else(values::free, |info| values::value(&DocumentedKey { key: field.to_owned(), info }));
    schema["doNotSuggest"] = json!(true);
    schema
}
