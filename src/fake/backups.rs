//! Backups of fake volumes, in a repository in memory that several machines share. It has no single files and no retention.

use std::collections::BTreeMap;
use std::future::{pending, ready};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use seedbed_host::backups::{
    BackupRepository, BackupTree, BackupUpload, Backups, CapturedVolumes, NoBackups, RepositoryListing, RepositoryTask,
    RestoredVolume, StoredBackup, UploadSummary,
};

use super::volumes::{FakeContent, FakeVolumes};
use seedbed_host::{
    ByteStream, DesiredVolume, Disturbance, HostError, HostFuture, Overwrite, StepContext, VolumeId, VolumeSource,
    Volumes,
};
use seedbed_model::{ReasonCode, Revision, Timestamp};

/// The backups with their trees, the oldest first. Clones are the same repository.
#[derive(Clone, Default)]
pub struct FakeRepository(Arc<Mutex<Vec<(StoredBackup, FakeTrees)>>>);

type FakeTrees = BTreeMap<PathBuf, FakeContent>;

/// The backups of a fake machine.
pub struct FakeBackups {
    volumes: Arc<FakeVolumes>,
    repository: FakeRepository,
    captured: Mutex<FakeTrees>,
}

struct FakeCapture(Vec<PathBuf>);

impl FakeBackups {
    /// A machine that uses this repository for every target.
    pub fn new(volumes: Arc<FakeVolumes>, repository: FakeRepository) -> Self {
        Self { volumes, repository, captured: Mutex::default() }
    }

    fn content(&self, tree: &BackupTree) -> Result<FakeContent, HostError> {
        let all = self.repository.0.lock();
        let found =
            all.iter().find(|(it, _)| it.id == tree.backup).and_then(|(_, it)| it.get(&PathBuf::from(&tree.path)));
        found.cloned().ok_or_else(|| missing(&tree.path))
    }
}

fn missing(tree: &str) -> HostError {
    HostError::permanent("use a backup", ReasonCode::SourceGone, format!("there is no `{tree}`"))
}

impl Backups for FakeBackups {
    fn initialize<'a>(&'a self, _: &'a BackupRepository) -> HostFuture<'a, ()> {
        Box::pin(ready(Ok(())))
    }

    fn list<'a>(&'a self, _: &'a BackupRepository) -> HostFuture<'a, RepositoryListing> {
        let backups = self.repository.0.lock().iter().map(|(it, _)| it.clone()).collect();
        Box::pin(ready(Ok(RepositoryListing { backups, unreadable: Vec::new() })))
    }

    fn capture(&self, volumes: &[DesiredVolume], _: &StepContext) -> HostFuture<'_, Box<dyn CapturedVolumes>> {
        let capture = |volume: &DesiredVolume| {
            let directory = PathBuf::from(volume.id.to_string());
            self.captured.lock().insert(directory.clone(), self.volumes.capture(volume)?);
            Ok(directory)
        };
        let directories: Result<_, HostError> = volumes.iter().map(capture).collect();
        Box::pin(ready(directories.map(|all| Box::new(FakeCapture(all)) as _)))
    }

    fn upload<'a>(
        &'a self,
        _: &'a BackupRepository,
        backup: &'a BackupUpload,
        _: &'a StepContext,
    ) -> HostFuture<'a, UploadSummary> {
        Box::pin(async move {
            let (mut trees, mut all) = (FakeTrees::new(), self.repository.0.lock());
            for (path, directory) in &backup.trees {
                trees.insert(path.into(), self.captured.lock().remove(directory).ok_or_else(|| missing(path))?);
            }
            let (id, BackupUpload { member, tags, .. }) = (format!("{:08x}", all.len()), backup.clone());
            all.push((StoredBackup { id: id.clone(), taken_at: Timestamp::default(), member, tags }, trees));
            Ok(UploadSummary { id, ..UploadSummary::default() })
        })
    }

    fn restore<'a>(
        &'a self,
        parts: &'a [RestoredVolume],
        request: Revision,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        Box::pin(async move {
            let contents = parts.iter().map(|part| self.content(&part.from)).collect::<Result<Vec<_>, _>>()?;
            for (RestoredVolume { volume, keep_as, .. }, FakeContent { files, .. }) in parts.iter().zip(contents) {
                if !self.volumes.has(volume) {
                    self.volumes.create(volume, FakeContent { snapshots: [].into(), fulfilled: request, files })?;
                } else if self.volumes.capture(volume)?.fulfilled < request {
                    let overwrite = Overwrite { source: Some(VolumeSource::Empty), request, keep_as: keep_as.clone() };
                    self.volumes.overwrite(volume, &overwrite, context).await?;
                    self.volumes.metadata.replace(&volume.id, files)?;
                }
            }
            Ok(())
        })
    }

    fn verify(&self, from: &BackupTree, _: &DesiredVolume, _: &StepContext) -> HostFuture<'_, ()> {
        Box::pin(ready(self.content(from).map(drop)))
    }

    fn read<'a>(&'a self, from: &'a BackupTree) -> HostFuture<'a, ByteStream> {
        NoBackups.read(from)
    }

    fn maintain<'a>(
        &'a self,
        repository: &'a BackupRepository,
        task: &'a RepositoryTask,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        NoBackups.maintain(repository, task, context)
    }

    fn clean_up(&self, _: &[VolumeId]) -> HostFuture<'_, ()> {
        self.captured.lock().clear();
        Box::pin(ready(Ok(())))
    }
}

impl CapturedVolumes for FakeCapture {
    fn directories(&self) -> Vec<PathBuf> {
        self.0.clone()
    }

    fn frozen_for(&self) -> Duration {
        Duration::ZERO
    }

    fn interrupted(&self) -> Disturbance<'_> {
        Box::pin(pending())
    }

    fn release(self: Box<Self>) -> Disturbance<'static> {
        Box::pin(ready(()))
    }
}
