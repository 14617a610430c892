//! The volume that has the files of an instance or of a custom volume, and the space in its pool.

use crate::machine::failed;
use crate::server::ServerCore;
use seedbed_api::ApiError;
use seedbed_host::{DesiredPool, DesiredVolume, PoolUsage};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::instance::written_root;
use seedbed_model::Object;

/// The volume of an object on this member.
///
/// # Errors
/// 409 when this member has not made the instance.
pub async fn volume_of(server: &ServerCore, object: &Object) -> Result<DesiredVolume, ApiError> {
    let id = match VolumeName::of(&object.key) {
        Some(volume) => Some(volume.id(&object.key.project)),
        None => written_root(&server.host, object, &server.replica.node().name).await.map_err(failed)?,
    };
    let id = id.ok_or_else(|| ApiError::conflict(format!("{} has no root on this member", object.key)))?;
    Ok(DesiredVolume { id, uid: object.uid, size: None })
}

/// The usage of a pool on this member.
///
/// # Errors
/// When the pool cannot be inspected.
pub async fn pool_usage(server: &ServerCore, pool: &Object) -> Result<PoolUsage, ApiError> {
    let own = pool.placements.get(&server.replica.node().name).map(|it| it.config.clone()).unwrap_or_default();
    let desired = DesiredPool {
        name: pool.key.name.clone(),
        uid: pool.uid,
        driver: pool.spec.text("driver").to_owned(),
        config: pool.spec.config().overlaid(&own),
    };
    server.host.storage.usage(&desired).await.map_err(failed)
}
