//! How pages and actions address an instance in the API.

use seedbed_api::ApiError;
use seedbed_api::paths::{self, escape};
use seedbed_model::Key;
use seedbed_plan::effective::is_instance;

/// Reads the key of an instance.
pub fn instance_key(text: &str) -> Result<Key, ApiError> {
    let key = text.parse::<Key>().ok().filter(is_instance);
    key.ok_or_else(|| ApiError::bad_request(format!("`{text}` is not the key of an instance")))
}

/// The path of a part of an instance, such as `state`, with the query for its project.
pub fn instance_path(key: &Key, part: &str) -> String {
    format!("{}/{}/{part}?project={}", paths::INSTANCES, escape(&key.name), escape(key.project.as_str()))
}
