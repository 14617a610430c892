//! One transfer of increments, as the receiver asks for it.

use std::collections::BTreeSet;
use std::time::Duration;

use seedbed_host::replication::{PieceReceiver, ReplicaContent, WantedVolume};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::timeout;

use seedbed_api::{ApiError, internal};
use seedbed_client::{BodyReader, Client};
use seedbed_host::{DesiredVolume, Host, HostError, StepContext, VolumeId};
use seedbed_model::{Key, MemberName, ReasonCode};
use seedbed_service::{Channel, Peers, Replica};

/// The time limit until the sender begins to answer.
const ANSWER_MAX: Duration = Duration::from_secs(90);
/// The same when it shuts an instance down first, which may take an hour.
const LAST_ANSWER_MAX: Duration = Duration::from_secs(3700);

/// The request for increments.
#[derive(Serialize, Deserialize)]
pub struct IncrementRequest {
    pub volumes: Vec<WantedVolume>,
    /// The container to freeze for the capture. Only a standby names one.
    pub container: Option<String>,
    /// For the last increment of a move, the object that moves. Its users are shut down first.
    pub leaving: Option<Key>,
    /// Whether the replicas are about to replace the volumes. No other container may then be able to write to those.
    #[serde(default)]
    pub is_switchover: bool,
}

impl IncrementRequest {
    /// Asks for what the replicas `own` lack of the sender's `volumes`.
    pub async fn new(host: &Host, volumes: &[DesiredVolume], own: &[VolumeId]) -> Result<Self, HostError> {
        let mut wanted = Vec::new();
        for (volume, own) in volumes.iter().zip(own) {
            let (pieces, format) = (host.replicas.pieces(own).await?, host.replicas.format(&own.pool));
            wanted.push(WantedVolume { volume: volume.clone(), pieces, format, receiver: PieceReceiver::default() });
        }
        Ok(Self { volumes: wanted, container: None, leaving: None, is_switchover: false })
    }

    /// The same request for everything.
    pub fn without_bases(mut self) -> Self {
        self.volumes.iter_mut().for_each(|it| it.pieces = BTreeSet::new());
        self
    }
}

/// The client for a member.
pub fn client(replica: &Replica, peers: &Peers, member: &MemberName, channel: Channel) -> Result<Client, ApiError> {
    peers.client(replica.member(member)?.spec.text("address"), channel)
}

/// Fetches increments into the replicas `own`.
pub async fn fetch(
    (host, replica, peers): (&Host, &Replica, &Peers),
    (from, request): (&MemberName, &IncrementRequest),
    own: &[VolumeId],
    context: &StepContext,
) -> Result<Vec<ReplicaContent>, HostError> {
    let broken =
        |cause: String| HostError::transient(format!("get the changes from {from}"), ReasonCode::TransferBroken, cause);
    let client = client(replica, peers, from, Channel::Calls).map_err(|error| broken(error.message))?;
    let limit = if request.leaving.is_some() { LAST_ANSWER_MAX } else { ANSWER_MAX };
    let body = seedbed_client::body(json!(request).to_string().into());
    let request = hyper::Request::post(internal::INCREMENTS).body(body).map_err(|cause| broken(cause.to_string()))?;
    let answer = timeout(limit, client.download(request)).await;
    let answer = answer.map_err(|_| broken(format!("no answer within {} s", limit.as_secs())))?;
    let stream = BodyReader::new(answer.map_err(|error| broken(error.to_string()))?.into_body());
    host.replicas.receive(own, Box::pin(stream), context).await
}
