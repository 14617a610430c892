//! Backups of volumes with the program `restic`.

mod capture;
mod holes;
mod readers;
mod restic;
mod restore;
mod upload;

use std::sync::Arc;

use serde::Deserialize;

use super::LinuxVolumes;
use restic::{Restic, ResticCall};
use seedbed_host::backups::{
    BackupRepository, BackupTree, BackupUpload, Backups, CapturedVolumes, RepositoryTask, RestoredVolume, StoredBackup,
    UploadSummary,
};
use seedbed_host::{ByteStream, DesiredVolume, HostError, HostFuture, StepContext, VolumeId};
use seedbed_model::{ReasonCode, Revision, Timestamp, decode};

pub use readers::BackupReaders;

/// The tag of all backups of Seedbed. A repository may hold others, too.
const OURS: &str = "seedbed";
/// The length of the ids that restic shows.
const ID_LENGTH: usize = 8;

/// The backups of this machine.
pub struct LinuxBackups(pub Arc<LinuxVolumes>);

/// An entry of `restic snapshots --json`.
#[derive(Deserialize)]
struct ResticSnapshot {
    id: String,
    time: String,
    #[serde(default)]
    hostname: String,
    #[serde(default)]
    tags: Vec<String>,
}

impl LinuxBackups {
    fn restic<'a>(&self, repository: &'a BackupRepository) -> Result<Restic<'a>, HostError> {
        Restic::new(repository, self.0.state.join("backup-cache"))
    }
}

async fn initialize(restic: &Restic<'_>) -> Result<(), HostError> {
    match restic.query("open", &["cat", "config"]).await {
        Err(error) if error.reason == ReasonCode::NoRepository => restic.create().await,
        opened => opened.map(drop),
    }
}

/// The backups with a tag, the oldest first.
async fn list(restic: &Restic<'_>, tag: &str) -> Result<Vec<StoredBackup>, HostError> {
    let text = restic.query("list the backups of", &["snapshots", "--json", "--tag", tag]).await?;
    let unreadable = |cause: String| HostError::permanent("read the list of restic", ReasonCode::BackupFailed, cause);
    let all: Option<Vec<ResticSnapshot>> = decode::text(&text).map_err(|it| unreadable(it.to_string()))?;
    let mut backups = Vec::new();
    for ResticSnapshot { id, time, hostname, tags } in all.unwrap_or_default() {
        let time = time.parse::<jiff::Timestamp>().map_err(|cause| unreadable(cause.to_string()))?;
        backups.push(StoredBackup {
            id: short(&id),
            taken_at: Timestamp(time.as_millisecond()),
            member: hostname,
            tags,
        });
    }
    backups.sort_by_key(|backup| backup.taken_at);
    Ok(backups)
}

fn short(id: &str) -> String {
    id.chars().take(ID_LENGTH).collect()
}

async fn maintain(restic: &Restic<'_>, task: &RepositoryTask, context: &StepContext) -> Result<(), HostError> {
    let call = match task {
        RepositoryTask::Delete(ids) => {
            let mut call = ResticCall::new("delete a backup of", ["forget"]);
            call.args.extend(ids.iter().cloned());
            call
        }
        RepositoryTask::Prune => ResticCall::new("prune", ["prune"]),
        RepositoryTask::Unlock => return restic.unlock().await,
    };
    restic.run(&call, context).await.map(drop)
}

impl Backups for LinuxBackups {
    fn initialize<'a>(&'a self, repository: &'a BackupRepository) -> HostFuture<'a, ()> {
        Box::pin(async move { initialize(&self.restic(repository)?).await })
    }

    fn list<'a>(&'a self, repository: &'a BackupRepository) -> HostFuture<'a, Vec<StoredBackup>> {
        Box::pin(async move { list(&self.restic(repository)?, OURS).await })
    }

    fn capture<'a>(
        &'a self,
        volumes: &'a [DesiredVolume],
        containers: &'a [String],
        context: &'a StepContext,
    ) -> HostFuture<'a, Box<dyn CapturedVolumes>> {
        Box::pin(async move { Ok(Box::new(capture::capture(&self.0, volumes, containers, context).await?) as _) })
    }

    fn upload<'a>(
        &'a self,
        repository: &'a BackupRepository,
        backup: &'a BackupUpload,
        context: &'a StepContext,
    ) -> HostFuture<'a, UploadSummary> {
        Box::pin(async move { upload::upload(&self.restic(repository)?, backup, context).await })
    }

    fn restore<'a>(
        &'a self,
        parts: &'a [RestoredVolume],
        request: Revision,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        Box::pin(async move {
            // Only the download can be cancelled: the swap and the removal of its files run to their end.
            let detached = StepContext::detached();
            let (mut parts, mut sites) = (Vec::from_iter(parts), Vec::new());
            // The actuator of each part makes this call, so all take the locks in one order.
            parts.sort_by_key(|part| &part.volume.id);
            for part in parts {
                let (restic, site) = (self.restic(&part.from.repository)?, self.0.site(&part.volume, &detached).await?);
                sites.push(restore::LockedPart { part, site, restic });
            }
            restore::restore(&sites, request, context).await
        })
    }

    fn verify<'a>(
        &'a self,
        from: &'a BackupTree,
        scratch: &'a DesiredVolume,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        Box::pin(async move {
            let restic = self.restic(&from.repository)?;
            restore::verify(&self.0.site(scratch, context).await?, &restic, from).await
        })
    }

    fn read<'a>(&'a self, from: &'a BackupTree) -> HostFuture<'a, ByteStream> {
        Box::pin(async move { self.restic(&from.repository)?.dump(&from.backup, &from.path).await })
    }

    fn maintain<'a>(
        &'a self,
        repository: &'a BackupRepository,
        task: &'a RepositoryTask,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        Box::pin(async move { maintain(&self.restic(repository)?, task, context).await })
    }

    fn clean_up<'a>(&'a self, volumes: &'a [VolumeId], containers: &'a [String]) -> HostFuture<'a, ()> {
        Box::pin(capture::clean_up(&self.0, volumes, containers))
    }
}
