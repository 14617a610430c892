//! Objects with their specs as JSON text, the form in which the state machine holds them.
//!
//! A parsed spec takes about twenty times the memory of its text, and an entry can change ten thousand objects. Most commands
//! never read a spec: it passes from the command, or from the old row, to the new row.

use std::fmt;

use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::{RawValue, to_raw_value};

use seedbed_model::{Object, Spec, decode};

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
        decode::text(self.0.get()).unwrap_or_default()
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
        if !text.get().starts_with('{') {
            return Err(D::Error::custom("a spec is not a map"));
        }
        decode::text::<Discarded>(text.get()).map_err(D::Error::custom)?;
        Ok(Self(text))
    }
}

/// A JSON value that is parsed and not kept. `RawValue` and `IgnoredAny` check only the syntax, so they accept text that no
/// [`Spec`] can hold: a number out of range, half of a surrogate pair, or too deep a nesting.
struct Discarded;

impl<'de> Deserialize<'de> for Discarded {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Self)
    }
}

impl<'de> Visitor<'de> for Discarded {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a JSON value")
    }

    fn visit_unit<E: Error>(self) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_bool<E: Error>(self, _: bool) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_i64<E: Error>(self, _: i64) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_u64<E: Error>(self, _: u64) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_f64<E: Error>(self, _: f64) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_str<E: Error>(self, _: &str) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self, A::Error> {
        while items.next_element::<Self>()?.is_some() {}
        Ok(self)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Self, A::Error> {
        while entries.next_entry::<Self, Self>()?.is_some() {}
        Ok(self)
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
    fn a_text_is_accepted_exactly_if_it_parses_as_a_spec() {
        let nested = |depth| format!(r#"{{"a":{}{}}}"#, "[".repeat(depth), "]".repeat(depth));
        for text in [" {}", r#"{"a":[1,-2,0.5,null,true,"\n",{}]}"#, &nested(100)] {
            assert_eq!(serde_json::from_str::<SpecText>(text).unwrap().parsed(), serde_json::from_str(text).unwrap());
        }
        for text in
            ["[]", "null", "\"{}\"", "{", r#"{"a":1e999}"#, r#"{"a":"\ud800"}"#, r#"{"\ud800":1}"#, &nested(200)]
        {
            assert!(serde_json::from_str::<Spec>(text).is_err(), "{text}");
            assert!(serde_json::from_str::<SpecText>(text).is_err(), "{text}");
        }
    }
}
