//! A new content for the root of a container. It is made beside the old one, and takes its place in one go.

use super::VolumeContext;
use super::make::stage_image;
use crate::storage::mark::Mark;
use seedbed_host::{Fingerprint, HostError, VolumeStep};
use seedbed_model::Revision;

/// Replaces all that is in a volume by an image, or by nothing. Its snapshots stay.
pub async fn rebuild(
    site: &VolumeContext<'_>,
    image: Option<&Fingerprint>,
    request: Revision,
) -> Result<(), HostError> {
    let doing = site.doing(&VolumeStep::Rebuild { image: image.cloned(), request });
    site.driver.must_limit(site.desired, &doing)?;
    stage_image(site, image).await?;
    site.finish_staging(Mark { fulfilled: request, ..Mark::default() }).await?;
    site.driver.close_snapshots(&site.place).await?;
    site.driver.replace(&site.place, &site.guard).await
}
