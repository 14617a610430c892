//! Requests a volume from the member that has it, for a move or a copy.

use std::sync::Arc;
use std::time::Duration;

use hyper::Request;
use hyper::body::Bytes;
use serde_json::json;
use tokio::time::timeout;

use super::connections::{Channel, Peers};
use crate::error::store_failed;
use crate::replica::Replica;
use seedbed_api::{ApiError, internal};
use seedbed_client::{self as client, BodyReader};
use seedbed_host::transfer::{RemoteVolume, VolumePeers};
use seedbed_host::{ByteStream, HostError, HostFuture};
use seedbed_kinds::follow_up::FollowUp;
use seedbed_model::{Assignment, MemberName, Object, ReasonCode};

/// The time limit until a member begins to answer. It may be sending the same volume to another one.
const ANSWER_MAX: Duration = Duration::from_secs(60);

/// The volumes of the other members.
pub struct MemberVolumes {
    /// The replica, which knows who has a volume.
    pub replica: Arc<Replica>,
    /// The connections to the members.
    pub peers: Arc<Peers>,
}

impl VolumePeers for MemberVolumes {
    fn open<'a>(&'a self, volume: &'a RemoteVolume) -> HostFuture<'a, ByteStream> {
        Box::pin(async move {
            let doing = format!("get the files of {}", volume.of);
            let missing = |cause: &str| HostError::transient(&doing, ReasonCode::SourceMissing, cause);
            let mut refusals = Vec::new();
            for member in holders(&self.replica, volume).map_err(|error| missing(&error.message))? {
                match open(self, &member, volume).await {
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
                .hinting("delete the object that was to receive them"),
                false => missing(&refusals.join("; ")),
            })
        })
    }
}

/// The object of a volume, unless it is gone or a later one has its name.
pub fn find(replica: &Replica, volume: &RemoteVolume) -> Result<Option<Object>, ApiError> {
    Ok(replica.store().get(&volume.of).map_err(store_failed)?.filter(|object| object.uid == volume.uid))
}

/// Whether an instance or a volume is moving away from this member.
pub fn is_leaving(replica: &Replica, object: &Object) -> Result<bool, ApiError> {
    if let Some(FollowUp::ReplacedBy(copy)) = FollowUp::of(&object.spec) {
        return Ok(replica.store().get(&copy).map_err(store_failed)?.is_some());
    }
    let own = object.placements.get(&replica.node().name);
    Ok(object.is_moving() && own.is_some_and(|own| own.assignment == Assignment::Withdrawn))
}

/// The other members that may have the volume.
fn holders(replica: &Replica, volume: &RemoteVolume) -> Result<Vec<MemberName>, ApiError> {
    let mut placements = find(replica, volume)?.map(|object| object.placements).unwrap_or_default();
    placements.remove(&replica.node().name);
    placements.retain(|_, placement| placement.assignment != Assignment::Lost);
    Ok(placements.into_keys().collect())
}

async fn open(members: &MemberVolumes, member: &MemberName, volume: &RemoteVolume) -> Result<ByteStream, String> {
    let record = members.replica.member(member).map_err(|error| error.message)?;
    let client = members.peers.client(record.spec.text("address"), Channel::Calls).map_err(|error| error.message)?;
    let request = Request::post(internal::VOLUMES).body(client::body(Bytes::from(json!(volume).to_string())));
    let answer = timeout(ANSWER_MAX, client.download(request.map_err(|cause| cause.to_string())?)).await;
    let answer = answer.map_err(|_| format!("no answer within {} s", ANSWER_MAX.as_secs()))?;
    Ok(Box::pin(BodyReader::new(answer.map_err(|error| error.to_string())?.into_body())))
}
