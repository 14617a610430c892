//! A new content for the root of a container. It is made beside the old one, and takes its place in one go.

use std::fs::File;

use rustix::fs::{CWD, RenameFlags, renameat_with, syncfs};

use super::VolumeContext;
use super::driver::Driver;
use super::make::{close, unpacked};
use super::mark::Mark;
use super::place::{VolumePaths, files};
use crate::host::linux::Doing;
use crate::host::linux::background::{TaskContext, in_background};
use crate::host::linux::locks::Held;
use crate::host::linux::storage::make_directory;
use crate::host::{Fingerprint, HostError, StepContext, VolumeStep};
use crate::model::Revision;

/// Replaces all that is in a volume by an image, or by nothing. Its snapshots stay.
pub async fn rebuild(
    site: VolumeContext<'_>,
    driver: &Driver<'_>,
    place: &VolumePaths,
    (image, request): (Option<&Fingerprint>, Revision),
    context: &StepContext,
    held: &Held,
) -> Result<(), HostError> {
    let doing = site.doing(&VolumeStep::Rebuild { image: image.cloned(), request });
    let (at, beside) = (place.volume(), place.beside());
    let exchange = async {
        match image {
            Some(image) => driver.copy(&unpacked(site, driver, image, context).await?, &beside, context).await?,
            None => {
                driver.create(&beside).await?;
                make_directory(&beside.join(files(site.desired.id.kind)))?;
            }
        }
        driver.set_limit(&beside, (None, site.desired.size), &doing).await?;
        Mark { uid: site.desired.uid, size: site.desired.size, fulfilled: request, ..Mark::default() }
            .write(&beside)?;
        close(&beside)?;
        // The old root goes only when a loss of power cannot take the new one.
        let new = beside.clone();
        let save = move |_: &TaskContext| syncfs(File::open(&new).doing("open", &new)?).doing("sync", &new);
        in_background(context, "saving the files", save).await?;
        renameat_with(CWD, &beside, CWD, &at, RenameFlags::EXCHANGE).doing("rebuild", &at)
    };
    let exchanged: Result<(), HostError> = exchange.await;
    // Either the old root, or a part of the new one.
    if let Err(error) = driver.remove(&beside, context, held).await {
        tracing::warn!(%error, "a root that is not needed is left until the next step of its volume");
    }
    exchanged
}
