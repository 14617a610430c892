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
#[derive(Default)]
pub struct Definitions(Map<String, Value>);

/// The keys that a map accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// Member-specific keys.
    Member,
    /// All keys: the file of a single member may have its own keys beside the shared ones.
    Any,
}

impl Definitions {
    /// All definitions.
    pub fn into_map(self) -> Map<String, Value> {
        self.0
    }

    /// A reference to the map with the keys of these entities and no others; an empty map without entities.
    pub fn map(&mut self, entities: &[&'static str], side: Side) -> Value {
        if entities.is_empty() {
            return closed(Vec::new());
        }
        let own = |info: &KeyInfo| side != Side::Member || info.scope != KeyScope::Global;
        let name = match side {
            Side::Member => format!("members.{}", entities.join("+")),
            Side::Any => entities.join("+"),
        };
        self.map_of(&name, merged(entities, own))
    }

    /// A reference to the map of these keys.
    pub fn map_of(&mut self, name: &str, keys: Vec<DocumentedKey>) -> Value {
        self.define(name, || closed(keys))
    }

    /// A reference to the schema with this name.
    pub fn define(&mut self, name: &str, schema: impl FnOnce() -> Value) -> Value {
        self.0.entry(name).or_insert_with(schema);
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
