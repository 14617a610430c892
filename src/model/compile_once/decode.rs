//! The two JSON decoders of the program: one for text, and one for borrowed values.
//!
//! serde compiles the code of a type and of all its fields again for each decoder, and serde_json has separate ones for
//! strings, bytes, each reader, and owned values. `tests/architecture` keeps the others out.

use serde::Deserialize;
use serde_json::{Result, Value};

/// Decodes a string with the decoder of [`serde_json::from_slice`].
pub fn text<'a, T: Deserialize<'a>>(json: &'a str) -> Result<T> {
    serde_json::from_slice(json.as_bytes())
}

/// Decodes a value without consuming it.
pub fn value<'a, T: Deserialize<'a>>(json: &'a Value) -> Result<T> {
    T::deserialize(json)
}
