//! The objects as they were before each apply, for rollbacks.
//!
//! They hold values from all projects, and secrets. So the inventory has them [encrypted](super::keys).

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write as _};

use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::keys::RecordKeys;
use seedbed_kinds::data::DataId;
use seedbed_kinds::records::history::{PriorObject, PriorObjects};
use seedbed_model::{ClusterState, Revision, Spec, decode};
use seedbed_plan::Plan;

/// The size of all records in an inventory, which every apply writes several times. The oldest are dropped.
pub const UNDO_BYTES_MAX: usize = 128 << 10;

/// The objects that a plan changes, in the form of a Seedbed cluster's history.
pub fn prior_objects(plan: &Plan, state: &ClusterState) -> PriorObjects {
    let prior = |(key, action)| PriorObject { object: state.get(&key).cloned(), key, action };
    PriorObjects { objects: plan.recorded_actions(state).into_iter().map(prior).collect() }
}

/// The `on_change` commands of some declarations.
pub type FileCommands = BTreeSet<Vec<String>>;

/// The uuids of instances by the ids of their data. A rebuild keeps the id, and changes the uuid.
pub type RootUuids = BTreeMap<DataId, String>;

/// What is encrypted for one apply.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UndoRecord {
    pub objects: Vec<PriorObject>,
    /// Those that it declares, for the rollback of a later apply. The inventory has only their digests.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub commands: FileCommands,
    /// The digests of the merged values of these objects, by the texts of their keys.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub merged: BTreeMap<String, Spec>,
    /// The roots that these objects had.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub roots: RootUuids,
}

/// Compresses and encrypts a record of the apply with this revision.
pub fn seal(keys: &RecordKeys, revision: Revision, record: &impl Serialize) -> Option<String> {
    let mut packer = DeflateEncoder::new(Vec::new(), Compression::default());
    packer.write_all(&serde_json::to_vec(record).ok()?).ok()?;
    keys.seal(&label(revision), &packer.finish().ok()?)
}

/// The reverse; `None` without its key.
pub fn open<T: DeserializeOwned>(keys: &RecordKeys, revision: Revision, sealed: &str) -> Option<T> {
    let packed = keys.open(&label(revision), sealed)?;
    decode::text(&io::read_to_string(DeflateDecoder::new(packed.as_slice())).ok()?).ok()
}

/// Binds a record to its apply.
pub(super) fn label(revision: Revision) -> [u8; 8] {
    revision.0.to_be_bytes()
}
