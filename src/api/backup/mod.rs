//! The types of LXD's API that turn instances and volumes into files: backups, and images of instances.

mod database;
mod publish;
pub mod targets;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use database::{EpochStatus, MemberAddressPut, RecoveryReport, RestoreOptions};
pub use publish::{PublishPost, PublishSource};

/// A backup that waits on a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Backup {
    /// Its name among those of its instance or volume.
    pub name: String,
    /// When it was made, in RFC 3339.
    pub created_at: String,
    /// When it is deleted by itself, in RFC 3339; in the year 1 for never.
    pub expires_at: String,
    /// Whether the snapshots of the instance were left out.
    pub instance_only: bool,
    /// The same for a volume.
    pub volume_only: bool,
    /// Whether it is in the format of a storage driver. It never is.
    pub optimized_storage: bool,
}

/// The body of `POST …/NAME/backups`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BackupsPost {
    /// Its name; empty for one that the server chooses.
    pub name: String,
    /// See [`Backup::expires_at`]; `None` for never.
    pub expires_at: Option<String>,
    /// See [`Backup::instance_only`].
    pub instance_only: bool,
    /// See [`Backup::volume_only`].
    pub volume_only: bool,
    /// See [`Backup::optimized_storage`].
    pub optimized_storage: bool,
    /// `gzip`, `bzip2` or `none`; empty for what is configured.
    pub compression_algorithm: String,
}
