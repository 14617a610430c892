//! The root of an instance: its name on a member, and where it comes from.

use serde::{Deserialize, Serialize};

use seedbed_model::{Key, Revision};

/// The kind whose objects have a root.
pub(super) const INSTANCE: &str = "instance";

/// The key of an instance or a profile that protects the instance.
pub const DELETE_PROTECTION: &str = "security.protection.delete";

/// The name of an instance's container and root volume, as LXD has it: `web1`, and `shop_web1` in the project `shop`.
pub fn machine_name(key: &Key) -> String {
    if key.project.is_default() { key.name.clone() } else { format!("{}_{}", key.project, key.name) }
}

/// Where the root of an instance comes from, when it is neither an image nor empty. It matters until the root is made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RootOrigin {
    /// It is a copy.
    Copy {
        /// Of this one.
        of: OtherInstance,
        /// The request for the snapshot that is copied; `None` for the root as it is.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        snapshot: Option<Revision>,
    },
    /// It had another name, and takes over what it had under that.
    Renamed {
        /// What it was.
        from: OtherInstance,
        /// The [`uid`](seedbed_model::Object::uid) that it had at first. Its interfaces keep the addresses that follow from it.
        first: Revision,
        /// The name that its container had at first, for the same purpose.
        #[serde(default)]
        first_name: String,
    },
}

/// Another instance, as its member finds it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OtherInstance {
    /// The name of its container.
    pub name: String,
    /// Tells it from a later one of the name.
    pub uid: Revision,
}
