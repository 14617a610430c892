//! Requests to restore the files of an instance or a volume from a backup.

use serde::{Deserialize, Serialize};

use seedbed_host::backups::{BackupCatalog, BackupTree, RestoredVolume};
use seedbed_host::{DesiredVolume, HostError, MemberServices, ObservedVolume, StepContext, shut_down_users};
use seedbed_model::{Key, Revision, Timestamp, Version};

/// The latest request to restore an object. Its volume remembers that it is fulfilled, as it does for snapshots.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupRestore {
    /// The backup target.
    pub target: String,
    /// The id of the backup.
    pub backup: String,
    /// The directory of the files in the backup.
    pub directory: String,
    /// The series of backups that the object continues; `None` for one of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub series: Option<String>,
    /// When this cluster has taken the series over. Its rules count the backups of other clusters up to then as its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taken_over_at: Option<Timestamp>,
    /// The revision that the request was decided on.
    pub request: Revision,
    /// The version of the object before the request; `None` for an object that it has created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub over: Option<Version>,
}

impl BackupRestore {
    /// Whether this volume has got the files.
    pub fn is_fulfilled_by(&self, volume: &ObservedVolume) -> bool {
        volume.is_made && volume.fulfilled >= self.request
    }

    /// Restores the files into the volume of the object with this key, which no container uses, and into the others of the request.
    ///
    /// # Errors
    /// When the backup cannot be read completely. The volume is then as it was.
    pub async fn run(
        &self,
        member @ MemberServices { host, cluster }: &MemberServices,
        key: &Key,
        volume: &DesiredVolume,
        context: &StepContext,
    ) -> Result<(), HostError> {
        let mut parts = cluster.backup_catalog.restored_with(key)?;
        for part in &parts {
            shut_down_users(member, &part.volume.id).await?;
        }
        let keep_as = cluster.retirements.place(key, volume.uid, Some(self.request))?;
        parts.push(RestoredVolume { from: self.tree(&*cluster.backup_catalog)?, volume: volume.clone(), keep_as });
        host.backups.restore(&parts, self.request, context).await
    }

    /// The files in the backup.
    ///
    /// # Errors
    /// When the target is gone.
    pub fn tree(&self, catalog: &dyn BackupCatalog) -> Result<BackupTree, HostError> {
        Ok(BackupTree {
            repository: catalog.repository(&self.target)?,
            backup: self.backup.clone(),
            path: self.directory.clone(),
        })
    }
}

/// A restore for an object that an apply is about to create. The leader passes it on to the object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AwaitedRestore {
    /// The object.
    pub object: Key,
    /// The request, without its revision.
    pub restore: BackupRestore,
    /// The image that the root of the backup was made from; empty without one.
    #[serde(default)]
    pub image: String,
    /// When it is dropped, if the object has not appeared.
    pub until: Timestamp,
}

impl AwaitedRestore {
    /// The kind of these records.
    pub const KIND: &'static str = "awaited-restore";

    /// The key of the record for an object.
    pub fn key(object: &Key) -> Key {
        Key::new(Self::KIND, &super::record_name(object))
    }
}
