//! Writes one backup.

use serde_json::Value;
use std::path::{Path, PathBuf};

use super::restic::{Restic, ResticCall};
use super::{OURS, list, short};
use crate::Doing;
use crate::background::in_background;
use crate::volumes::sparse::each_entry;
use seedbed_host::backups::{BackupUpload, UploadSummary};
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
    // restic matches absolute paths. The last two names anchor a pattern, whatever links and special characters are above them.
    let top = PathBuf::from_iter(backup.directory.iter().skip(backup.directory.iter().count().saturating_sub(2)));
    call.args.extend(backup.excluded.iter().map(|pattern| format!("--exclude={}/{pattern}", top.display())));
    let of_links = changed_link(restic, backup, context).await?;
    match restic.run(&call, context).await {
        Ok(output) => Ok(UploadSummary {
            warnings: of_links.into_iter().chain(output.warnings).collect(),
            ..summary(&output.text)?
        }),
        Err(error) if error.reason == ReasonCode::BackupIncomplete => Err(match delete(restic, &attempt).await {
            Ok(()) => error,
            Err(_) => error.hinting(format!("if the repository has a backup with the tag {attempt}, delete it")),
        }),
        Err(error) => Err(error),
    }
}

/// restic may have saved an incomplete backup before it was stopped.
async fn delete(restic: &Restic<'_>, attempt: &str) -> Result<(), HostError> {
    for backup in list(restic, attempt).await?.backups {
        super::delete(restic, &[backup.id], &StepContext::detached()).await?;
    }
    Ok(())
}

fn summary(output: &str) -> Result<UploadSummary, HostError> {
    let mut messages = output.lines().filter_map(|line| decode::text::<Value>(line).ok());
    let found = messages.find_map(|message| {
        let count = |field: &str| message[field].as_u64().unwrap_or_default();
        let id = short(message["snapshot_id"].as_str()?);
        Some(UploadSummary {
            id,
            bytes: count("total_bytes_processed"),
            added_bytes: count("data_added"),
            warnings: Vec::new(),
        })
    });
    found
        .ok_or_else(|| HostError::permanent("write a backup", ReasonCode::BackupFailed, "restic has named no snapshot"))
}

/// The warning for a link whose target is not UTF-8, if this restic would change that.
async fn changed_link(
    restic: &Restic<'_>,
    backup: &BackupUpload,
    context: &StepContext,
) -> Result<Option<String>, HostError> {
    if restic.version().await? >= (0, 17) {
        return Ok(None);
    }
    let trees = backup.trees.clone();
    let find = move |task: &_| {
        let mut found = None;
        for (name, tree) in &trees {
            let _restic_reports_what_cannot_be_read = each_entry(tree, task, &mut |path, kind| {
                if kind.is_symlink() && path.read_link().is_ok_and(|target| target.to_str().is_none()) {
                    found = path.strip_prefix(tree).ok().map(|inner| Path::new(name).join(inner));
                }
                Ok(())
            });
        }
        Ok(found)
    };
    let found = in_background(context, "checking the links", find).await?;
    Ok(found.map(|link| format!("the target of the link {link:?} is not UTF-8, and this restic changes such targets: install restic 0.17 or later")))
}
