//! The schemas of `config` maps: the keys of the key table, with patterns for families such as `user.*`.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::known::DocumentedKey;
use super::{text, values};
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::tables::key_table::{self, KeyInfo, KeyScope};
use seedbed_model::CollectMap as _;

/// Shared definitions of maps, by name.
pub struct Definitions {
    named: Map<String, Value>,
    /// The files that the schema is for.
    pub layer: Layer,
}

/// The files that a schema describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layer {
    /// Files that declare whole objects.
    Whole,
    /// Files that may declare only a part of an object, because other layers have the rest.
    Overlay,
}

/// The keys that a map accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// Member-specific keys.
    Member,
    /// All keys: the file of a single member may have its own keys beside the shared ones.
    Any,
}

impl Side {
    /// Whether a map of this side accepts a key.
    pub fn has(self, info: &KeyInfo) -> bool {
        self != Self::Member || info.scope != KeyScope::Global
    }
}

impl Definitions {
    /// No definitions yet.
    pub fn new(layer: Layer) -> Self {
        Self { named: Map::new(), layer }
    }

    /// All definitions.
    pub fn into_map(mut self) -> Map<String, Value> {
        if self.layer == Layer::Overlay {
            // An overlay that changes a driver or a type has to remove the keys of the earlier one.
            for definition in self.named.values_mut().filter(|definition| definition["additionalProperties"] == false) {
                definition["additionalProperties"] = json!({ "type": "null", "errorMessage": "This key is unknown here, and can only be removed with null." });
            }
        }
        self.named
    }

    /// A reference to the map with the keys of these entities and no others; an empty map without entities.
    pub fn map(&mut self, entities: &[&'static str], side: Side) -> Value {
        if entities.is_empty() {
            return closed(Vec::new());
        }
        let name = match side {
            Side::Member => format!("members.{}", entities.join("+")),
            Side::Any => entities.join("+"),
        };
        self.map_of(&name, merged(entities, |info| side.has(info)))
    }

    /// A reference to the map of these keys.
    pub fn map_of(&mut self, name: &str, keys: Vec<DocumentedKey>) -> Value {
        self.define(name, || closed(keys))
    }

    /// A reference to the schema with this name.
    pub fn define(&mut self, name: &str, schema: impl FnOnce() -> Value) -> Value {
        self.named.entry(name).or_insert_with(schema);
        json!({ "$ref": format!("#/$defs/{name}") })
    }
}

/// The keys of several entities without duplicates. The first entity with a key provides its description.
pub fn merged(entities: &[&'static str], wanted: impl Fn(&KeyInfo) -> bool) -> Vec<DocumentedKey> {
    let mut keys: BTreeMap<String, &'static KeyInfo> = BTreeMap::new();
    for entity in entities {
        let own = key_table::keys_of(entity).map(|info| (info.key.to_owned(), info));
        for (key, info) in own.chain(volume_defaults(entity)).filter(|(_, info)| wanted(info)) {
            keys.entry(key).or_insert(info);
        }
    }
    // Only instances have volatile keys; profiles and devices do not.
    let is_settable = |info: &KeyInfo| !(info.entity == Instance::KIND && info.key.starts_with("volatile."));
    keys.into_iter().filter(|(_, info)| is_settable(info)).map(|(key, info)| DocumentedKey { key, info }).collect()
}

// `volume.KEY` of a pool is the default for KEY of its volumes.
fn volume_defaults(entity: &str) -> impl Iterator<Item = (String, &'static KeyInfo)> {
    let driver = entity.strip_prefix("storage-").filter(|driver| !driver.starts_with("volume-"));
    let volumes = driver.map(|driver| format!("storage-volume-{driver}"));
    let rows = volumes.and_then(|name| key_table::entities().find(|entity| *entity == name)).map(key_table::keys_of);
    let rows = rows
        .into_iter()
        .flatten()
        .filter(|info| !info.key.starts_with("volatile.") && !key_table::is_pattern(info.key));
    rows.map(|info| (format!("volume.{}", info.key), info))
}

/// A map with the keys of whichever of these entities is meant. A key whose form depends on the entity accepts any text.
pub fn of_any(entities: &[&'static str], side: Side) -> Value {
    let keys = merged(entities, |info| side.has(info));
    let first: BTreeMap<String, &KeyInfo> = keys.iter().map(|known| (known.key.clone(), known.info)).collect_map();
    let mut schema = closed(keys);
    for known in entities.iter().flat_map(|entity| merged(&[entity], |info| side.has(info))) {
        if first.get(&known.key).is_some_and(|first| values::have_same_form(first, known.info)) {
            continue;
        }
        let value = if key_table::is_pattern(known.info.key) {
            &mut schema["patternProperties"][text::pattern(&known.key)]
        } else {
            &mut schema["properties"][&known.key]
        };
        let description = value["description"].take();
        *value = values::free();
        value["description"] = description;
    }
    schema
}

/// A map with only these keys.
pub fn closed(keys: Vec<DocumentedKey>) -> Value {
    let (families, exact): (Vec<DocumentedKey>, Vec<DocumentedKey>) =
        keys.into_iter().partition(|known| key_table::is_pattern(known.info.key));
    let properties: Map<String, Value> =
        exact.iter().map(|known| (known.key.clone(), values::value(known))).collect_map();
    let patterns: Map<String, Value> =
        families.iter().map(|known| (text::pattern(&known.key), values::value(known))).collect_map();
    json!({
        "type": ["object", "null"],
        "properties": properties,
        "patternProperties": patterns,
        "additionalProperties": false,
    })
}
