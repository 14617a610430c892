//! Seedbed's own records on a server. Each is one key of a profile that no instance uses: a key on the objects of users would reach
//! their guests and their copies. They are in the default project, or in one of those to which the client is restricted.

pub mod controller;
mod data_ids;
pub mod digests;
pub mod earlier_files;
pub mod entry;
pub mod history;
pub mod inventory;
pub mod journal;
pub mod kept;
pub mod keys;
pub mod lease;
pub mod merged_values;
pub mod object_version;
mod parts;
mod sealed_commands;
pub mod secret_digests;
pub mod secret_parts;
mod settle;
pub mod storage;
pub mod trial;
pub mod undo;
pub mod values_in_place;
pub mod volume_marks;

use serde_json::{Value, json};

use seedbed_kinds::Resource as _;
use seedbed_kinds::profile::Profile;
use seedbed_model::Key;

/// The profile with the inventory.
pub const INVENTORY: &str = "seedbed-inventory";
/// How the names of locks begin.
pub const LOCK_PREFIX: &str = "seedbed-lock-";

/// How the name of the profile begins that names the protected volumes of a project. Every release hides the names of locks.
pub const GUARD_PREFIX: &str = "seedbed-lock-protected-";

const CONFIG_KEY: &str = "user.seedbed.record";

pub fn is_record(key: &Key) -> bool {
    key.kind.as_str() == Profile::KIND && (key.name == INVENTORY || key.name.starts_with(LOCK_PREFIX))
}

/// The profile that holds a record, for `POST` and `PUT`.
pub fn profile(name: &str, record: &str) -> Value {
    let description = "Kept by Seedbed, not for instances. To remove it: seedbed remote release";
    json!({ "name": name, "description": description, "config": { CONFIG_KEY: record }, "devices": {} })
}

/// The record in a profile; empty when it has none.
pub fn text(profile: &Value) -> String {
    let head = profile["config"][CONFIG_KEY].as_str().unwrap_or_default();
    parts::joined(head, &profile["config"]).unwrap_or_else(|| head.to_owned())
}
