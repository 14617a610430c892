//! The requests about the backups in backup targets.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use seedbed_model::{Key, Spec};

/// Stands for the database of the cluster where a request names an object.
pub const DATABASE_OBJECT: &str = "cluster/database";

/// Selects backups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BackupSelector {
    /// The instance or volume as a key, such as `instance/db`, or `cluster/database`.
    pub object: String,
    /// The id of one backup; empty for the latest.
    pub backup: String,
    /// The backup target; empty for that of the object, or else for all.
    pub from: String,
}

/// A backup in a target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TargetBackup {
    /// Its id, which restic knows too.
    pub id: String,
    /// The backup target.
    pub target: String,
    /// When it was taken, in RFC 3339.
    pub taken_at: String,
    /// The member that wrote it.
    pub member: String,
    /// The object, as a key.
    pub object: String,
    /// The attached volumes that it includes.
    pub volumes: Vec<String>,
    /// The cluster that wrote it; empty for the backups of release 6b3c8e9a.
    #[serde(default)]
    pub cluster: String,
}

/// A backup in a preview of retention.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RetainedBackup {
    /// The backup.
    #[serde(flatten)]
    pub backup: TargetBackup,
    /// Why it stays; empty if it is deleted.
    pub kept_by: Vec<String>,
}

/// The request to restore a backup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BackupRestorePost {
    /// The backup.
    #[serde(flatten)]
    pub selector: BackupSelector,
    /// The name of a new object; empty for the name in the request.
    pub name: String,
    /// The member of a new object.
    pub member: String,
    /// The storage pool of a new object.
    pub pool: String,
    /// Whether the files of an existing object are replaced.
    pub overwrite: bool,
    /// Whether the rules of this cluster may delete the backups that other clusters have made of the data so far.
    pub take_over: bool,
}

/// The request to verify a backup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BackupVerifyPost {
    /// The backup.
    #[serde(flatten)]
    pub selector: BackupSelector,
    /// The storage pool of the scratch volume; empty for the pools that the files were in.
    pub pool: String,
}

/// The request to give up a restore.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct RestoreCancelPost {
    /// The instance or volume, as a key.
    pub object: String,
    /// Whether an object that has no files may begin without those of its backups.
    pub start_empty: bool,
}

/// The request to restore the objects that the next apply creates.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SiteRestorePost {
    /// The backup targets that the apply declares, by name. The stored ones are searched too.
    pub targets: BTreeMap<String, Spec>,
    /// The objects of the apply.
    pub objects: Vec<Key>,
    /// Whether it only answers what it would restore.
    pub dry_run: bool,
    /// Whether the rules of this cluster may delete the backups that other clusters have made of the data so far.
    pub take_over: bool,
    /// Only the backups of this cluster count; empty for all.
    pub from_cluster: String,
    /// Whether backups that are missing or cannot be read are passed over.
    pub skip_unreadable: bool,
}

/// What becomes of an instance or a volume that has no files yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SiteRestoreItem {
    /// The object, as a key.
    pub object: String,
    /// The backup that it is restored from; `None` when there is none.
    pub backup: Option<TargetBackup>,
    /// A later backup of a volume that is restored from the same backup as its instance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newer: Option<TargetBackup>,
    /// Why the backup may be that of a drill.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}
