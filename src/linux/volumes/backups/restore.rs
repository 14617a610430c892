//! Restores a volume from a backup. The files arrive in its staging slot, and take its place in one step.

use std::path::{Path, PathBuf};

use super::restic::{Restic, ResticCall};
use crate::Doing;
use crate::storage::mark::Mark;
use crate::volumes::make::must_be_free;
use crate::volumes::place::files;
use crate::volumes::{VolumeContext, overwrite, sparse};
use seedbed_host::backups::{BackupTree, RestoredVolume};
use seedbed_host::{HostError, StepContext};
use seedbed_model::{ReasonCode, Revision};

/// The directory of the staging slot that restic writes to.
const DOWNLOAD: &str = ".download";
/// A logical volume with less free space has run full.
const FULL_BELOW_BYTES: u64 = 1 << 20;
/// How many times its size a logical volume may have during a download.
const GROWTH_MAX: u64 = 16;

/// One volume of a restore, with its lock.
pub struct LockedPart<'a> {
    pub part: &'a RestoredVolume,
    pub site: VolumeContext<'a>,
    pub restic: Restic<'a>,
}

/// Creates the volumes, or replaces their files. Their snapshots stay.
pub async fn restore(parts: &[LockedPart<'_>], request: Revision, context: &StepContext) -> Result<(), HostError> {
    let restored = download_and_swap(parts, request, context).await;
    for LockedPart { site, .. } in parts {
        site.driver.discard(&site.place.staging(), &site.guard).await;
    }
    restored
}

async fn download_and_swap(
    parts: &[LockedPart<'_>],
    request: Revision,
    context: &StepContext,
) -> Result<(), HostError> {
    let doing = |site: &VolumeContext<'_>| format!("restore the volume `{}`", site.desired.id);
    let mut staged = Vec::new();
    for LockedPart { part, site, restic } in parts {
        let exists = must_be_free(site, &doing(site)).await?;
        if overwrite::has_fulfilled(site, request).await? {
            continue;
        }
        site.driver.must_limit(site.desired, &doing(site))?;
        let tree = download(site, restic, &part.from, false, context).await?;
        // It says which owners the files have.
        let mark = Mark::read(&tree).filter(|_| tree.join(files(site.desired.id.kind)).is_dir());
        let mark = mark.ok_or_else(|| not_in_backup(&part.from))?;
        move_up(&tree, &site.place.staging().path)?;
        site.finish_staging(Mark { fulfilled: request, ..mark }).await?;
        sparse::limit(site).await?;
        staged.push((part, site, exists));
    }
    for (_, site, exists) in &staged {
        if context.is_cancelled() {
            return Err(HostError::transient(doing(site), ReasonCode::Cancelled, "it was cancelled"));
        }
        exists.then(|| site.refuse_user(&site.desired.id, doing(site))).transpose()?;
    }
    for (part, site, exists) in staged {
        match exists {
            true => overwrite::swap(site, part.keep_as.as_ref()).await?,
            false => site.driver.rename(&site.place.staging(), &site.place.main()).await?,
        }
    }
    Ok(())
}

/// Restores into the staging slot, lets restic compare every file with the backup, and empties the slot.
pub async fn verify(site: &VolumeContext<'_>, restic: &Restic<'_>, from: &BackupTree) -> Result<(), HostError> {
    let verified = download(site, restic, from, true, site.guard.context).await;
    site.driver.discard(&site.place.staging(), &site.guard).await;
    verified.map(drop)
}

/// Returns the directory with the files.
async fn download(
    site: &VolumeContext<'_>,
    restic: &Restic<'_>,
    from: &BackupTree,
    compares: bool,
    context: &StepContext,
) -> Result<PathBuf, HostError> {
    let staging = site.place.staging();
    let has_holes = restic.version().await? >= (0, 15);
    let needs_size = site.driver.abilities().has_quotas && !sparse::is_limited_later(site);
    site.driver.remove(&staging, &site.guard).await?;
    site.driver.create(&staging, site.desired.size.filter(|_| needs_size)).await?;
    let include = format!("--include=/{}", from.path);
    let args = ["restore", "--json", "--no-lock", &include, "--target", DOWNLOAD, &from.backup];
    let mut call = ResticCall::new("restore a backup of", args);
    call.args
        .extend(has_holes.then(|| "--sparse".to_owned()).into_iter().chain(compares.then(|| "--verify".to_owned())));
    (call.directory, call.progress) = (staging.path.clone(), "downloading the files");
    context.report(call.progress, 0, None);
    let own_size = run_with_room(site, restic, &call, context).await?;
    let tree = staging.path.join(DOWNLOAD).join(&from.path);
    if !tree.is_dir() {
        return Err(not_in_backup(from));
    }
    match site.driver.lvm().zip(own_size) {
        _ if compares => {}
        Some((pool, size)) => {
            sparse::punch_pages(site, context).await?;
            pool.shrink_staging(&staging, size).await?;
        }
        None => sparse::restore_holes(site, has_holes, context).await?,
    }
    Ok(tree)
}

/// Runs the download. restic writes zeros where holes were, so a logical volume that runs full is doubled for another attempt.
/// Returns the size that it had before.
async fn run_with_room(
    site: &VolumeContext<'_>,
    restic: &Restic<'_>,
    call: &ResticCall,
    context: &StepContext,
) -> Result<Option<u64>, HostError> {
    let (staging, mut own_size) = (site.place.staging(), None);
    let is_full = || rustix::fs::statvfs(&staging.path).is_ok_and(|it| it.f_bavail * it.f_frsize < FULL_BELOW_BYTES);
    while let Err(error) = restic.run(call, context).await {
        let Some(pool) = site.driver.lvm().filter(|_| is_full() && !context.is_cancelled()) else { return Err(error) };
        let size = pool.size(&staging).await?;
        let own = *own_size.get_or_insert(size);
        if size >= own * GROWTH_MAX {
            return Err(error.hinting(format!(
                "with their holes filled, the files exceed {GROWTH_MAX} times the volume's size: raise `size`"
            )));
        }
        // A file system that has grown from its own size shrinks back to it best.
        site.driver.remove(&staging, &site.guard).await?;
        site.driver.create(&staging, Some(own)).await?;
        pool.resize(&staging, Some(2 * size)).await?;
    }
    Ok(own_size)
}

fn not_in_backup(from: &BackupTree) -> HostError {
    let cause = format!("it has no volume of this kind at `{}`", from.path);
    HostError::permanent(format!("restore the backup {}", from.backup), ReasonCode::BadArchive, cause)
}

/// Moves the entries of the downloaded tree to the top of the slot.
fn move_up(tree: &Path, top: &Path) -> Result<(), HostError> {
    for entry in std::fs::read_dir(tree).doing("list", tree)? {
        let name = entry.doing("list", tree)?.file_name();
        // The file system of a logical volume has its own.
        if name != "lost+found" {
            std::fs::rename(tree.join(&name), top.join(&name)).doing("move", &tree.join(&name))?;
        }
    }
    std::fs::remove_dir_all(top.join(DOWNLOAD)).doing("remove", &top.join(DOWNLOAD))
}
