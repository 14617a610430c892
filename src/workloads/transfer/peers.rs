//! Both ends of the request with which one member gets a volume of another.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hyper::Request;
use serde_json::json;
use tokio::time::timeout;

use seedbed_api::{ApiError, internal};
use seedbed_client::{self as client, BodyReader};
use seedbed_host::transfer::{RemoteVolume, StreamFormat, TransferRequest, VolumePeers, send_to_member};
use seedbed_host::{ByteStream, HostError, HostFuture, VolumeKind, shut_down_users};
use seedbed_kinds::follow_up::FollowUp;
use seedbed_model::{Assignment, MemberName, Object, ReasonCode};
use seedbed_service::error::store_failed;
use seedbed_service::machine::failed;
use seedbed_service::objects::volume::volume_of;
use seedbed_service::peers::connections::Channel;
use seedbed_service::{Peers, Replica, ServerCore};

/// The time limit until a member begins to answer. It may be sending the same volume to another one.
const ANSWER_MAX: Duration = Duration::from_secs(60);

/// The volumes of the other members.
pub struct MemberVolumes {
    pub replica: Arc<Replica>,
    pub peers: Arc<Peers>,
}

impl VolumePeers for MemberVolumes {
    fn open<'a>(&'a self, volume: &'a RemoteVolume) -> HostFuture<'a, ByteStream> {
        self.open_accepting(volume, StreamFormat::Tar)
    }

    fn open_accepting<'a>(&'a self, volume: &'a RemoteVolume, accepts: StreamFormat) -> HostFuture<'a, ByteStream> {
        Box::pin(async move {
            let request = TransferRequest { volume: volume.clone(), accepts };
            let doing = format!("get the files of {}", volume.of);
            let missing = |cause: &str| HostError::transient(&doing, ReasonCode::SourceMissing, cause);
            let mut refusals = Vec::new();
            for member in holders(&self.replica, volume).map_err(|error| missing(&error.message))? {
                match open(self, &member, &request).await {
                    Ok(stream) => return Ok(stream),
                    Err(cause) => refusals.push(format!("{member}: {cause}")),
                }
            }
            Err(match refusals.is_empty() {
                true => HostError::permanent(
                    &doing,
                    ReasonCode::SourceGone,
                    "no other member of the cluster has them any more",
                )
                .hinting("delete what was to get them"),
                false => missing(&refusals.join("; ")),
            })
        })
    }
}

/// A volume of this member, in a format that the other member accepts.
///
/// # Errors
/// When this member does not have it, and when a container runs with a custom volume that is only copied.
pub async fn send(server: &ServerCore, request: &TransferRequest) -> Result<ByteStream, ApiError> {
    let TransferRequest { volume, accepts } = request;
    // From here on this member knows of the move, and passes requests for the instance on.
    server.replica.store().read_index().await.map_err(store_failed)?;
    let object = find(&server.replica, volume)?.ok_or_else(|| ApiError::not_found(format!("{} is gone", volume.of)))?;
    let own = volume_of(server, &object).await?;
    // What is written after the moment of a move would be lost. A custom volume moves as a copy that is then deleted.
    if is_leaving(server, &object)? {
        let (host, volume) = (server.host.clone(), own.id.clone());
        // In a task of its own, because a shutdown may take longer than the other member waits.
        let stopped = tokio::spawn(async move { shut_down_users(&host, &volume).await }).await;
        stopped.map_err(|cause| ApiError::failed(cause.to_string()))?.map_err(failed)?;
    }
    let may_run = own.id.kind == VolumeKind::Container && !object.is_moving();
    send_to_member(&server.host, &own, volume.part, *accepts, may_run).await.map_err(failed)
}

/// Whether an instance or a volume is moving away from this member.
fn is_leaving(server: &ServerCore, object: &Object) -> Result<bool, ApiError> {
    if let Some(FollowUp::ReplacedBy(copy)) = FollowUp::of(&object.spec) {
        return Ok(server.replica.store().get(&copy).map_err(store_failed)?.is_some());
    }
    let own = object.placements.get(&server.replica.node().name);
    Ok(object.is_moving() && own.is_some_and(|own| own.assignment == Assignment::Withdrawn))
}

fn find(replica: &Replica, volume: &RemoteVolume) -> Result<Option<Object>, ApiError> {
    Ok(replica.store().get(&volume.of).map_err(store_failed)?.filter(|object| object.uid == volume.uid))
}

/// The other members that may have the volume.
fn holders(replica: &Replica, volume: &RemoteVolume) -> Result<Vec<MemberName>, ApiError> {
    let mut placements = find(replica, volume)?.map(|object| object.placements).unwrap_or_default();
    placements.remove(&replica.node().name);
    placements.retain(|_, placement| placement.assignment != Assignment::Lost);
    Ok(placements.into_keys().collect())
}

async fn open(members: &MemberVolumes, member: &MemberName, volume: &TransferRequest) -> Result<ByteStream, String> {
    let record = members.replica.member(member).map_err(|error| error.message)?;
    let client = members.peers.client(record.spec.text("address"), Channel::Calls).map_err(|error| error.message)?;
    let request = Request::post(internal::VOLUMES).body(client::body(Bytes::from(json!(volume).to_string())));
    let answer = timeout(ANSWER_MAX, client.download(request.map_err(|cause| cause.to_string())?)).await;
    let answer = answer.map_err(|_| format!("no answer within {} s", ANSWER_MAX.as_secs()))?;
    Ok(Box::pin(BodyReader::new(answer.map_err(|error| error.to_string())?.into_body())))
}
