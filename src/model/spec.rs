//! Specs: the part of an object that all members share, as JSON. The store keeps them without knowing the kinds.

use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::fmt;

use super::config::Config;
use super::text::masked_debug;
use crate::{CollectMap as _, decode};

/// The part of an object that all members share: a JSON object in the form of its kind.
///
/// The store does not interpret it. Each kind reads it as its own type.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct Spec(pub Map<String, Value>);

impl fmt::Debug for Spec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        masked_debug::write(serde_json::json!(self), f)
    }
}

impl Spec {
    /// The JSON form of a kind's own type.
    ///
    /// # Errors
    /// When the type does not serialise as a map with text keys.
    pub fn of(typed: &impl Serialize) -> Result<Self, serde_json::Error> {
        match serde_json::to_value(typed)? {
            Value::Object(map) => Ok(Self(map)),
            other => decode::value(&other),
        }
    }

    /// Reads the spec as the kind's own type.
    ///
    /// # Errors
    /// When the spec does not have the fields of this type.
    pub fn read<T: DeserializeOwned>(&self) -> Result<T, serde_json::Error> {
        T::deserialize(&self.0)
    }

    /// The `config` map, empty when there is none.
    pub fn config(&self) -> Config {
        self.config_entries().collect()
    }

    /// The entries of the `config` map, in the order of the keys.
    pub fn config_entries(&self) -> impl Iterator<Item = (&str, &str)> {
        let map = self.0.get("config").and_then(Value::as_object);
        map.into_iter().flatten().filter_map(|(key, value)| Some((key.as_str(), value.as_str()?)))
    }

    /// Replaces the `config` map.
    pub fn set_config(&mut self, config: &Config) {
        let map = config.iter().map(|(key, value)| (key.clone(), Value::String(value.clone()))).collect_map();
        self.0.insert("config".to_owned(), Value::Object(map));
    }

    /// A text field, empty when it is absent.
    pub fn text(&self, field: &str) -> &str {
        self.0.get(field).and_then(Value::as_str).unwrap_or_default()
    }
}
