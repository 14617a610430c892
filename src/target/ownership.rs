//! Who may change the objects of a target: their owners, their protection, and the holds on them.

use serde_json::{Value, json};

use super::error::TargetFuture;
use seedbed_api::ManageRequest;
use seedbed_kinds::hold::{HoldSpec, name_of};
use seedbed_model::{Key, Timestamp};

/// The owners, the protection and the holds of a target.
pub trait TargetOwnership {
    /// Changes the owner or the protection of objects.
    fn manage<'a>(&'a self, request: &'a ManageRequest) -> TargetFuture<'a, ()>;

    /// All holds, with those that have ended lately.
    fn holds(&self) -> TargetFuture<'_, Vec<HoldSpec>>;

    /// Holds an object that has no hold.
    fn hold<'a>(&'a self, key: &'a Key, until: Timestamp, reason: &'a str) -> TargetFuture<'a, ()>;

    /// Removes the hold on an object.
    fn release_hold<'a>(&'a self, key: &'a Key) -> TargetFuture<'a, ()>;
}

/// A new hold, as targets store it.
pub fn hold_object(key: &Key, until: Timestamp, reason: &str) -> Value {
    json!({ "name": name_of(key), "key": key.to_string(), "description": reason, "until": until })
}
