//! New names and sizes for volumes, and their end.

use super::VolumeContext;
use super::drivers::sync_parent;
use super::place::SlotRole;
use crate::Doing;
use crate::storage::mark::Mark;
use seedbed_host::{HostError, VolumeStep};
use seedbed_model::ReasonCode;

/// Takes over the volume that had this name. Its snapshots go first, so that they are found whenever the volume is.
pub async fn rename(site: &VolumeContext<'_>, from: &str) -> Result<(), HostError> {
    let doing = site.doing(&VolumeStep::Rename { from: from.to_owned() });
    let VolumeContext { driver, place, .. } = site;
    let (earlier, uid) = (place.named(from)?, site.desired.uid);
    if driver.open(&place.main()).await? {
        let is_ours = Mark::read(&place.volume()).is_some_and(|mark| mark.uid == uid);
        if is_ours && !driver.exists(&earlier.main()).await? {
            return sync_parent(&place.volume()).await;
        }
        return super::foreign(&site.desired.id, &place.volume(), true).refuse(doing);
    }
    let guard = site.lock_other(&earlier.main()).await?;
    // Nothing would find them under the earlier name.
    let begun = driver.snapshot_slots(&earlier).await?.into_iter();
    for slot in begun.filter(|slot| matches!(slot.role, SlotRole::SnapshotStaging(_))).chain([earlier.staging()]) {
        driver.remove(&slot, &guard).await?;
    }
    driver.close_snapshots(&earlier).await?;
    driver.rename_snapshots(&earlier, place).await?;
    if let (Some(from), Some(to)) = (earlier.snapshots(), place.snapshots())
        && from.exists()
    {
        Mark { uid, ..Mark::default() }.save(&from).await?;
        std::fs::rename(&from, &to).doing("name", &to)?;
        sync_parent(&to).await?;
    }
    if !driver.open(&earlier.main()).await? {
        return Err(HostError::permanent(doing, ReasonCode::VolumeMissing, format!("there is no volume `{from}`")));
    }
    driver.save_mark(&earlier.main(), Mark { uid, ..Mark::read(&earlier.volume()).unwrap_or_default() }).await?;
    driver.rename(&earlier.main(), &place.main()).await
}

/// Lets a volume hold as much as is asked for.
pub async fn resize(site: &VolumeContext<'_>) -> Result<(), HostError> {
    let (volume, size, doing) = (site.place.main(), site.desired.size, site.doing(&VolumeStep::Resize));
    let Some(mark) = Mark::read(&volume.path).filter(|mark| mark.size != size) else { return Ok(()) };
    site.driver.must_limit(site.desired, &doing)?;
    if site.driver.resize(&volume, size).await? {
        return site.driver.save_mark(&volume, Mark { size, ..mark }).await;
    }
    if let Some(name) = site.users.user_of(&volume.id) {
        let cause = format!("a logical volume shrinks only while no container runs with it, and `{name}` does");
        return Err(HostError::permanent(doing, ReasonCode::VolumeInUse, cause)
            .hinting("stop the container, or set `size` back"));
    }
    site.users.refuse_lingering_user(&volume.id, &doing).await?;
    site.driver.copy(&volume, &site.place.staging(), size, site.guard.context).await?;
    site.finish_staging(mark).await?;
    site.driver.replace(&site.place, &site.guard).await
}

/// Removes a volume and all that belongs to it.
pub async fn remove(site: &VolumeContext<'_>) -> Result<(), HostError> {
    let VolumeContext { driver, place, guard, .. } = site;
    driver.close_snapshots(place).await?;
    for slot in [place.staging(), place.main()] {
        driver.remove(&slot, guard).await?;
    }
    for slot in driver.snapshot_slots(place).await? {
        driver.remove(&slot, guard).await?;
    }
    let Some(snapshots) = place.snapshots().filter(|at| at.exists()) else { return Ok(()) };
    std::fs::remove_dir(&snapshots).doing("remove", &snapshots)?;
    sync_parent(&snapshots).await
}
