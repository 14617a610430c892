//! Replaces the files of a volume. The new ones are made beside the old ones, and take their place in one step.

use super::{VolumeContext, make, snapshots};
use crate::storage::mark::Mark;
use seedbed_host::{DesiredVolume, HostError, Overwrite, VolumeSource};
use seedbed_model::Revision;

/// See [`Volumes::overwrite`](seedbed_host::Volumes::overwrite).
pub async fn overwrite(site: &VolumeContext<'_>, overwrite: &Overwrite, doing: &str) -> Result<(), HostError> {
    let (main, fulfilled) = (site.place.main(), overwrite.request);
    let mark = match &overwrite.source {
        None => return site.driver.save_mark(&main, Mark { fulfilled, ..site.driver.read_mark(&main).await? }).await,
        Some(VolumeSource::Snapshot { of, snapshot }) if *of == main.id => {
            snapshots::stage(site, snapshot, doing).await?
        }
        Some(source) => {
            site.driver.must_limit(site.desired, doing)?;
            make::stage(site, source).await?
        }
    };
    site.finish_staging(Mark { fulfilled, ..mark }).await?;
    swap(site, overwrite.keep_as.as_ref()).await
}

/// Whether the volume has the files of a request. Another [`swap`] for it would replace the kept files by the new ones.
pub async fn has_fulfilled(site: &VolumeContext<'_>, request: Revision) -> Result<bool, HostError> {
    let main = site.place.main();
    Ok(site.driver.open(&main).await? && site.driver.read_mark(&main).await?.fulfilled >= request)
}

/// Puts the staged files in the place of the volume's, which go to `keep_as` or are discarded.
pub async fn swap(site: &VolumeContext<'_>, keep_as: Option<&DesiredVolume>) -> Result<(), HostError> {
    let VolumeContext { driver, place, .. } = site;
    driver.close_snapshots(place).await?;
    let Some(kept) = keep_as else { return driver.replace(place, &site.guard).await };
    let aside = place.named(&kept.id.name)?;
    let guard = site.lock_other(&aside.main()).await?;
    // An attempt that has ended before its swap may have left older files.
    for slot in [aside.staging(), aside.main()] {
        driver.remove(&slot, &guard).await?;
    }
    let mark = driver.read_mark(&place.main()).await?;
    if driver.has_directories() && mark.uid == kept.uid {
        driver.rename(&place.staging(), &aside.main()).await?;
        return super::drivers::exchange(&aside.volume(), &place.volume()).await;
    }
    // A full ZFS volume is a little larger than its quota.
    let size = mark.size.filter(|_| driver.zfs().is_none());
    driver.copy(&place.main(), &aside.staging(), size, guard.context).await?;
    let mark = Mark { uid: kept.uid, ..mark };
    // The copy of a full volume takes no new mark.
    if Mark::read(&aside.staging().path).as_ref() != Some(&mark) {
        mark.write(&aside.staging().path)?;
    }
    driver.sync(&aside.staging(), guard.context).await?;
    driver.rename(&aside.staging(), &aside.main()).await?;
    driver.replace(place, &site.guard).await
}
