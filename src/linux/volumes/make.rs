//! New volumes: empty, from an image that is unpacked once for each pool, or from other volumes.

use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::Path;

use super::VolumeContext;
use super::drivers::sync_parent;
use super::place::{VolumePaths, VolumeSlot, files};
use super::step::StepGuard;
use super::still::Still;
use crate::Doing;
use crate::images::{Unpack, unpack};
use crate::storage::make_directory;
use crate::storage::mark::Mark;
use seedbed_host::{Fingerprint, HostError, VolumeId, VolumeKind, VolumeSource, VolumeStep};

/// Makes a volume. Its files are on the disk before its name is, because a move deletes what they were copied from.
pub async fn make(site: &VolumeContext<'_>, source: &VolumeSource) -> Result<(), HostError> {
    let doing = site.doing(&VolumeStep::Make(source.clone()));
    if must_be_free(site, &doing).await? {
        return Ok(());
    }
    site.driver.must_limit(site.desired, &doing)?;
    site.finish_staging(stage(site, source).await?).await?;
    site.driver.rename(&site.place.staging(), &site.place.main()).await
}

/// Fills the staging slot, and returns the mark of the source.
pub async fn stage(site: &VolumeContext<'_>, source: &VolumeSource) -> Result<Mark, HostError> {
    match source {
        VolumeSource::Empty => stage_image(site, None).await.map(|()| Mark::default()),
        VolumeSource::Image(image) => stage_image(site, Some(image)).await.map(|()| Mark::default()),
        VolumeSource::Volume { of, snapshots } => stage_copy(site, of, None, *snapshots).await,
        VolumeSource::Snapshot { of, snapshot } => stage_copy(site, of, Some(snapshot), false).await,
    }
}

/// Fills the staging slot with an image, or with an empty directory.
async fn stage_image(site: &VolumeContext<'_>, image: Option<&Fingerprint>) -> Result<(), HostError> {
    let (staging, size) = (site.place.staging(), site.desired.size);
    match image {
        Some(image) if site.driver.keeps_images() => {
            site.driver.copy(&unpacked(site, image).await?, &staging, size, site.guard.context).await
        }
        Some(image) => unpack_into(site, image, &staging, &site.guard).await,
        None => {
            site.driver.create(&staging, size).await?;
            let files = staging.path.join(files(site.desired.id.kind));
            std::fs::DirBuilder::new().mode(0o711).create(&files).doing("make directory", &files)
        }
    }
}

/// Lets only root pass a volume: see [`place`](super::place).
pub fn close(volume: &Path) -> Result<(), HostError> {
    std::fs::set_permissions(volume, PermissionsExt::from_mode(0o100)).doing("close", volume)
}

/// Refuses a place where a volume of somebody else stands, or its snapshots alone. Returns whether the volume is there.
pub async fn must_be_free(site: &VolumeContext<'_>, doing: &str) -> Result<bool, HostError> {
    let (volume, exists) = (site.place.volume(), site.driver.open(&site.place.main()).await?);
    for at in exists.then(|| volume.clone()).into_iter().chain(site.place.snapshots().filter(|at| at.exists())) {
        let mark = Mark::read(&at);
        // A crash has come between making the directory of the snapshots and marking it.
        let is_begun = at != volume && std::fs::read_dir(&at).is_ok_and(|mut names| names.next().is_none());
        if mark.as_ref().map_or(!is_begun, |mark| mark.uid != site.desired.uid) {
            super::foreign(&site.desired.id, &at, mark.is_some()).refuse(doing)?;
        }
    }
    Ok(exists)
}

/// Makes the directory of a volume's snapshots, marked as the volume is. It is there as long as any of them is.
pub async fn make_snapshots(site: &VolumeContext<'_>) -> Result<(), HostError> {
    let mark = Mark { uid: site.desired.uid, ..Mark::default() };
    let Some(at) = site.place.snapshots().filter(|at| Mark::read(at).as_ref() != Some(&mark)) else { return Ok(()) };
    make_directory(&at)?;
    mark.save(&at).await?;
    sync_parent(&at).await
}

/// Fills the staging slot with another volume or its snapshot. Returns the mark of that.
async fn stage_copy(
    site: &VolumeContext<'_>,
    of: &VolumeId,
    snapshot: Option<&str>,
    with_snapshots: bool,
) -> Result<Mark, HostError> {
    let (other, driver) = (VolumePaths::of(site.state, of)?, site.drivers.of(&of.pool)?);
    let from = snapshot.map_or_else(|| Ok(other.main()), |name| other.snapshot(name))?;
    let guard = site.lock_other(&from).await?;
    let names = if with_snapshots { driver.snapshot_names(&other).await? } else { Vec::new() };
    for name in names {
        let (from, to) = (other.snapshot(&name)?, site.place.snapshot(&name)?);
        if !site.driver.exists(&to).await? {
            let size = driver.read_mark(&from).await?.size;
            make_snapshots(site).await?;
            site.driver.remove(&to.staging(), &site.guard).await?;
            site.driver.copy(&from, &to.staging(), size, guard.context).await?;
            site.driver.sync(&to.staging(), guard.context).await?;
            site.driver.rename(&to.staging(), &to).await?;
            driver.close_snapshots(&other).await?;
        }
    }
    let mark = driver.read_mark(&from).await?;
    let is_atomic = of.pool == site.desired.id.pool && driver.abilities().is_copy_on_write;
    let still = if is_atomic { Still::of(from) } else { Still::begin(site.users, &driver, from, &guard).await? };
    let copied = site.driver.copy(still.slot(), &site.place.staging(), site.desired.size, guard.context).await;
    let ended = still.end(&driver, &guard).await;
    driver.close_snapshots(&other).await?;
    copied.and(ended).map(|()| mark)
}

/// The volume of an unpacked image. It is made for the first that asks; all others copy it.
async fn unpacked(site: &VolumeContext<'_>, image: &Fingerprint) -> Result<VolumeSlot, HostError> {
    let id = VolumeId { kind: VolumeKind::Image, name: image.to_string(), ..site.desired.id.clone() };
    let (place, driver) = (VolumePaths::of(site.state, &id)?, &site.driver);
    let (volume, staging) = (place.main(), place.staging());
    let guard = site.lock_other(&volume).await?;
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    match driver.open(&volume).await?.then(|| Mark::read(&volume.path)).flatten() {
        // The machine has lost its power before all of it was on disk: what every container begins with must be whole.
        Some(mark) if mark.unsaved.as_ref().is_some_and(|then| *then != boot) => {
            driver.remove(&staging, &guard).await?;
            driver.remove(&volume, &guard).await?;
        }
        Some(_) => return Ok(volume),
        None => driver.remove(&staging, &guard).await?,
    }
    if let Err(error) = unpack_into(site, image, &staging, &guard).await {
        // An image that is refused is not tried again soon, and must not fill the pool meanwhile.
        driver.discard(&staging, &guard).await;
        return Err(error);
    }
    Mark::default().write(&staging.path)?;
    close(&staging.path)?;
    driver.sync(&staging, guard.context).await?;
    driver.rename(&staging, &volume).await.map(|()| volume)
}

async fn unpack_into(
    site: &VolumeContext<'_>,
    image: &Fingerprint,
    staging: &VolumeSlot,
    guard: &StepGuard<'_>,
) -> Result<(), HostError> {
    site.driver.create(staging, site.desired.size).await?;
    let files = Unpack::of(site.state, image, staging.path.clone(), guard.held.clone());
    unpack(site.driver.runner().as_ref(), files, guard.context).await
}
