//! Writes one backup.

use serde_json::Value;

use super::restic::{Restic, ResticCall};
use super::{OURS, list, maintain, short};
use crate::Doing;
use seedbed_host::backups::{BackupUpload, RepositoryTask, UploadSummary};
use seedbed_host::{HostError, StepContext};
use seedbed_model::{ReasonCode, decode};

/// Writes the directory with the trees mounted in it.
pub async fn upload(
    restic: &Restic<'_>,
    backup: &BackupUpload,
    context: &StepContext,
) -> Result<UploadSummary, HostError> {
    let attempt = format!("attempt={}", uuid::Uuid::new_v4().simple());
    let tags = [OURS].into_iter().chain(backup.tags.iter().map(String::as_str)).chain([attempt.as_str()]);
    let mut call = ResticCall::new("write a backup to", ["backup", "--json", "--host", &backup.member, "."]);
    call.args.extend(tags.map(|tag| format!("--tag={tag}")));
    call.args.push(backup.parent.as_ref().map_or_else(|| "--force".to_owned(), |id| format!("--parent={id}")));
    (call.directory, call.progress) = (backup.directory.clone(), "uploading the files");
    for (path, tree) in &backup.trees {
        let at = backup.directory.join(path);
        std::fs::create_dir_all(&at).doing("make directory", &at)?;
        call.mounts.push((tree.clone(), at));
    }
    match restic.run(&call, context).await {
        Ok(output) => summary(&output),
        Err(error) if error.reason == ReasonCode::BackupIncomplete => Err(match delete(restic, &attempt).await {
            Ok(()) => error,
            Err(_) => error.hinting(format!("if the repository has a backup with the tag {attempt}, delete it")),
        }),
        Err(error) => Err(error),
    }
}

/// restic may have saved an incomplete backup before it was stopped.
async fn delete(restic: &Restic<'_>, attempt: &str) -> Result<(), HostError> {
    for backup in list(restic, attempt).await? {
        maintain(restic, &RepositoryTask::Delete(vec![backup.id]), &StepContext::detached()).await?;
    }
    Ok(())
}

fn summary(output: &str) -> Result<UploadSummary, HostError> {
    let mut messages = output.lines().filter_map(|line| decode::text::<Value>(line).ok());
    let found = messages.find_map(|message| {
        let count = |field: &str| message[field].as_u64().unwrap_or_default();
        let id = short(message["snapshot_id"].as_str()?);
        Some(UploadSummary { id, bytes: count("total_bytes_processed"), added_bytes: count("data_added") })
    });
    found
        .ok_or_else(|| HostError::permanent("write a backup", ReasonCode::BackupFailed, "restic has named no snapshot"))
}
