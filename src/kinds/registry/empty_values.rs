//! Empty values: null counts as absent, and as in LXD an empty value unsets its key, so none is ever stored.

use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value};

use seedbed_model::Spec;

/// Deserialises null as the default value: YAML files write an absent field that way.
///
/// # Errors
/// When the value has another type.
pub fn lenient<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(from: D) -> Result<T, D::Error> {
    Option::<T>::deserialize(from).map(Option::unwrap_or_default)
}

/// The maps of a spec whose empty values are removed, followed by the maps of such maps.
const MAPS: [&str; 1] = ["config"];
const MAPS_OF_MAPS: [&str; 1] = ["devices"];

/// Removes keys with an empty value from the configuration and from devices.
pub fn drop_empty(spec: &mut Spec) {
    for field in MAPS {
        if let Some(Value::Object(map)) = spec.0.get_mut(field) {
            drop_empty_values(map);
        }
    }
    for field in MAPS_OF_MAPS {
        let maps = spec.0.get_mut(field).and_then(Value::as_object_mut);
        for map in maps.into_iter().flat_map(Map::values_mut).filter_map(Value::as_object_mut) {
            drop_empty_values(map);
        }
    }
}

fn drop_empty_values(map: &mut Map<String, Value>) {
    map.retain(|_, value| value.as_str() != Some(""));
}

#[cfg(test)]
mod tests {
    use schemars::SchemaGenerator;
    use serde_json::json;

    use super::*;

    fn spec(value: Value) -> Spec {
        Spec(value.as_object().cloned().expect("an object"))
    }

    #[test]
    fn empty_values_are_stored_by_no_kind() {
        for kind in crate::all() {
            let name = kind.words().kind;
            let has_config = kind.schema(&mut SchemaGenerator::default()).pointer("/properties/config").is_some();
            let mut given = kind.example();
            given.0.insert("config".to_owned(), json!({"user.kept": "1", "user.gone": ""}));
            if !has_config {
                continue;
            }
            let stored = kind.normalise(&given, None).unwrap_or_else(|problem| panic!("{name}: {}", problem.message));
            assert_eq!(stored.0["config"], json!({"user.kept": "1"}), "{name}");
        }
    }

    #[test]
    fn empty_values_of_devices_are_not_stored() {
        let given =
            spec(json!({"devices": {"eth0": {"type": "nic", "nictype": "bridged", "parent": "br0", "mtu": ""}}}));
        let stored = crate::find("profile").expect("the kind").normalise(&given, None).expect("a spec");
        assert_eq!(stored.0["devices"]["eth0"], json!({"type": "nic", "nictype": "bridged", "parent": "br0"}));
    }
}
