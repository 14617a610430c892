//! Answers the request of another member for a volume of this one.

use seedbed_api::ApiError;
use seedbed_host::transfer::{RemoteVolume, send_volume};
use seedbed_host::{ByteStream, VolumeKind, shut_down_for_move, task};
use seedbed_service::ServerCore;
use seedbed_service::error::store_failed;
use seedbed_service::machine::failed;
use seedbed_service::objects::volume::volume_of;
use seedbed_service::peers::volumes::{find, is_leaving};

/// A volume of this member, as an archive.
///
/// # Errors
/// When this member does not have it, and when a container runs with a custom volume that is only copied.
pub async fn send(server: &ServerCore, volume: &RemoteVolume) -> Result<ByteStream, ApiError> {
    // From here on this member knows of the move, and passes requests for the instance on.
    server.replica.store().read_index().await.map_err(store_failed)?;
    let object = find(&server.replica, volume)?.ok_or_else(|| ApiError::not_found(format!("{} is gone", volume.of)))?;
    let own = volume_of(server, &object).await?;
    // What is written after the moment of a move would be lost. A custom volume moves as a copy that is then deleted.
    if is_leaving(&server.replica, &object)? {
        let (member, volume) = (server.services(), own.id.clone());
        // In a task of its own, because a shutdown may take longer than the other member waits.
        let stopped = task::spawn(async move { shut_down_for_move(&member, &volume).await }).await;
        stopped.map_err(|cause| ApiError::failed(cause.to_string()))?.map_err(failed)?;
    }
    let may_run = own.id.kind == VolumeKind::Container && !object.is_moving();
    send_volume(&server.services(), &own, volume.part, may_run).await.map_err(failed)
}
