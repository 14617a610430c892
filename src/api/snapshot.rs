//! The requests for snapshots of instances in LXD's API.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::envelope::null_as_default;

/// The expiry of a snapshot or a backup that is kept until it is deleted.
pub const NEVER: &str = "0001-01-01T00:00:00Z";

/// The body of `POST /1.0/instances/NAME/snapshots`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InstanceSnapshotsPost {
    /// Its name; empty for one that the server chooses.
    #[serde(deserialize_with = "null_as_default")]
    pub name: String,
    /// Whether the memory of the programs is stored, too.
    pub stateful: bool,
    /// See [`InstanceSnapshot::expires_at`](super::InstanceSnapshot::expires_at); `None` for what `snapshots.expiry` says.
    pub expires_at: Option<String>,
}

/// The body of `POST /1.0/instances/NAME/snapshots/SNAPSHOT`: a new name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InstanceSnapshotPost {
    /// The new name.
    #[serde(deserialize_with = "null_as_default")]
    pub name: String,
    /// Whether another server gets it.
    pub migration: bool,
}

/// The body of `PUT /1.0/instances/NAME/snapshots/SNAPSHOT`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct InstanceSnapshotPut {
    /// See [`InstanceSnapshot::expires_at`](super::InstanceSnapshot::expires_at); `None` to leave it as it is.
    pub expires_at: Option<String>,
}
