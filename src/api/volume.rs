//! The types of storage volumes in LXD's API.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::envelope::null_as_default;
use seedbed_model::Config;

/// One volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StorageVolume {
    /// Its keys.
    pub config: Config,
    /// Free text.
    pub description: String,
    /// Its name within the pool.
    pub name: String,
    /// `custom`, or `container` for the root of one.
    #[serde(rename = "type")]
    pub kind: String,
    /// The paths of its users.
    pub used_by: Vec<String>,
    /// Its member; `none` on a server without a cluster.
    pub location: String,
    /// `filesystem`.
    pub content_type: String,
    /// Its project.
    pub project: String,
    /// When it was created, in RFC 3339.
    pub created_at: String,
}

/// The body of `POST /1.0/storage-pools/POOL/volumes/custom`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StorageVolumesPost {
    /// Its name within the pool.
    #[serde(deserialize_with = "null_as_default")]
    pub name: String,
    /// `custom`; may be left out where the path says it.
    #[serde(rename = "type", deserialize_with = "null_as_default")]
    pub kind: String,
    /// `filesystem`, or empty.
    #[serde(deserialize_with = "null_as_default")]
    pub content_type: String,
    /// Its keys.
    #[serde(deserialize_with = "null_as_default")]
    pub config: Config,
    /// Free text.
    #[serde(deserialize_with = "null_as_default")]
    pub description: String,
    /// What it begins with.
    #[serde(deserialize_with = "null_as_default")]
    pub source: StorageVolumeSource,
}

/// What a new volume begins with.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StorageVolumeSource {
    /// `copy` or `migration`; empty for an empty volume.
    #[serde(rename = "type", deserialize_with = "null_as_default")]
    pub kind: String,
    /// The volume that is copied: `NAME`, or `NAME/SNAPSHOT`.
    pub name: String,
    /// Its storage pool; empty for that of the copy.
    pub pool: String,
    /// Its project; empty for that of the copy.
    pub project: String,
    /// Its member; needed only where several have a volume of this name.
    pub location: String,
    /// Whether its snapshots are left out.
    pub volume_only: bool,
    /// Whether an earlier copy is brought up to date.
    pub refresh: bool,
    /// For a migration: the metadata of the operation at the source.
    #[serde(deserialize_with = "null_as_default")]
    pub secrets: BTreeMap<String, String>,
}

/// The body of `POST /1.0/storage-pools/POOL/volumes/custom/NAME`: another name, or another pool.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StorageVolumePost {
    /// The new name.
    pub name: String,
    /// The new storage pool; empty for the same.
    pub pool: String,
    /// The new project; empty for the same.
    pub project: String,
    /// Whether another server gets it.
    pub migration: bool,
    /// Its present member, as the location, when it moves to another one.
    pub source: StorageVolumeSource,
    /// The server that it is to be pushed to.
    pub target: Option<serde_json::Value>,
}

/// One snapshot of a volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StorageVolumeSnapshot {
    /// `VOLUME/SNAPSHOT` in lists, and `SNAPSHOT` by itself, as in LXD.
    pub name: String,
    /// The description that the volume had.
    pub description: String,
    /// The keys that the volume had.
    pub config: Config,
    /// `filesystem`.
    pub content_type: String,
    /// When it was created, in RFC 3339.
    pub created_at: String,
    /// When it is deleted by itself, in RFC 3339; in the year 1, or `None`, for never.
    pub expires_at: Option<String>,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// What `lxc storage volume create data home size=1GiB` of LXD 5.0.2 sends.
    #[test]
    fn what_lxds_client_sends_is_read() {
        let source = json!({
            "name": "", "type": "", "pool": "", "certificate": "", "volume_only": false, "refresh": false, "project": ""
        });
        let sent = json!({
            "config": {"size": "1GiB"}, "description": "", "name": "home", "type": "custom", "source": source,
            "content_type": "filesystem", "restore": "",
        });
        let post: StorageVolumesPost = serde_json::from_value(sent).expect("it is read");
        assert_eq!((post.name.as_str(), post.kind.as_str(), post.source.kind.as_str()), ("home", "custom", ""));
        let bare: StorageVolumesPost = serde_json::from_value(json!({"config": null, "source": null})).expect("read");
        assert_eq!(bare, StorageVolumesPost::default());
    }
}
