//! The backup operations of one machine: it writes volumes to a repository elsewhere, and reads them back.

use std::collections::BTreeMap;
use std::future::ready;
use std::path::PathBuf;
use std::time::Duration;

use super::{ByteStream, DesiredVolume, Disturbance, HostError, HostFuture, NoSource, StepContext, VolumeId};
use seedbed_model::{Key, ReasonCode, Revision, Timestamp};

/// The backups of one machine. Calls with a context report their progress, and end soon after it is cancelled.
pub trait Backups: Send + Sync {
    /// Creates the repository, unless it exists.
    fn initialize<'a>(&'a self, repository: &'a BackupRepository) -> HostFuture<'a, ()>;

    /// The backups in a repository. It needs no lock.
    fn list<'a>(&'a self, repository: &'a BackupRepository) -> HostFuture<'a, RepositoryListing>;

    /// Copies volumes at one moment. The containers that write to them are frozen meanwhile, unless a single snapshot does it.
    fn capture<'a>(
        &'a self,
        volumes: &'a [DesiredVolume],
        context: &'a StepContext,
    ) -> HostFuture<'a, Box<dyn CapturedVolumes>>;

    /// Writes a backup. One that lacks a file is an error, and is not kept.
    fn upload<'a>(
        &'a self,
        repository: &'a BackupRepository,
        backup: &'a BackupUpload,
        context: &'a StepContext,
    ) -> HostFuture<'a, UploadSummary>;

    /// Creates volumes from a backup, or replaces their files. All are downloaded before the first is replaced. Those that have
    /// fulfilled the request are left out, so repeating the call after a crash finishes it.
    fn restore<'a>(
        &'a self,
        parts: &'a [RestoredVolume],
        request: Revision,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()>;

    /// Restores a tree into a scratch volume, compares the files with the backup, and removes the volume.
    fn verify<'a>(
        &'a self,
        from: &'a BackupTree,
        scratch: &'a DesiredVolume,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()>;

    /// A file of a backup, or a directory as a tar archive. An incomplete stream ends with an error.
    fn read<'a>(&'a self, from: &'a BackupTree) -> HostFuture<'a, ByteStream>;

    /// Changes a repository under its exclusive lock.
    fn maintain<'a>(
        &'a self,
        repository: &'a BackupRepository,
        task: &'a RepositoryTask,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()>;

    /// Removes the copies of these volumes, after a daemon has died during a backup.
    fn clean_up<'a>(&'a self, volumes: &'a [VolumeId]) -> HostFuture<'a, ()>;
}

/// Copies of volumes from one moment.
pub trait CapturedVolumes: Send + Sync {
    /// The directory of each copy, in the order of the volumes.
    fn directories(&self) -> Vec<PathBuf>;

    /// How long containers were frozen.
    fn frozen_for(&self) -> Duration;

    /// Returns when a step needs one of the volumes, and waits for the release.
    fn interrupted(&self) -> Disturbance<'_>;

    /// Removes the copies.
    fn release(self: Box<Self>) -> Disturbance<'static>;
}

/// How a member reaches the repository of a backup target. It has no secret, only the paths of files that do.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BackupRepository {
    /// The name of the target.
    pub target: String,
    /// Its address, as restic writes it.
    pub location: String,
    /// The file with its password.
    pub password_file: PathBuf,
    /// The file with the credentials of its store.
    pub environment_file: Option<PathBuf>,
    /// The extended options of restic.
    pub options: BTreeMap<String, String>,
    /// Whether nothing may be written to it, not even a lock.
    pub is_read_only: bool,
    /// Whether it is read as a new machine would, without this one's cache.
    pub is_uncached: bool,
}

/// The content of a repository.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RepositoryListing {
    /// The backups that Seedbed has written, the oldest first.
    pub backups: Vec<StoredBackup>,
    /// The ids of the backups that cannot be read. They may be of any object, and of any time.
    pub unreadable: Vec<String>,
}

/// A backup in a repository.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredBackup {
    /// Its short id.
    pub id: String,
    /// When it was taken.
    pub taken_at: Timestamp,
    /// The member that wrote it.
    pub member: String,
    /// Its tags, in their order.
    pub tags: Vec<String>,
}

