//! The place of a dead member, kept for the machine that joins under its name.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::maintenance::Evacuation;
use seedbed_model::{ClusterState, Config, Key, MemberName, Object, Spec};

/// What the replacement of a member inherits.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Vacancy {
    /// The fields of the member's record that users have chosen, without its address.
    pub settings: Spec,
    /// Its member-specific keys, by the key of their object.
    pub keys: BTreeMap<String, Config>,
    /// Its evacuation, if that was complete: the replacement can be restored from it.
    pub evacuation: Option<Evacuation>,
}

impl Vacancy {
    /// The kind in its key.
    pub const KIND: &str = "vacancy";

    /// The key of the place of this member.
    pub fn key(member: &MemberName) -> Key {
        Key::new(Self::KIND, member.as_str())
    }

    /// The place that is kept for this name.
    pub fn find(member: &MemberName, state: &ClusterState) -> Option<Self> {
        state.get(&Self::key(member))?.spec.read().ok()
    }

    /// The keys that the member had for an object.
    pub fn keys_of(&self, object: &Object) -> Config {
        self.keys.get(&object.key.to_string()).cloned().unwrap_or_default()
    }

    /// Adds the settings to the record of the replacement, where it brings none of its own.
    pub fn pass_settings_to(self, record: &mut Spec) {
        for (field, value) in self.settings.0 {
            if record.text(&field).is_empty() {
                record.0.insert(field, value);
            }
        }
    }
}
