//! New volumes: empty, from an image that is unpacked once for each pool, or from other volumes.

use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};

use super::VolumeContext;
use super::driver::Driver;
use super::mark::Mark;
use super::place::{VolumePaths, files};
use crate::host::linux::Doing;
use crate::host::linux::images::{Unpack, unpack};
use crate::host::linux::locks::Held;
use crate::host::{Fingerprint, HostError, StepContext, VolumeId, VolumeKind, VolumeSource, VolumeStep};

/// Makes a volume.
pub async fn make(
    site: VolumeContext<'_>,
    driver: &Driver<'_>,
    place: &VolumePaths,
    source: &VolumeSource,
    context: &StepContext,
    held: &Held,
) -> Result<(), HostError> {
    let doing = site.doing(&VolumeStep::Make(source.clone()));
    let (at, beside) = (place.volume(), place.beside());
    must_be_free(&site, place, &doing)?;
    if at.exists() {
        return Ok(());
    }
    driver.must_limit(site.desired.size, &doing)?;
    let earlier = match source {
        VolumeSource::Empty => {
            driver.create(&beside).await?;
            let files = beside.join(files(site.desired.id.kind));
            std::fs::DirBuilder::new().mode(0o711).create(&files).doing("make directory", &files)?;
            Mark::default()
        }
        VolumeSource::Image(image) => {
            let unpacked = unpacked(site, driver, image, context).await?;
            driver.copy(&unpacked, &beside, context).await?;
            Mark::default()
        }
        VolumeSource::Volume { of, snapshots } => {
            let other = VolumePaths::of(site.state, of)?;
            if *snapshots {
                copy_snapshots(&site, driver, place, &other, context, held).await?;
            }
            copied(driver, &other.volume(), &beside, &doing, context).await?
        }
        VolumeSource::Snapshot { of, snapshot } => {
            let other = VolumePaths::of(site.state, of)?.snapshot(snapshot)?;
            copied(driver, &other, &beside, &doing, context).await?
        }
    };
    driver.set_limit(&beside, (None, site.desired.size), &doing).await?;
    let mark = Mark { uid: site.desired.uid, size: site.desired.size, ..earlier };
    if matches!(source, VolumeSource::Empty | VolumeSource::Image(_)) {
        return name(&beside, &at, &mark);
    }
    // A move is a copy whose source is deleted: first its files are saved, then its name.
    driver.sync(&beside, context).await?;
    name(&beside, &at, &mark)?;
    driver.sync(&at, context).await
}

/// Gives a volume that is whole its name.
pub fn name(beside: &Path, at: &Path, mark: &Mark) -> Result<(), HostError> {
    mark.write(beside)?;
    close(beside)?;
    std::fs::rename(beside, at).doing("name", at)
}

/// Lets only root pass a volume: see [`place`](super::place).
pub fn close(volume: &Path) -> Result<(), HostError> {
    std::fs::set_permissions(volume, PermissionsExt::from_mode(0o100)).doing("close", volume)
}

/// Refuses a place where a volume of somebody else stands, or its snapshots alone.
pub fn must_be_free(site: &VolumeContext<'_>, place: &VolumePaths, doing: &str) -> Result<(), HostError> {
    let found = [Some(place.volume()), place.snapshots()].into_iter().flatten().filter(|at| at.exists());
    for at in found {
        let mark = Mark::read(&at);
        // A crash has come between making the directory of the snapshots and marking it.
        let is_begun = at != place.volume() && std::fs::read_dir(&at).is_ok_and(|mut names| names.next().is_none());
        if mark.as_ref().map_or(!is_begun, |mark| mark.uid != site.desired.uid) {
            super::foreign(&site.desired.id, &at, mark.is_some()).refuse(doing)?;
        }
    }
    Ok(())
}

async fn copied(
    driver: &Driver<'_>,
    from: &Path,
    to: &Path,
    doing: &str,
    context: &StepContext,
) -> Result<Mark, HostError> {
    let Some(mark) = Mark::read(from) else {
        return Err(HostError::lasting(doing, "SourceMissing", format!("there is no volume at `{}`", from.display())));
    };
    driver.copy(from, to, context).await?;
    Ok(mark)
}

async fn copy_snapshots(
    site: &VolumeContext<'_>,
    driver: &Driver<'_>,
    place: &VolumePaths,
    other: &VolumePaths,
    context: &StepContext,
    held: &Held,
) -> Result<(), HostError> {
    let names = other.snapshot_names()?;
    if !names.is_empty() {
        make_snapshots(place, site.desired.uid)?;
    }
    for name in names {
        let (at, beside) = (place.snapshot(&name)?, place.snapshot_beside(&name)?);
        if !at.exists() {
            driver.remove(&beside, context, held).await?;
            driver.copy(&other.snapshot(&name)?, &beside, context).await?;
            driver.sync(&beside, context).await?;
            std::fs::rename(&beside, &at).doing("name", &at)?;
        }
    }
    Ok(())
}

/// Makes the directory of a volume's snapshots, marked as the volume is.
pub fn make_snapshots(place: &VolumePaths, uid: crate::model::Revision) -> Result<(), HostError> {
    place.make_snapshots()?;
    place.snapshots().map_or(Ok(()), |at| Mark { uid, ..Mark::default() }.write(&at))
}

/// The volume of an unpacked image. It is made for the first that asks; all others copy it.
pub async fn unpacked(
    site: VolumeContext<'_>,
    driver: &Driver<'_>,
    image: &Fingerprint,
    context: &StepContext,
) -> Result<PathBuf, HostError> {
    let id = VolumeId { kind: VolumeKind::Image, name: image.to_string(), ..site.desired.id.clone() };
    let place = VolumePaths::of(site.state, &id)?;
    let held = site.locks.hold(&id.to_string()).await;
    let (at, beside) = (place.volume(), place.beside());
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    match Mark::read(&at) {
        // The machine has lost its power before all of it was on disk: what every container begins with must be whole.
        Some(mark) if mark.unsaved.as_ref().is_some_and(|then| *then != boot) => {
            driver.remove(&at, context, &held).await?
        }
        Some(_) => return Ok(at),
        None => {}
    }
    driver.remove(&beside, context, &held).await?;
    driver.create(&beside).await?;
    let files = Unpack::of(site.state, image, beside.clone(), held.clone());
    if let Err(error) = unpack(site.runner, files, context).await {
        // An image that is refused is not tried again soon, and must not fill the pool meanwhile.
        let _first_error_wins = driver.remove(&beside, context, &held).await;
        return Err(error);
    }
    let mark = Mark { unsaved: Some(boot), ..Mark::default() };
    name(&beside, &at, &mark)?;
    driver.save(&at, mark).await?;
    Ok(at)
}
