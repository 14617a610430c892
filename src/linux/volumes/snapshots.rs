//! Snapshots of volumes. One is made as a whole; one that is restored takes the volume's place in one go.

use super::VolumeContext;
use super::make::make_snapshots;
use super::place::VolumeSlot;
use super::still::Still;
use crate::storage::mark::Mark;
use seedbed_host::HostError;
use seedbed_model::{ReasonCode, Revision};

/// Keeps how the volume is now.
pub async fn make(site: &VolumeContext<'_>, name: &str, request: Revision) -> Result<(), HostError> {
    let (driver, volume, at) = (&site.driver, site.place.main(), site.place.snapshot(name)?);
    let size = driver.read_mark(&volume).await?.size;
    if !driver.exists(&at).await? {
        make_snapshots(site).await?;
        driver.remove(&at.staging(), &site.guard).await?;
        let taken = match driver.abilities().is_copy_on_write {
            true => driver.snapshot(&volume, &at).await,
            false => copy(site, &at, size).await,
        };
        if let Err(error) = taken {
            // Its request may be taken back, and then nobody would free the disk that it has filled.
            driver.discard(&at.staging(), &site.guard).await;
            return Err(error);
        }
    }
    match driver.save_mark(&volume, Mark { fulfilled: request, ..driver.read_mark(&volume).await? }).await {
        // A volume at its quota takes no mark. The snapshot itself shows that the request was fulfilled.
        Err(error) if error.reason == ReasonCode::DiskFull => Ok(()),
        saved => saved,
    }
}

/// Copies the files into a snapshot. That gets its name only if no container could change them meanwhile.
async fn copy(site: &VolumeContext<'_>, at: &VolumeSlot, size: Option<u64>) -> Result<(), HostError> {
    let (driver, guard, staging) = (&site.driver, &site.guard, at.staging());
    let still = Still::begin(site.users, driver, site.place.main(), guard).await?;
    let copied = driver.copy(still.slot(), &staging, size, guard.context).await;
    copied.and(still.end(driver, guard).await)?;
    driver.sync(&staging, guard.context).await?;
    driver.rename(&staging, at).await
}

/// Fills the staging slot with a snapshot of the volume, and returns its mark.
pub async fn stage(site: &VolumeContext<'_>, snapshot: &str, doing: &str) -> Result<Mark, HostError> {
    let (driver, place) = (&site.driver, &site.place);
    let from = place.snapshot(snapshot)?;
    if !driver.exists(&from).await? || !driver.exists(&place.main()).await? {
        return Err(HostError::permanent(
            doing,
            ReasonCode::SnapshotMissing,
            format!("there is no snapshot `{snapshot}`"),
        ));
    }
    let then = driver.read_mark(&from).await?;
    let copied = driver.copy(&from, &place.staging(), site.desired.size, site.guard.context).await;
    driver.close_snapshots(place).await.and(copied).map(|()| then)
}

/// Gives a snapshot another name.
pub async fn rename(site: &VolumeContext<'_>, from: &str, to: &str) -> Result<(), HostError> {
    let (from, to) = (site.place.snapshot(from)?, site.place.snapshot(to)?);
    if !site.driver.exists(&to).await? {
        return site.driver.rename(&from, &to).await;
    }
    if !site.driver.exists(&from).await? {
        return Ok(());
    }
    let doing = format!("rename a snapshot to `{}`", to.path.display());
    Err(HostError::permanent(doing, ReasonCode::SnapshotExists, "there is already one of this name"))
}

/// Removes a snapshot.
pub async fn remove(site: &VolumeContext<'_>, name: &str) -> Result<(), HostError> {
    let at = site.place.snapshot(name)?;
    site.driver.remove(&at.staging(), &site.guard).await?;
    site.driver.remove(&at, &site.guard).await
}
