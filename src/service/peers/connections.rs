//! Connections to other members. Each kind of traffic has its own, so that none waits for another, and those of the
//! store only use the threads of Raft.

use std::collections::HashMap;
use std::sync::Arc;

use hyper::body::Incoming;
use hyper::header::{HeaderValue, InvalidHeaderValue};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::address_change::AddressChange;
use super::{headers, request_origin};
use crate::access::credentials::Credentials;
use crate::access::trust::Trust;
use seedbed_api::ApiError;
use seedbed_client::{Body, Client, ClientError};
use seedbed_store::Peer;

/// The header with the original caller of a forwarded request.
pub const ON_BEHALF: &str = "x-seedbed-on-behalf-of";

/// The use of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Channel {
    /// Forwarded requests, and requests between members.
    Calls,
    /// Raft's entries and heartbeats.
    Append,
    /// Raft's elections.
    Raft,
    /// Proposals and read-index requests of followers for the leader.
    Store,
    /// Snapshots.
    Snapshot,
    /// Liveness reports.
    Liveness,
    /// Events.
    Events,
}

/// A request to another member. Its body is streamed.
pub type PeerRequest = hyper::Request<Body>;

/// The response of another member. Its body is streamed.
pub type PeerResponse = hyper::Response<Incoming>;

/// The clients for other members, by address and use.
pub struct Peers {
    credentials: Arc<Credentials>,
    trust: Arc<Trust>,
    clients: Mutex<HashMap<(String, Channel), PinnedClient>>,
    /// Members that are called at another address than that in their record.
    pub address_changes: watch::Sender<Vec<AddressChange>>,
    /// Whether this daemon serves a copy for inspection, which never calls the real members.
    pub is_isolated: bool,
}

/// A client and the certificate that it requires.
struct PinnedClient {
    certificate: String,
    client: Client,
}

impl Peers {
    /// No connections yet.
    pub fn new(credentials: Arc<Credentials>, trust: Arc<Trust>, is_isolated: bool) -> Self {
        Self {
            credentials,
            trust,
            clients: Mutex::new(HashMap::new()),
            address_changes: watch::Sender::default(),
            is_isolated,
        }
    }

    /// The address of a member of the Raft group. A new one is in its record first, and reaches Raft later.
    pub fn address_of(&self, peer: &Peer) -> String {
        self.trust.moved_to(peer).unwrap_or_else(|| peer.address.clone())
    }

    /// Whether the certificate of a member is that of the cluster, as with the founder of a cluster of format 0.
    pub fn has_shared_certificate(&self, peer: &Peer) -> bool {
        self.trust
            .certificate_at(&self.address_of(peer))
            .is_some_and(|it| it == self.credentials.presented().certificate)
    }

    /// The client for the member at an address. The member must present its own certificate, because removed members
    /// may still have the key of the shared one.
    ///
    /// # Errors
    /// 503 when no member with this address is known.
    pub fn client(&self, address: &str, channel: Channel) -> Result<Client, ApiError> {
        if self.is_isolated {
            return Err(ApiError::unavailable("this is a copy of a backup: it does not call the members"));
        }
        let unknown = || ApiError::unavailable(format!("no member is known here at {address} yet; try again"));
        let certificate = self.trust.certificate_at(address).ok_or_else(unknown)?;
        let moved = self.address_changes.borrow().iter().find(|it| it.is_of(&certificate, address)).cloned();
        let address = moved.as_ref().map_or(address, |moved| moved.to.as_str());
        let mut clients = self.clients.lock();
        let key = (address.to_owned(), channel);
        if let Some(known) = clients.get(&key).filter(|known| known.certificate == certificate) {
            return Ok(known.client.clone());
        }
        let identity = self.credentials.identity()?;
        let client =
            Client::to_member(address, &certificate, &identity).map_err(|error| ApiError::failed(error.to_string()))?;
        clients.insert(key, PinnedClient { certificate, client: client.clone() });
        Ok(client)
    }

    /// Closes all connections, because certificates have changed.
    pub fn forget(&self) {
        self.clients.lock().clear();
    }

    /// Closes the connections to an address that may belong to another member now.
    pub fn close_address(&self, address: &str) {
        let mut clients = self.clients.lock();
        clients.retain(|(kept, _), _| kept != address);
    }

    /// Forwards a request in the name of `by`, with its end-to-end headers. Both bodies are streamed.
    ///
    /// # Errors
    /// Why there is no response, and whether the request may have arrived.
    pub async fn forward(
        &self,
        address: &str,
        by: &str,
        mut request: PeerRequest,
    ) -> Result<PeerResponse, ForwardError> {
        let client = self.client(address, Channel::Calls)?;
        let unusable = |cause: InvalidHeaderValue| ApiError::failed(format!("cannot pass the request on: {cause}"));
        let mut headers = headers::of_request(request.headers());
        headers.insert(ON_BEHALF, HeaderValue::from_str(by).map_err(unusable)?);
        if let Some(from) = request_origin::header() {
            headers.insert(request_origin::HEADER, HeaderValue::from_str(&from).map_err(unusable)?);
        }
        *request.headers_mut() = headers;
        client.open(request).await.map_err(ForwardError::Failed)
    }
}

/// Why a forwarded request has no response.
#[derive(Debug)]
pub enum ForwardError {
    /// The connection failed, or the member did not respond.
    Failed(ClientError),
    /// The member is no longer the leader, or has gone offline.
    Lost,
    /// It could not be sent.
    Unsent(ApiError),
}

impl ForwardError {
    /// Whether the other member may have received the request.
    pub fn was_sent(&self) -> bool {
        match self {
            Self::Failed(error) => !matches!(
                error,
                ClientError::Unreachable { .. } | ClientError::WrongCertificate { .. } | ClientError::NoDaemon { .. }
            ),
            Self::Lost => true,
            Self::Unsent(_) => false,
        }
    }
}

impl From<ApiError> for ForwardError {
    fn from(error: ApiError) -> Self {
        Self::Unsent(error)
    }
}

impl From<ForwardError> for ApiError {
    fn from(result: ForwardError) -> Self {
        match result {
            ForwardError::Failed(error) => unreachable(error),
            ForwardError::Unsent(error) => error,
            ForwardError::Lost => Self::unavailable(
                "the leader has changed or gone offline during this request: whether it was done is unknown; check that, and \
                 try again",
            ),
        }
    }
}

/// The API error when another member does not respond.
pub fn unreachable(error: ClientError) -> ApiError {
    match error {
        ClientError::Api { status, message, findings } => ApiError::new(status, message).with_findings(findings),
        ClientError::NoDaemon { .. }
        | ClientError::Unreachable { .. }
        | ClientError::WrongCertificate { .. }
        | ClientError::Certificate { .. }
        | ClientError::Timeout { .. }
        | ClientError::Protocol { .. } => ApiError::unavailable(error.to_string()),
    }
}
