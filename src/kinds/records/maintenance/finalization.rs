//! The level that an administrator has agreed to, for clusters that do not raise theirs by themselves.

use serde::{Deserialize, Serialize};

use seedbed_model::{Config, Key, Level};

/// The one record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Finalization {
    /// The cluster may switch to this level.
    pub level: Level,
}

impl Finalization {
    /// The kind in its key.
    pub const KIND: &str = "finalization";

    /// Its key.
    pub fn key() -> Key {
        Key::new(Self::KIND, "last")
    }

    /// Whether a server configuration asks for one.
    pub fn is_manual(config: &Config) -> bool {
        config.value("cluster.upgrade") == Some("manual")
    }
}
