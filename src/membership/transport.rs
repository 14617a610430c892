//! Raft's transport to the other members: HTTPS requests on persistent connections.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use axum::http::{Method, Request};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;

use crate::routes::raft::{SNAPSHOT, TO, TO_CONVERTED};
use seedbed_api::internal;
use seedbed_client::{Body, BufferedResponse, ClientError, body, reader_body};
use seedbed_host::task;
use seedbed_service::{Channel, Peers};
use seedbed_store::{BoxFuture, Peer, Rpc, Transport, TransportError};

/// An exchange goes on for so long when its caller has given up, so that the next call finds an open connection. On a
/// slow link or a busy machine, the time of one heartbeat or vote is never enough for TCP, TLS and the request.
const EXCHANGE_LIMIT_MIN: Duration = Duration::from_secs(2);

/// The transport of this daemon's stores.
pub struct HttpsTransport {
    peers: Arc<Peers>,
}

impl HttpsTransport {
    /// A transport that uses these connections.
    pub fn new(peers: Arc<Peers>) -> Self {
        Self { peers }
    }

    fn post(&self, path: &str, to: &Peer) -> axum::http::request::Builder {
        let header = if self.peers.has_shared_certificate(to) { TO_CONVERTED } else { TO };
        Request::builder().method(Method::POST).uri(path).header(header, to.id.to_string())
    }

    async fn send(
        &self,
        to: Peer,
        line: Channel,
        request: Result<Request<Body>, axum::http::Error>,
        limit: Duration,
    ) -> Result<Bytes, TransportError> {
        let failed = |detail: String| TransportError::Failed(detail);
        let client = self.peers.client(&self.peers.address_of(&to), line).map_err(|error| failed(error.message))?;
        let request = request.map_err(|cause| failed(cause.to_string()))?;
        let client = client.with_timeout(limit.max(EXCHANGE_LIMIT_MIN));
        let exchange = async move { client.exchange(request).await };
        let answer = if limit < EXCHANGE_LIMIT_MIN {
            let ended =
                tokio::time::timeout(limit, task::spawn(exchange)).await.map_err(|_| TransportError::Timeout)?;
            ended.map_err(|cause| TransportError::Unreachable(cause.to_string()))?
        } else {
            exchange.await
        };
        match answer {
            Ok(answer) if answer.status.is_success() => Ok(answer.body),
            Ok(answer) => Err(failed(text_of(&answer))),
            Err(ClientError::Timeout { .. }) => Err(TransportError::Timeout),
            Err(error) => Err(TransportError::Unreachable(error.to_string())),
        }
    }
}

impl Transport for HttpsTransport {
    fn call(&self, to: &Peer, rpc: Rpc, bytes: Bytes, limit: Duration) -> BoxFuture<'_, Result<Bytes, TransportError>> {
        let line = match rpc {
            Rpc::Append => Channel::Append,
            Rpc::Snapshot => Channel::Snapshot,
            Rpc::Submit | Rpc::ReadIndex => Channel::Store,
            Rpc::Vote | Rpc::PreVote | Rpc::TransferLeader => Channel::Raft,
        };
        let request = self.post(&format!("{}/{}", internal::RAFT, rpc.as_path()), to).body(body(bytes));
        Box::pin(self.send(to.clone(), line, request, limit))
    }

    fn send_snapshot(
        &self,
        to: &Peer,
        header: Bytes,
        file: PathBuf,
        limit: Duration,
    ) -> BoxFuture<'_, Result<Bytes, TransportError>> {
        let to = to.clone();
        Box::pin(async move {
            let content = open(&file).await?;
            let request = self.post(internal::RAFT_SNAPSHOT, &to).header(SNAPSHOT, STANDARD.encode(&header));
            self.send(to, Channel::Snapshot, request.body(content), limit).await
        })
    }
}

async fn open(path: &Path) -> Result<Body, TransportError> {
    let file = tokio::fs::File::open(path).await;
    file.map(reader_body)
        .map_err(|cause| TransportError::Unreachable(format!("cannot read `{}`: {cause}", path.display())))
}

fn text_of(answer: &BufferedResponse) -> String {
    let envelope: Option<serde_json::Value> = serde_json::from_slice(&answer.body).ok();
    let text = envelope.and_then(|envelope| Some(envelope.get("error")?.as_str()?.to_owned()));
    text.unwrap_or_else(|| format!("HTTP status {}", answer.status.as_u16()))
}
