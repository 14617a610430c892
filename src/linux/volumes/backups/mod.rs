//! Backups of volumes with the program `restic`.

mod capture;
mod environment;
mod locks;
mod output;
mod readers;
mod restic;
mod restore;
mod upload;

use std::sync::Arc;

use seedbed_host::backups::{
    BackupRepository, BackupTree, BackupUpload, Backups, CapturedVolumes, RepositoryListing, RepositoryTask,
    RestoredVolume, StoredBackup, UploadSummary,
};
use seedbed_model::{OrderBy as _, ReasonCode, Revision, Timestamp, decode};
use serde::Deserialize;

use super::LinuxVolumes;
use restic::{Restic, ResticCall};
use seedbed_host::{ByteStream, DesiredVolume, HostError, HostFuture, StepContext, VolumeId};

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

/// The backups with a tag. restic leaves out one that it cannot read, with a warning and exit code 0.
async fn list(restic: &Restic<'_>, tag: &str) -> Result<RepositoryListing, HostError> {
    let query = || restic.query("list the backups of", &["snapshots", "--json"]);
    let (mut output, mut unread) = (query().await?, Vec::new());
    if !output.warnings.is_empty() {
        restic.drop_cached_snapshots();
        // Backups come and go meanwhile, so only an id from both before and after the query counts.
        unread = stored_ids(restic).await?;
        output = query().await?;
        let later = stored_ids(restic).await?;
        unread.retain(|id| later.contains(id));
    }
    let unreadable = |cause: String| HostError::permanent("read the list of restic", ReasonCode::BackupFailed, cause);
    let all: Option<Vec<ResticSnapshot>> = decode::text(&output.text).map_err(|it| unreadable(it.to_string()))?;
    let mut backups = Vec::new();
    for ResticSnapshot { id, time, hostname, tags } in all.unwrap_or_default() {
        unread.retain(|it| !id.starts_with(it));
        if !tags.iter().any(|it| it == tag) {
            continue;
        }
        let time = time.parse::<jiff::Timestamp>().map_err(|cause| unreadable(cause.to_string()))?;
        backups.push(StoredBackup {
            id: short(&id),
            taken_at: Timestamp(time.as_millisecond()),
            member: hostname,
            tags,
        });
    }
    backups.order_by(|backup| backup.taken_at);
    Ok(RepositoryListing { backups, unreadable: unread })
}

/// The ids of all backups, from the names of their files.
async fn stored_ids(restic: &Restic<'_>) -> Result<Vec<String>, HostError> {
    Ok(restic.query("list the backups of", &["list", "snapshots"]).await?.text.lines().map(short).collect())
}

fn short(id: &str) -> String {
    id.chars().take(ID_LENGTH).collect()
}

/// Some versions of restic exit with 0 although the store has refused the deletion.
async fn delete(restic: &Restic<'_>, ids: &[String], context: &StepContext) -> Result<(), HostError> {
    let call = ResticCall::new("delete a backup of", ["forget"].into_iter().chain(ids.iter().map(String::as_str)));
    let warnings = restic.run(&call, context).await?.warnings;
    let Some(left) = stored_ids(restic).await?.into_iter().find(|id| ids.contains(id)) else { return Ok(()) };
    let cause = [vec!["it is still in the repository".to_owned()], warnings].concat().join("; ");
    Err(HostError::permanent(format!("delete the backup {left}"), ReasonCode::BackupFailed, cause)
        .hinting("an append-only store deletes nothing"))
}

impl Backups for LinuxBackups {
    fn initialize<'a>(&'a self, repository: &'a BackupRepository) -> HostFuture<'a, ()> {
        Box::pin(async move { initialize(&self.restic(repository)?).await })
    }

    fn list<'a>(&'a self, repository: &'a BackupRepository) -> HostFuture<'a, RepositoryListing> {
        Box::pin(async move { list(&self.restic(repository)?, OURS).await })
    }

    fn capture<'a>(
        &'a self,
        volumes: &'a [DesiredVolume],
        context: &'a StepContext,
    ) -> HostFuture<'a, Box<dyn CapturedVolumes>> {
        Box::pin(async move { Ok(Box::new(capture::capture(&self.0, volumes, context).await?) as _) })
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
            parts.order_by(|part| &part.volume.id);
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
        Box::pin(async move {
            let restic = self.restic(repository)?;
            let call = match task {
                RepositoryTask::Delete(ids) => return delete(&restic, ids, context).await,
                RepositoryTask::Unlock => return restic.unlock().await,
                RepositoryTask::Prune => ResticCall::new("prune", ["prune"]),
                RepositoryTask::Check if repository.is_read_only => ResticCall::new("check", ["check", "--no-lock"]),
                RepositoryTask::Check => ResticCall::new("check", ["check"]),
            };
            restic.run(&call, context).await.map(drop)
        })
    }

    fn clean_up<'a>(&'a self, volumes: &'a [VolumeId]) -> HostFuture<'a, ()> {
        Box::pin(capture::clean_up(&self.0, volumes))
    }
}
