//! The records of the backups that are stored on this member.

use serde::{Deserialize, Serialize};
use tokio::io::AsyncReadExt as _;

use crate::events::rfc3339;
use crate::machine::failed;
use crate::server::ServerCore;
use seedbed_api::{ApiError, Backup, NEVER};
use seedbed_host::transfer::BackupFiles;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data;
use seedbed_kinds::data::InstanceIdentity;
use seedbed_model::{Key, Object, Revision, Timestamp};

/// How the names of records end.
pub const RECORD: &str = ".json";

/// What is known of a backup.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct BackupRecord {
    /// Its name among those of its object.
    pub name: String,
    /// The name of its file.
    pub file: String,
    /// The instance or volume.
    pub of: Key,
    /// Tells that from a later one of the name.
    pub uid: Revision,
    /// Who its instance is under any name; `None` for a volume, and in the records of earlier releases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity: Option<(Revision, String)>,
    /// When it is deleted by itself; `None` for never.
    pub expires_at: Option<Timestamp>,
    /// When it was requested.
    pub created_at: Timestamp,
    /// Whether it is without snapshots.
    pub is_alone: bool,
}

impl BackupRecord {
    /// Whether it is a backup of this object.
    pub fn is_of(&self, object: &Object) -> bool {
        data::includes(object, &self.of, self.uid) || (self.identity.is_some() && self.identity == identity_of(object))
    }

    /// The backup in the form of LXD's API.
    pub fn show(&self) -> Backup {
        Backup {
            name: self.name.clone(),
            created_at: rfc3339(self.created_at),
            expires_at: self.expires_at.map_or_else(|| NEVER.to_owned(), rfc3339),
            instance_only: self.is_alone,
            volume_only: self.is_alone,
            optimized_storage: false,
        }
    }
}

/// See [`BackupRecord::identity`].
pub fn identity_of(object: &Object) -> Option<(Revision, String)> {
    let spec = VolumeName::of(&object.key).is_none().then(|| object.spec.read().ok()).flatten()?;
    let InstanceIdentity { uid, name, .. } = InstanceIdentity::of(object, &spec);
    Some((uid, name))
}

/// `None` for a record that was not written to its end.
///
/// # Errors
/// When it cannot be read.
pub async fn read(files: &BackupFiles, name: &str) -> Result<Option<BackupRecord>, ApiError> {
    let ((mut stream, _), mut text) = (files.read(name).await.map_err(failed)?, Vec::new());
    stream.read_to_end(&mut text).await.map_err(|cause| ApiError::failed(format!("read a backup: {cause}")))?;
    Ok(serde_json::from_slice(&text).ok())
}

/// All records.
///
/// # Errors
/// When one cannot be read, or is removed meanwhile.
pub async fn all(server: &ServerCore) -> Result<Vec<BackupRecord>, ApiError> {
    let (files, mut records) = (BackupFiles::of(&server.host), Vec::new());
    for name in files.names().map_err(failed)?.iter().filter(|name| name.ends_with(RECORD)) {
        records.extend(read(&files, name).await?);
    }
    Ok(records)
}
