//! The files of images on the members: where clients get them from, and when they go.
//!
//! A member keeps the files of an image as long as any project has it, whoever brought them: two projects may have the
//! same image, and instances fetch what their member lacks. What was unpacked of them in its pools goes with them.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::{sleep, timeout};

use seedbed_api::ApiError;
use seedbed_host::{
    ByteStream, DesiredVolume, Fingerprint, Host, HostError, ImagePart, MemberServices, StepContext, VolumeId,
    VolumeKind, VolumeStep,
};
use seedbed_kinds::Resource as _;
use seedbed_kinds::image::Image;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_model::{MemberName, Revision};
use seedbed_service::error::store_failed;
use seedbed_service::machine::failed;
use seedbed_store::Store;

const REMOVAL_WAIT_MAX: Duration = Duration::from_secs(5);
const REMOVAL_POLL_EVERY: Duration = Duration::from_millis(50);

/// A file of an image: from this member, or from another one that has it.
///
/// # Errors
/// When no member that answers has it.
pub async fn read(
    MemberServices { host, cluster }: &MemberServices,
    image: &Fingerprint,
    part: ImagePart,
) -> Result<ByteStream, ApiError> {
    let is_here = host.images.observe(image).await.map_err(failed)?.is_some();
    let stream = match is_here {
        true => host.images.read(image, part, 0).await,
        false => cluster.image_source.read(image, part, 0).await,
    };
    stream.map_err(failed)
}

/// Removes the files of all images that no project has any more. `store` must be current: what it does not know of is
/// removed, unless it is `kept`.
///
/// # Errors
/// When the store cannot be read, or a file cannot be removed.
pub async fn remove_all_unused(
    host: &Host,
    store: &Store,
    me: &MemberName,
    kept: &BTreeSet<Fingerprint>,
) -> Result<(), ApiError> {
    let mut held: BTreeSet<Fingerprint> =
        host.images.list().await.map_err(failed)?.into_iter().map(|files| files.fingerprint).collect();
    held.extend(unpacked(host, store, me).await?.iter().filter_map(|volume| volume.name.parse().ok()));
    held.retain(|image| !kept.contains(image));
    for image in held.iter().filter(|image| !is_used(store, image).unwrap_or(true)) {
        let _turn = host.image_locks.hold(image.as_str()).await;
        remove_unused(host, store, me, image).await?;
    }
    Ok(())
}

/// Removes the files of an image, unless a project has it. The caller holds the lock of the image, so that nobody is just
/// about to add it.
///
/// # Errors
/// When the store cannot be read, or a file cannot be removed.
pub async fn remove_unused(host: &Host, store: &Store, me: &MemberName, image: &Fingerprint) -> Result<(), ApiError> {
    if is_used(store, image)? {
        return Ok(());
    }
    let volumes = unpacked(host, store, me).await?;
    for id in volumes.into_iter().filter(|volume| volume.name == image.as_str()) {
        let volume = DesiredVolume { id, uid: Revision::default(), size: None };
        host.volumes.act(&volume, &VolumeStep::Remove, &StepContext::detached()).await.map_err(failed)?;
    }
    host.images.remove(image).await.map_err(failed)
}

/// Waits until the members have removed the files of a deleted image, unless another project has it. Those that take
/// longer than [`REMOVAL_WAIT_MAX`] remove them afterwards.
pub async fn wait_until_removed(MemberServices { host, cluster }: &MemberServices, store: &Store, image: &Fingerprint) {
    let is_held = async || {
        matches!(host.images.observe(image).await, Ok(Some(_)))
            || matches!(cluster.image_source.find(image).await, Ok(Some(_)))
    };
    let removed = async {
        while is_used(store, image) == Ok(false) && is_held().await {
            sleep(REMOVAL_POLL_EVERY).await;
        }
    };
    let _the_image_is_gone_all_the_same = timeout(REMOVAL_WAIT_MAX, removed).await;
}

fn is_used(store: &Store, image: &Fingerprint) -> Result<bool, ApiError> {
    let keys = store.keys(Image::KIND, None).map_err(store_failed)?;
    Ok(keys.iter().any(|key| key.name == image.as_str()))
}

/// The images that are unpacked in this member's pools. Pools that cannot be looked at are passed over.
async fn unpacked(host: &Host, store: &Store, me: &MemberName) -> Result<Vec<VolumeId>, ApiError> {
    let mut pools = store.list(StoragePool::KIND).map_err(store_failed)?;
    pools.retain(|pool| pool.placements.contains_key(me));
    let mut found = Vec::new();
    for pool in &pools {
        let volumes = host.volumes.list(&pool.key.name).await.unwrap_or_else(|error| passed_over(&error));
        found.extend(volumes.into_iter().filter(|volume| volume.kind == VolumeKind::Image));
    }
    Ok(found)
}

fn passed_over(error: &HostError) -> Vec<VolumeId> {
    tracing::debug!(%error, "a storage pool is not searched for unpacked images");
    Vec::new()
}