/// A backup to write.
#[derive(Clone, Debug, Default)]
pub struct BackupUpload {
    /// The directory that is backed up. Nobody else uses it.
    pub directory: PathBuf,
    /// Further directories, by the relative path at which each appears in it.
    pub trees: Vec<(String, PathBuf)>,
    /// Its tags, without commas.
    pub tags: Vec<String>,
    /// The member that writes it.
    pub member: String,
    /// The backup whose unchanged files need not be read again.
    pub parent: Option<String>,
    /// Patterns for the relative paths that are left out.
    pub excluded: Vec<String>,
}

/// The result of an upload.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UploadSummary {
    /// The short id of the backup.
    pub id: String,
    /// The size of its files.
    pub bytes: u64,
    /// How many bytes were new to the repository, before compression.
    pub added_bytes: u64,
    /// What the backup may not restore as it was.
    pub warnings: Vec<String>,
}

/// A file or directory of a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupTree {
    /// The repository.
    pub repository: BackupRepository,
    /// The id of the backup.
    pub backup: String,
    /// The relative path in it.
    pub path: String,
}

/// One volume of a restore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestoredVolume {
    /// Its files in the backup.
    pub from: BackupTree,
    /// The volume.
    pub volume: DesiredVolume,
    /// See [`Overwrite::keep_as`](crate::Overwrite::keep_as).
    pub keep_as: Option<DesiredVolume>,
}

/// Work on a repository as a whole.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RepositoryTask {
    /// Deletes the backups with these ids.
    Delete(Vec<String>),
    /// Frees the data that no backup refers to.
    Prune,
    /// Checks that it has all the data that its backups refer to.
    Check,
    /// Removes the locks of processes that have ended.
    Unlock,
}

/// What the actuators of instances and volumes need to know of backups.
pub trait BackupCatalog: Send + Sync {
    /// The repository of a target.
    fn repository(&self, target: &str) -> Result<BackupRepository, HostError>;

    /// The other volumes whose files the open restore of an object replaces.
    ///
    /// # Errors
    /// When the state cannot be read.
    fn restored_with(&self, key: &Key) -> Result<Vec<RestoredVolume>, HostError>;

    /// Refuses to create an object without its data, if that was lost and has backups, or is to be restored.
    fn allow_empty(&self, key: &Key, uid: Revision) -> Result<(), HostError>;
}

impl BackupCatalog for NoSource {
    fn repository(&self, _: &str) -> Result<BackupRepository, HostError> {
        Err(unsupported())
    }

    fn restored_with(&self, _: &Key) -> Result<Vec<RestoredVolume>, HostError> {
        Ok(Vec::new())
    }

    fn allow_empty(&self, _: &Key, _: Revision) -> Result<(), HostError> {
        Ok(())
    }
}

/// A machine without files, such as a simulated one. It refuses every backup.
pub struct NoBackups;

fn unsupported() -> HostError {
    HostError::permanent("use a backup target", ReasonCode::Unsupported, "a simulated host makes no backups")
}

fn refuse<'a, T: Send + 'a>() -> HostFuture<'a, T> {
    Box::pin(ready(Err(unsupported())))
}

impl Backups for NoBackups {
    fn initialize<'a>(&'a self, _: &'a BackupRepository) -> HostFuture<'a, ()> {
        refuse()
    }

    fn list<'a>(&'a self, _: &'a BackupRepository) -> HostFuture<'a, RepositoryListing> {
        refuse()
    }

    fn capture(&self, _: &[DesiredVolume], _: &StepContext) -> HostFuture<'_, Box<dyn CapturedVolumes>> {
        refuse()
    }

    fn upload(&self, _: &BackupRepository, _: &BackupUpload, _: &StepContext) -> HostFuture<'_, UploadSummary> {
        refuse()
    }

    fn restore(&self, _: &[RestoredVolume], _: Revision, _: &StepContext) -> HostFuture<'_, ()> {
        refuse()
    }

    fn verify(&self, _: &BackupTree, _: &DesiredVolume, _: &StepContext) -> HostFuture<'_, ()> {
        refuse()
    }

    fn read(&self, _: &BackupTree) -> HostFuture<'_, ByteStream> {
        refuse()
    }

    fn maintain(&self, _: &BackupRepository, _: &RepositoryTask, _: &StepContext) -> HostFuture<'_, ()> {
        refuse()
    }

    fn clean_up(&self, _: &[VolumeId]) -> HostFuture<'_, ()> {
        Box::pin(ready(Ok(())))
    }
}
