//! Field paths: the way from an object to one of its values.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

const CONFIG: &str = "config";
const DEVICES: &str = "devices";
const FILES: &str = "files";

/// The steps from an object to one of its values, such as `devices`, `vlan.100` and `parent`.
///
/// Its text joins the steps with dots. Keys and the names of devices and files contain dots too, so decisions read the steps.
/// The text is what users see and write, and what JSON has. Paths are compared and ordered by it.
#[derive(Clone, Default)]
pub struct FieldPath {
    text: String,
    /// Where each step ends in `text`.
    ends: Vec<usize>,
}

impl FieldPath {
    /// The path with these steps.
    pub fn new(steps: &[&str]) -> Self {
        let mut path = Self::default();
        for step in steps {
            path.push(step);
        }
        path
    }

    /// The path of a key of the configuration.
    pub fn of_config(key: &str) -> Self {
        Self::new(&[CONFIG, key])
    }

    /// Reads the text of a path without its object. The name of a device ends at its first dot, which can be too early:
    /// [`found_in`](Self::found_in) gives the steps that an object really has.
    pub fn parse(text: &str) -> Self {
        let steps = match text.split_once('.') {
            Some((CONFIG, key)) => vec![CONFIG, key],
            Some((DEVICES, _)) => text.splitn(3, '.').collect(),
            Some((FILES, rest)) => match rest.rsplit_once('.') {
                Some((file, field)) => vec![FILES, file, field],
                None => vec![FILES, rest],
            },
            _ => text.split('.').collect(),
        };
        Self::new(&steps)
    }

    /// The path with this text in a tree, if the tree has a value there.
    pub fn found_in(tree: &Value, text: &str) -> Option<Self> {
        Self::default().continued_in(tree, text)
    }

    fn continued_in(&self, tree: &Value, rest: &str) -> Option<Self> {
        let map = tree.as_object()?;
        if map.contains_key(rest) {
            return Some(self.child(rest));
        }
        map.iter().find_map(|(key, inner)| {
            let below = rest.strip_prefix(key.as_str())?.strip_prefix('.')?;
            self.child(key).continued_in(inner, below)
        })
    }

    /// The path one step further down.
    #[must_use]
    pub fn child(&self, step: &str) -> Self {
        let mut child = self.clone();
        child.push(step);
        child
    }

    fn push(&mut self, step: &str) {
        if !self.ends.is_empty() {
            self.text.push('.');
        }
        self.text.push_str(step);
        self.ends.push(self.text.len());
    }

    /// The steps, joined with dots.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// The steps.
    pub fn steps(&self) -> Vec<&str> {
        (0..self.ends.len()).filter_map(|index| self.step(index)).collect()
    }

    fn step(&self, index: usize) -> Option<&str> {
        let end = *self.ends.get(index)?;
        let start = index.checked_sub(1).map_or(0, |previous| self.ends[previous] + 1);
        Some(&self.text[start..end])
    }

    /// The first step: the field of the object.
    pub fn field(&self) -> &str {
        self.step(0).unwrap_or_default()
    }

    /// The last step: the name of the value.
    pub fn name(&self) -> &str {
        self.step(self.ends.len().saturating_sub(1)).unwrap_or_default()
    }

    /// The key of the configuration that the path leads to.
    pub fn config_key(&self) -> Option<&str> {
        self.step_below(CONFIG)
    }

    /// The key of the configuration, or else the whole text. Short listings name a value so.
    pub fn short(&self) -> &str {
        self.config_key().unwrap_or(&self.text)
    }

    /// The name of the device that the path leads to or into.
    pub fn device(&self) -> Option<&str> {
        self.step_below(DEVICES)
    }

    /// The declared file that the path leads to or into.
    pub fn file(&self) -> Option<&str> {
        self.step_below(FILES)
    }

    fn step_below(&self, field: &str) -> Option<&str> {
        if self.field() == field { self.step(1) } else { None }
    }

    /// Whether `outer` is the text of this path, or of its first steps.
    pub fn is_within(&self, outer: &str) -> bool {
        self.ends.contains(&outer.len()) && self.text.starts_with(outer)
    }
}

impl fmt::Display for FieldPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.text)
    }
}

impl fmt::Debug for FieldPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.text.fmt(f)
    }
}

impl PartialEq for FieldPath {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for FieldPath {}

impl PartialEq<&str> for FieldPath {
    fn eq(&self, text: &&str) -> bool {
        self.text == *text
    }
}

impl PartialOrd for FieldPath {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for FieldPath {
    fn cmp(&self, other: &Self) -> Ordering {
        self.text.cmp(&other.text)
    }
}

impl Serialize for FieldPath {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.text)
    }
}

impl<'de> Deserialize<'de> for FieldPath {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(|text| Self::parse(&text))
    }
}

impl JsonSchema for FieldPath {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "FieldPath".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        String::json_schema(generator)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_dot_in_a_name_begins_no_step() {
        let path = FieldPath::new(&["devices", "vlan.100", "ipv4.address"]);
        assert_eq!(path, "devices.vlan.100.ipv4.address");
        assert_eq!((path.field(), path.device(), path.name()), ("devices", Some("vlan.100"), "ipv4.address"));
        assert_eq!((path.config_key(), path.file()), (None, None));
        assert!(path.is_within("devices") && path.is_within("devices.vlan.100") && path.is_within(path.as_str()));
        assert!(!path.is_within("devices.vlan") && !path.is_within("devices.vlan.200"));
    }

    #[test]
    fn a_text_is_read_by_the_form_of_its_field() {
        for steps in [
            &["description"][..],
            &["config", "ipv4.dhcp.ranges"],
            &["devices", "eth0", "ipv4.address"],
            &["files", "/etc/app.conf", "content"],
            &["health", "http"],
        ] {
            assert_eq!(FieldPath::parse(&steps.join(".")).steps(), steps);
        }
    }

    #[test]
    fn an_object_tells_where_the_name_of_a_device_ends() {
        let tree = json!({"devices": {"vlan": {"type": "disk"}, "vlan.100": {"parent": "eth0"}}});
        let found = FieldPath::found_in(&tree, "devices.vlan.100.parent").expect("a path");
        assert_eq!(found.steps(), ["devices", "vlan.100", "parent"]);
        assert_eq!(FieldPath::found_in(&tree, "devices.vlan.parent"), None);
    }
}
