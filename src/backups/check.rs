//! Compares the statuses with what a new machine would find in the repositories.

use seedbed_api::ApiError;
use seedbed_host::backups::{BackupRepository, RepositoryTask};
use seedbed_kinds::Resource as _;
use seedbed_kinds::backup_target::BackupTarget;
use seedbed_kinds::backups::{BackupActivity, BackupStatus};
use seedbed_model::{ClusterState, Object};
use seedbed_service::machine::failed;
use seedbed_service::operations::handle::Outcome;
use seedbed_service::{ServerCore, commit_once};
use serde_json::Map;
use std::time::Duration;
use tokio::time::timeout;

use crate::records::{AUTHOR, CHANGES_MAX};
use crate::search::{self, TargetContents};
use crate::state::JobContext;
use crate::{coverage, records};

/// A listing must not wait long for a cluster that takes no writes.
const RECORDING_MAX: Duration = Duration::from_secs(3);

/// Records which last backups the targets lack. `state` is from before they were listed. Only an uncached listing can show that
/// a backup is there again.
pub async fn note_missing(server: &ServerCore, state: &ClusterState, contents: &TargetContents, is_uncached: bool) {
    let change = |record: &Object| {
        let mut status = BackupStatus::of(record)?;
        let is_missing = contents.lacks(&status).filter(|lacks| *lacks || is_uncached)?;
        status.last.as_mut().filter(|last| last.is_missing != is_missing)?.is_missing = is_missing;
        status.due = None;
        records::change(Some(record), &status)
    };
    let changes: Vec<_> = state.of_kind(BackupStatus::KIND).filter_map(change).collect();
    for chunk in changes.chunks(CHANGES_MAX) {
        let recorded = timeout(RECORDING_MAX, commit_once(server, AUTHOR, chunk.iter().cloned().unzip())).await;
        if !recorded.is_ok_and(|it| it.is_ok()) {
            tracing::warn!("missing backups are not recorded; the next listing tries again");
        }
    }
}

/// Lists a target without the cache, and records what is missing or cannot be read.
pub async fn compare(server: &ServerCore, name: &str) -> Result<(), ApiError> {
    let state = coverage::read(&server.replica)?;
    let repository = BackupRepository { is_uncached: true, ..coverage::repository(&state, name)? };
    let error = match search::list(&server.host, std::slice::from_ref(&repository)).await {
        Ok(contents) => {
            note_missing(server, &state, &contents, true).await;
            contents.damage()
        }
        Err(error) => Some(error.message),
    };
    let target = Vec::from_iter(state.get(&BackupTarget::key(name)));
    records::update(server, &target, &repository, |status| status.listing_error.clone_from(&error)).await?;
    error.map_or(Ok(()), |error| Err(ApiError::failed(error)))
}

/// The same, followed by `restic check`.
pub async fn check(job: JobContext, target: Object) -> Outcome {
    let (server, name) = (&job.service.server, &target.key.name);
    let repository = coverage::repository_of(Some(&target), name)?;
    let checked = async {
        compare(server, name).await?;
        server.host.backups.maintain(&repository, &RepositoryTask::Check, &job.step).await.map_err(failed)
    };
    if let Err(error) = checked.await {
        return Err(records::failed(&job, (&target, &repository), BackupActivity::Verification, error).await);
    }
    let now = server.replica.now();
    let edit = |status: &mut BackupStatus| {
        status.record(BackupActivity::Verification, None, now);
        status.verified_at = Some(now);
    };
    records::update(server, &[&target], &repository, edit).await.map(|()| Map::new())
}
