//! What the inventory has of one object.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::secret_digests::SecretDigests;
use seedbed_kinds::data::Predecessor;
use seedbed_model::{LeftoverCause, Management, Spec};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct InventoryEntry {
    /// The last declaration, see [`digests`](super::digests).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub digests: Option<Spec>,
    /// The values that were merged since, see [`merged_values`](super::merged_values).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub merged: Option<Spec>,
    /// The secrets of both.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secrets: Option<SecretDigests>,
    #[serde(skip_serializing_if = "Management::is_default")]
    pub management: Management,
    /// What tells the object from a later one of the same name, where the server has something like it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub uuid: Option<String>,
    /// The same for a volume without one: the time of its creation, where the server has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub created_at: Option<i64>,
    /// The mark that an apply has given to a volume without either.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mark: Option<String>,
    /// Whether an apply has changed the instance, and has not restarted it yet.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub awaits_restart: bool,
    /// The uuid of the root that an apply has meant to replace because of `rebuild_on`. No later plan could tell that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub awaits_rebuild: Option<String>,
    /// Whether an apply has stopped it for a step, and has not started it again.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_failed_turn: bool,
    /// The keys that an instance or a volume had before renames and moves, as texts.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub earlier_keys: BTreeSet<String>,
    /// Set once the object has left the files of its source. The entry then ends with the object.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub left: Option<LeftoverCause>,
    /// What the id of its data is derived from.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub origin: Option<Predecessor>,
}
