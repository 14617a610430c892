//! Custom volumes as released: the follow-up is among the unknown fields.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::kind::convert;
use seedbed_host::transfer::Transfer;
use seedbed_kinds::snapshots::{RestoreRequest, SnapshotRecord};
use seedbed_kinds::storage_volume::VolumeOrigin;
use seedbed_kinds::{UnknownFields, lenient};
use seedbed_model::Config;

frozen_kind!(StorageVolume: StorageVolumeSpec = seedbed_kinds::storage_volume::StorageVolume);

/// What is stored of a volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StorageVolumeSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// Its configuration keys, such as `size`.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// The type of the volume: `custom`.
    #[serde(default, rename = "type", deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub volume_type: String,
    /// What is in it: `filesystem`. LXD and Incus also have `block` and `iso`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub content_type: String,
    /// What LXD and Incus copy it from. Here a declared volume begins empty.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "BTreeMap::is_empty")]
    pub source: BTreeMap<String, String>,
    /// Its snapshots by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub snapshots: BTreeMap<String, SnapshotRecord>,
    /// The latest request to restore one of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<RestoreRequest>,
    /// The volume that its files come from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<VolumeOrigin>,
    /// Where its files come from when they are not on its member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transfer: Option<Transfer>,
    /// All other fields, also those that the current type has got since.
    #[serde(flatten)]
    pub unknown: UnknownFields,
}
