//! The volume that has the files of an instance or of a custom volume.

use crate::machine::failed;
use crate::server::ServerCore;
use seedbed_api::ApiError;
use seedbed_host::DesiredVolume;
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
