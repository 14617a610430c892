//! Snapshots of volumes. One is made as a whole; one that is restored takes the volume's place in one go.

use rustix::fs::{CWD, RenameFlags, renameat_with};

use super::VolumeContext;
use super::driver::Driver;
use super::make::{close, make_snapshots};
use super::mark::Mark;
use super::place::VolumePaths;
use crate::host::linux::Doing;
use crate::host::linux::locks::Held;
use crate::host::{HostError, StepContext, VolumeStep};
use crate::model::Revision;

/// Keeps how the volume is now.
pub async fn make(
    site: VolumeContext<'_>,
    driver: &Driver<'_>,
    place: &VolumePaths,
    (name, request): (&str, Revision),
    context: &StepContext,
    held: &Held,
) -> Result<(), HostError> {
    let (volume, at, beside) = (place.volume(), place.snapshot(name)?, place.snapshot_beside(name)?);
    if !at.exists() {
        make_snapshots(place, site.desired.uid)?;
        driver.remove(&beside, context, held).await?;
        if let Err(error) = driver.snapshot(&volume, &at, &beside, context).await {
            // Its request may be taken back, and then nobody would free the disk that it has filled.
            let _first_error_wins = driver.remove(&beside, context, held).await;
            return Err(error);
        }
    }
    Mark::read(&volume).map_or(Ok(()), |mark| Mark { fulfilled: request, ..mark }.write(&volume))
}

/// Brings back how the volume was.
pub async fn restore(
    site: VolumeContext<'_>,
    driver: &Driver<'_>,
    place: &VolumePaths,
    (snapshot, request): (&str, Revision),
    context: &StepContext,
    held: &Held,
) -> Result<(), HostError> {
    let doing = site.doing(&VolumeStep::Restore { snapshot: snapshot.to_owned(), request });
    let (at, beside, from) = (place.volume(), place.beside(), place.snapshot(snapshot)?);
    let (Some(now), Some(then)) = (Mark::read(&at), Mark::read(&from)) else {
        return Err(HostError::lasting(doing, "SnapshotMissing", format!("there is no snapshot `{snapshot}`")));
    };
    driver.copy(&from, &beside, context).await?;
    driver.set_limit(&beside, (None, now.size), &doing).await?;
    Mark { uid: now.uid, size: now.size, fulfilled: request, ..then }.write(&beside)?;
    close(&beside)?;
    driver.sync(&beside, context).await?;
    renameat_with(CWD, &beside, CWD, &at, RenameFlags::EXCHANGE).doing("restore", &at)?;
    driver.remove(&beside, context, held).await
}

/// Gives a snapshot another name.
pub fn rename(place: &VolumePaths, from: &str, to: &str) -> Result<(), HostError> {
    let (from, to) = (place.snapshot(from)?, place.snapshot(to)?);
    if to.exists() {
        let is_done = !from.exists();
        let doing = format!("rename a snapshot to `{}`", to.display());
        let taken = || HostError::lasting(doing, "SnapshotExists", "there is already one of this name");
        return if is_done { Ok(()) } else { Err(taken()) };
    }
    std::fs::rename(&from, &to).doing("rename", &from)
}
