//! Request bodies and entity tags.

use data_encoding::HEXLOWER;
use hyper::HeaderMap;
use hyper::header::IF_MATCH;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use sha2::{Digest, Sha256};

use seedbed_api::ApiError;
use seedbed_model::decode;

/// Refuses the request when it carries `If-Match` and the object has changed since it was read.
pub fn check_match(headers: &HeaderMap, editable: &impl Serialize) -> Result<(), ApiError> {
    let Some(expected) = headers.get(IF_MATCH).and_then(|value| value.to_str().ok()) else { return Ok(()) };
    let found = tag(editable);
    if expected == "*" || expected.trim_matches('"') == found.trim_matches('"') {
        return Ok(());
    }
    Err(ApiError::new(412, format!("ETag doesn't match: {expected} vs {found}")))
}

pub fn tag(editable: &impl Serialize) -> String {
    let text = serde_json::to_vec(editable).unwrap_or_default();
    format!("\"{}\"", HEXLOWER.encode(&Sha256::digest(text)))
}

/// The body of a request as its type.
pub fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, ApiError> {
    serde_json::from_slice(body)
        .map_err(|cause| ApiError::bad_request(format!("the body of the request cannot be read: {cause}")))
}

/// The fields after a `PATCH`: maps are merged, everything else is replaced.
pub fn merged(mut now: Map<String, Value>, new: Map<String, Value>) -> Map<String, Value> {
    for (field, value) in new {
        match (now.get_mut(&field), value) {
            (Some(Value::Object(old)), Value::Object(new)) => old.extend(new),
            (_, value) => {
                now.insert(field, value);
            }
        }
    }
    now
}

/// An object with the fields of a `PATCH`, which keeps what it leaves out.
///
/// # Errors
/// 400 when the result is no such object.
pub fn patched<T: DeserializeOwned>(now: &impl Serialize, body: &[u8]) -> Result<T, ApiError> {
    let unreadable = |cause| ApiError::bad_request(format!("the body of the request cannot be read: {cause}"));
    let now = serde_json::to_value(now).map_err(unreadable)?.as_object().cloned().unwrap_or_default();
    decode::value(&Value::Object(merged(now, parse(body)?))).map_err(unreadable)
}

#[cfg(test)]
mod tests {
    use hyper::header::HeaderValue;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_stale_tag_is_refused_and_the_right_one_is_not() {
        let mut headers = HeaderMap::new();
        assert!(check_match(&headers, &json!({"a": "1"})).is_ok());
        headers.insert(IF_MATCH, HeaderValue::from_str(&tag(&json!({"a": "1"}))).expect("a header"));
        assert!(check_match(&headers, &json!({"a": "1"})).is_ok());
        assert_eq!(check_match(&headers, &json!({"a": "2"})).expect_err("stale").status, 412);
    }

    #[test]
    fn a_patch_merges_maps_and_replaces_the_rest() {
        let map = |value| serde_json::from_value(value).expect("a map");
        let now = map(json!({"description": "old", "config": {"a": "1", "b": "2"}}));
        let new = map(json!({"description": "new", "config": {"b": "3"}}));
        assert_eq!(Value::Object(merged(now, new)), json!({"description": "new", "config": {"a": "1", "b": "3"}}));
    }

    #[test]
    fn what_a_patch_leaves_out_stays() {
        let now = json!({"description": "old", "config": {"a": "1", "b": "2"}});
        let patched: Value = patched(&now, br#"{"config": {"b": "3"}}"#).expect("readable");
        assert_eq!(patched, json!({"description": "old", "config": {"a": "1", "b": "3"}}));
    }
}
