//! Objects with their specs as JSON text, the form in which the state machine holds them.
//!
//! A parsed spec takes about twenty times the memory of its text, and an entry can change ten thousand objects. Most commands
//! never read a spec: it passes from the command, or from the old row, to the new row.

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::{RawValue, to_raw_value};

use seedbed_model::{Object, Spec};

/// A spec as its row has it. Maps are written in the order of their keys, so equal specs have equal texts.
#[derive(Clone, Debug, Serialize)]
#[serde(transparent)]
pub struct SpecText(Box<RawValue>);

impl SpecText {
    /// The text of a spec, or of another map with text keys, which always serialises.
    pub fn of(map: &impl Serialize) -> Self {
        Self(to_raw_value(map).unwrap_or_default())
    }

    /// The spec. The text was written from one, or was checked when it was read.
    pub fn parsed(&self) -> Spec {
        serde_json::from_str(self.0.get()).unwrap_or_default()
    }

    pub fn into_string(self) -> String {
        Box::<str>::from(self.0).into()
    }
}

impl PartialEq for SpecText {
    fn eq(&self, other: &Self) -> bool {
        self.0.get() == other.0.get()
    }
}

impl<'de> Deserialize<'de> for SpecText {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = Box::<RawValue>::deserialize(deserializer)?;
        if text.get().starts_with('{') { Ok(Self(text)) } else { Err(D::Error::custom("a spec is not a map")) }
    }
}

/// An object whose specs are not parsed.
#[derive(Clone, Debug, PartialEq)]
pub struct PackedObject {
    /// The object with an empty [`Object::spec`] and without [`Object::applied`].
    pub bare: Object,
    pub spec: SpecText,
    pub applied: Option<SpecText>,
}

impl PackedObject {
    pub fn of(object: Object) -> Self {
        let (spec, applied) = (SpecText::of(&object.spec), object.applied.as_ref().map(SpecText::of));
        Self { bare: Object { spec: Spec::default(), applied: None, ..object }, spec, applied }
    }

    pub fn unpacked(self) -> Object {
        Object { spec: self.spec.parsed(), applied: self.applied.as_ref().map(SpecText::parsed), ..self.bare }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use seedbed_model::Key;

    #[test]
    fn an_object_is_the_same_after_packing() {
        let spec = |value| serde_json::from_value::<Spec>(value).expect("a map");
        let object = Object {
            spec: spec(json!({"z": [1, -2, null, true], "config": {"user.a": "\"\u{0}\n\u{1f331}"}})),
            applied: Some(spec(json!({}))),
            ..Object::blank(Key::new("profile", "web"))
        };
        assert_eq!(PackedObject::of(object.clone()).unpacked(), object);
    }

    #[test]
    fn a_row_whose_spec_is_not_a_map_is_refused() {
        assert!(serde_json::from_str::<SpecText>(" {}").is_ok());
        for text in ["[]", "null", "\"{}\"", "{"] {
            assert!(serde_json::from_str::<SpecText>(text).is_err(), "{text}");
        }
    }
}
