//! The volume that has the files of an instance or of a custom volume.

use crate::api::ApiError;
use crate::host::DesiredVolume;
use crate::kinds::custom_volume::VolumeName;
use crate::kinds::instance::written_root;
use crate::model::Object;
use crate::service::machine::failed;
use crate::service::server::Server;

/// The volume of an object on this member.
///
/// # Errors
/// 409 when this member has not made the instance.
pub async fn volume_of(server: &Server, object: &Object) -> Result<DesiredVolume, ApiError> {
    let id = match VolumeName::of(&object.key) {
        Some(volume) => Some(volume.id(&object.key.project)),
        None => written_root(&server.host, object, &server.replica.node().name).await.map_err(failed)?,
    };
    let id = id.ok_or_else(|| ApiError::conflict(format!("{} has no root on this member", object.key)))?;
    Ok(DesiredVolume { id, uid: object.uid, size: None })
}
