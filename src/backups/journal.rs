//! What a job may leave behind. It is written down first, so that the next daemon can clean up after a crash.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::state::BackupService;
use seedbed_api::ApiError;
use seedbed_host::backups::RepositoryTask;
use seedbed_host::health::run_command;
use seedbed_host::{Held, Host, Power, StepContext, VolumeId};
use seedbed_kinds::Resource as _;
use seedbed_kinds::backups::AFTER;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_service::blocking::block_in_place;
use seedbed_service::machine::failed;

/// The folder of the state directory with a directory for each job.
const JOBS: &str = "backup-jobs";
const FILE: &str = "journal.json";
/// The time limit of `backups.before` and `backups.after`.
const COMMAND_MAX: Duration = Duration::from_secs(3600);
const CLEAN_UP_PAUSE: Duration = Duration::from_secs(2);

/// What a job may leave behind.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Leftovers {
    /// The target in which it may have a lock.
    pub target: String,
    /// The volumes of which it may have copies.
    pub volumes: Vec<VolumeId>,
    /// The container and its command `backups.after`, until that has run.
    pub after: Option<(String, String)>,
}

/// The directory of a running job.
pub struct JobJournal {
    directory: PathBuf,
    _is_running: Held,
}

impl JobJournal {
    /// Creates the directory.
    pub async fn begin(service: &BackupService, leftovers: &Leftovers) -> Result<Self, ApiError> {
        let name = uuid::Uuid::new_v4().to_string();
        let directory = service.server.host.dirs.state.join(JOBS).join(&name);
        let journal = Self { directory, _is_running: service.locks.hold(&name).await };
        DirBuilder::new().recursive(true).mode(0o700).create(journal.tree()).map_err(unwritten(&journal.directory))?;
        journal.write(leftovers).map(|()| journal)
    }

    /// Replaces the leftovers.
    pub fn write(&self, leftovers: &Leftovers) -> Result<(), ApiError> {
        let next = self.directory.join("journal.new");
        let write = || {
            let mut file = File::create(&next)?;
            file.write_all(&serde_json::to_vec(leftovers)?).and_then(|()| file.sync_all())?;
            fs::rename(&next, self.directory.join(FILE))
        };
        block_in_place(write).map_err(unwritten(&next))
    }

    /// The directory that becomes the top of the backup.
    pub fn tree(&self) -> PathBuf {
        self.directory.join("backup")
    }

    /// Removes the directory of a job that has cleaned up.
    pub fn end(self) {
        if let Err(error) = fs::remove_dir_all(&self.directory) {
            tracing::warn!(%error, path = %self.directory.display(), "the journal of a backup is removed later");
        }
    }
}

/// The error for a file of a job.
pub fn unwritten(path: &Path) -> impl Fn(io::Error) -> ApiError {
    move |cause| ApiError::failed(format!("cannot write `{}`: {cause}", path.display()))
}

/// Runs the command of a key in a container, if that runs. Its output may contain secrets, and is dropped.
pub async fn run_hook(host: &Host, key: &str, (container, command): &(String, String)) -> Result<(), ApiError> {
    if host.containers.power_of(container).await.map_err(failed)? != Power::Running {
        return Ok(());
    }
    let command = ["sh", "-c", command].map(str::to_owned);
    run_command(host.containers.as_ref(), container, &command, COMMAND_MAX).await.map_err(|failure| {
        ApiError::failed(format!("`{key}` has failed: {}; to see its output, run it with seedbed exec", failure.cause))
    })
}

/// The journals of the jobs that have not ended by themselves.
pub fn abandoned(service: &BackupService) -> Vec<JobJournal> {
    let entries = fs::read_dir(service.server.host.dirs.state.join(JOBS)).into_iter().flatten().flatten();
    let journal = |entry: fs::DirEntry| {
        let held = service.locks.try_hold(entry.file_name().to_str()?)?;
        Some(JobJournal { directory: entry.path(), _is_running: held })
    };
    entries.filter_map(journal).collect()
}

/// Cleans up after such a job. It waits for pools that the member has yet to mount.
pub async fn clean_up(service: &BackupService, journal: JobJournal) {
    let (server, text) = (&service.server, fs::read(journal.directory.join(FILE)).unwrap_or_default());
    let mut leftovers: Leftovers = serde_json::from_slice(&text).unwrap_or_default();
    while let Err(error) = clean_up_host(service, &journal, &mut leftovers).await {
        tracing::info!(error = error.message, "the clean-up after an interrupted backup is tried again");
        tokio::time::sleep(CLEAN_UP_PAUSE).await;
    }
    journal.end();
    let (backups, context) = (&server.host.backups, StepContext::detached());
    if let Ok(repository) = server.cluster.backup_catalog.repository(&leftovers.target)
        && let Err(error) = backups.maintain(&repository, &RepositoryTask::Unlock, &context).await
    {
        tracing::warn!(%error, "the lock of an interrupted backup is left to expire");
    }
}

async fn clean_up_host(
    service: &BackupService,
    journal: &JobJournal,
    leftovers: &mut Leftovers,
) -> Result<(), ApiError> {
    let (host, store) = (&service.server.host, service.server.replica.store());
    if let Some(after) = leftovers.after.take() {
        let _no_later_backup_runs = service.lock_files([after.0.clone()]).await;
        if let Err(error) = run_hook(host, AFTER, &after).await {
            tracing::warn!(
                container = after.0,
                error = error.message,
                "the command after an interrupted backup has failed"
            );
        }
        journal.write(leftovers)?;
    }
    leftovers.volumes.retain(|volume| !matches!(store.get(&StoragePool::key(&volume.pool)), Ok(None)));
    host.backups.clean_up(&leftovers.volumes).await.map_err(failed)
}
