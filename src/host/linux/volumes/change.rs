//! New names for volumes, and their end.

use std::path::Path;

use super::VolumeContext;
use super::driver::Driver;
use super::mark::Mark;
use super::place::VolumePaths;
use crate::host::linux::Doing;
use crate::host::linux::locks::Held;
use crate::host::{HostError, StepContext, VolumeStep};

/// Takes over the volume that had this name. Its snapshots go first, so that they are found whenever the volume is.
pub fn rename(site: VolumeContext<'_>, place: &VolumePaths, from: &str) -> Result<(), HostError> {
    let doing = site.doing(&VolumeStep::Rename { from: from.to_owned() });
    let earlier = place.named(from)?;
    let is_ours = |mark: Option<Mark>| mark.is_some_and(|mark| mark.uid == site.desired.uid);
    if place.volume().exists() && !earlier.volume().exists() && is_ours(Mark::read(&place.volume())) {
        return Ok(());
    }
    if place.volume().exists() {
        return super::foreign(&site.desired.id, &place.volume(), true).refuse(doing);
    }
    if let (Some(from), Some(to)) = (earlier.snapshots(), place.snapshots())
        && from.exists()
    {
        take(&from, &to, &site)?;
    }
    if !earlier.volume().exists() {
        return Err(HostError::lasting(doing, "VolumeMissing", format!("there is no volume `{from}`")));
    }
    take(&earlier.volume(), &place.volume(), &site)
}

fn take(from: &Path, to: &Path, site: &VolumeContext<'_>) -> Result<(), HostError> {
    Mark { uid: site.desired.uid, ..Mark::read(from).unwrap_or_default() }.write(from)?;
    std::fs::rename(from, to).doing("name", to)
}

/// Lets a volume hold as much as is asked for.
pub async fn resize(site: VolumeContext<'_>, driver: &Driver<'_>, place: &VolumePaths) -> Result<(), HostError> {
    let (at, size) = (place.volume(), site.desired.size);
    let Some(mark) = Mark::read(&at) else { return Ok(()) };
    driver.set_limit(&at, (mark.size, size), &site.doing(&VolumeStep::Resize)).await?;
    Mark { size, ..mark }.write(&at)
}

/// Removes a volume and all that belongs to it.
pub async fn remove(
    driver: &Driver<'_>,
    place: &VolumePaths,
    context: &StepContext,
    held: &Held,
) -> Result<(), HostError> {
    let (at, beside) = (place.volume(), place.beside());
    if at.exists() {
        // It is gone at once, and nobody finds half of it.
        std::fs::rename(&at, &beside).doing("remove", &at)?;
        // If a loss of power brought it back, an instance that moves here again would take these old files for its own.
        if Mark::read(&beside).is_some_and(|mark| mark.was_sent) {
            std::fs::File::open(beside.join("..")).and_then(|all| all.sync_all()).doing("remove", &at)?;
        }
        driver.remove(&beside, context, held).await?;
    }
    let Some(snapshots) = place.snapshots().filter(|at| at.exists()) else { return Ok(()) };
    for entry in std::fs::read_dir(&snapshots).doing("list", &snapshots)? {
        driver.remove(&entry.doing("list", &snapshots)?.path(), context, held).await?;
    }
    std::fs::remove_dir(&snapshots).doing("remove", &snapshots)
}
