//! The typed HTTP client: over the unix socket, or over HTTPS with a pinned certificate.

mod body_reader;
mod calls;
mod connection;
mod connector;
mod download;
mod error;
mod external;
mod missing;
mod no_proxy;
mod proxy;
pub mod signature;
mod tls;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use hyper::body::Incoming;
use hyper::header::{CONNECTION, HeaderValue, SEC_WEBSOCKET_ACCEPT, SEC_WEBSOCKET_KEY, SEC_WEBSOCKET_VERSION, UPGRADE};
use hyper::{Method, StatusCode};
use serde::Serialize;
use serde::de::DeserializeOwned;

pub use body_reader::BodyReader;
pub use calls::{Force, Waited};
pub use connection::{Body, BufferedResponse, body, reader_body};
pub use connector::detect_dead_peer;
pub use download::{DownloadError, Downloader};
pub use error::ClientError;
pub use external::{ExternalServer, ExternalServerError};
pub use proxy::ForwardProxy;
pub use tls::fetch_member_certificate;
pub use tls::{Identity, crypto_provider, der_of, fetch_certificate, fingerprint, pem_of};

use seedbed_api::{Socket, client_socket, paths, websocket_accept, websocket_key};
use seedbed_model::{Outdated, decode};

use connection::ConnectionPool;
use connector::DaemonAddress;

/// The client of one daemon. It has a pool of connections, which clones share.
#[derive(Clone)]
pub struct Client {
    connections: Arc<ConnectionPool>,
    timeout: Option<Duration>,
    listener: Option<Listener>,
    /// The fingerprint of the certificate that it presents.
    fingerprint: Option<Arc<str>>,
    /// Whether it adds the name to the error for a missing object.
    names_missing: bool,
}

/// Called for each response, with the reason when it is outdated.
type Listener = Arc<dyn Fn(Option<Outdated>) + Send + Sync>;

impl Client {
    fn on(connections: ConnectionPool, fingerprint: Option<Arc<str>>) -> Self {
        Self { connections: Arc::new(connections), timeout: None, listener: None, fingerprint, names_missing: false }
    }

    /// A client for the daemon on this socket.
    pub fn unix(path: impl Into<PathBuf>) -> Self {
        Self::on(ConnectionPool::new(DaemonAddress::Unix(path.into(), None)), None)
    }

    /// A client for a socket that may be LXD's or Incus's. It makes a connection for each request.
    ///
    /// These servers wait for the first bytes of a connection before they accept the next. A spare connection of a pool sends
    /// none, and would block the socket for all its users.
    pub fn foreign_unix(path: impl Into<PathBuf>) -> Self {
        Self::foreign_unix_with_hint(path, "the daemon of this socket is not running: start it")
    }

    /// The same with the hint for when no daemon listens on the socket.
    pub fn foreign_unix_with_hint(path: impl Into<PathBuf>, hint: &'static str) -> Self {
        Self::on(ConnectionPool::keeping(DaemonAddress::Unix(path.into(), Some(hint)), 0), None)
    }

    /// A client for the daemon at `host:port`, which must present exactly this certificate (PEM).
    ///
    /// # Errors
    /// When a certificate or key is not readable.
    pub fn https(address: &str, pinned: &str, identity: Option<&Identity>) -> Result<Self, ClientError> {
        let config = tls::client_config(pinned, identity)?;
        let target = DaemonAddress::https(address, tls::server_name(address), config, pinned);
        let fingerprint = identity.map(|identity| identity.fingerprint().into());
        Ok(Self::on(ConnectionPool::new(target), fingerprint))
    }

    /// A client for `host:port` with any certificate that an authority of this machine has issued for that host.
    ///
    /// # Errors
    /// When the machine has no authorities, or the key is not usable.
    pub fn https_by_authority(address: &str, identity: &Identity) -> Result<Self, ClientError> {
        let cause = "there are none (Debian package ca-certificates, or SSL_CERT_FILE)".to_owned();
        let roots = external::roots("")
            .or(Err(ClientError::Certificate { what: "the certificate authorities of this machine", cause }))?;
        let config = tls::vouched_config(roots, identity)?;
        let target = DaemonAddress::https(address, tls::server_name(address), config, "");
        let fingerprint = Some(identity.fingerprint().into());
        Ok(Self::on(ConnectionPool::new(target), fingerprint))
    }

    /// A client for the member at `host:port`, which must present exactly its own certificate (PEM), not the shared
    /// one.
    ///
    /// # Errors
    /// When a certificate or key is not readable.
    pub fn to_member(address: &str, own: &str, identity: &Identity) -> Result<Self, ClientError> {
        let config = tls::client_config(own, Some(identity))?;
        let target = DaemonAddress::https(address, tls::member_name(), config, own);
        let fingerprint = Some(identity.fingerprint().into());
        Ok(Self::on(ConnectionPool::new(target), fingerprint))
    }

    /// For HTTPS: the address, and the certificate that this client was made with, which is empty for the authorities.
    pub fn first_pin(&self) -> Option<(&str, &str)> {
        let DaemonAddress::Https { address, first_pin, .. } = self.connections.server() else { return None };
        Some((address, first_pin))
    }

    /// For HTTPS: a separate client with the same address and identity, which accepts only this certificate.
    pub fn with_pin(&self, pinned: &str) -> Option<Self> {
        let DaemonAddress::Https { address, name, config, .. } = self.connections.server() else { return None };
        let target = DaemonAddress::https(address, name.clone(), tls::repinned(&config.lock(), pinned)?, pinned);
        Some(Self::on(ConnectionPool::new(target), self.fingerprint.clone()))
    }

    /// For HTTPS: lets new connections of this client and its clones accept only this certificate. Returns whether they do.
    pub fn repin(&self, pinned: &str) -> bool {
        let DaemonAddress::Https { config, .. } = self.connections.server() else { return false };
        let mut config = config.lock();
        let Some(repinned) = tls::repinned(&config, pinned) else { return false };
        *config = repinned;
        true
    }

    /// The same client with a time limit for every response.
    #[must_use]
    pub fn with_timeout(&self, timeout: Duration) -> Self {
        Self { timeout: Some(timeout), ..self.clone() }
    }

    /// The same client with a listener, which is called for each response with the reason when it is outdated.
    #[must_use]
    pub fn with_listener(self, listener: impl Fn(Option<Outdated>) + Send + Sync + 'static) -> Self {
        Self { listener: Some(Arc::new(listener)), ..self }
    }

    /// The same client for people: an error such as `Profile not found` also has the name.
    #[must_use]
    pub fn naming_missing_objects(self) -> Self {
        Self { names_missing: true, ..self }
    }

    /// The fingerprint of the certificate that this client presents, if it has one.
    pub fn fingerprint(&self) -> Option<&str> {
        self.fingerprint.as_deref()
    }

    /// The socket of this client, if it uses one.
    pub fn socket(&self) -> Option<&Path> {
        self.connections.socket()
    }

    /// Sends a `GET` and returns the metadata.
    ///
    /// # Errors
    /// See [`ClientError`], as for all calls.
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, ClientError> {
        self.send(Method::GET, path, Bytes::new()).await?.metadata()
    }

    /// Sends a `POST` and returns the metadata.
    #[expect(clippy::missing_errors_doc, reason = "see `get`")]
    pub async fn post<T: DeserializeOwned>(&self, path: &str, body: &impl Serialize) -> Result<T, ClientError> {
        self.send(Method::POST, path, json(body)?).await?.metadata()
    }

    /// Sends a `PUT` and returns the metadata.
    #[expect(clippy::missing_errors_doc, reason = "see `get`")]
    pub async fn put<T: DeserializeOwned>(&self, path: &str, body: &impl Serialize) -> Result<T, ClientError> {
        self.send(Method::PUT, path, json(body)?).await?.metadata()
    }

    /// Sends a `PATCH` and returns the metadata.
    #[expect(clippy::missing_errors_doc, reason = "see `get`")]
    pub async fn patch<T: DeserializeOwned>(&self, path: &str, body: &impl Serialize) -> Result<T, ClientError> {
        self.send(Method::PATCH, path, json(body)?).await?.metadata()
    }

    /// Sends a `DELETE` and returns the metadata.
    #[expect(clippy::missing_errors_doc, reason = "see `get`")]
    pub async fn delete<T: DeserializeOwned>(&self, path: &str) -> Result<T, ClientError> {
        self.send(Method::DELETE, path, Bytes::new()).await?.metadata()
    }

    /// Sends a request and returns the complete response. Errors of the API are errors here.
    #[expect(clippy::missing_errors_doc, reason = "see `get`")]
    pub async fn send(&self, method: Method, path: &str, body: Bytes) -> Result<BufferedResponse, ClientError> {
        self.send_matching(method, path, body, None).await
    }

    /// The same with `If-Match`.
    #[expect(clippy::missing_errors_doc, reason = "see `get`")]
    pub async fn send_matching(
        &self,
        method: Method,
        path: &str,
        body: Bytes,
        etag: Option<&str>,
    ) -> Result<BufferedResponse, ClientError> {
        let mut request = hyper::Request::builder().method(method).uri(path);
        request = request.header("content-type", "application/json");
        if let Some(etag) = etag {
            request = request.header("if-match", etag);
        }
        let request = request.body(connection::body(body.clone())).map_err(|cause| ClientError::Protocol {
            target: self.connections.to_string(),
            cause: cause.to_string(),
        })?;
        let answer = self.exchange(request).await?.checked();
        answer.map_err(|error| if self.names_missing { missing::with_name(error, path, &body) } else { error })
    }

    /// Sends a raw request and returns the complete response, whatever its status.
    pub fn exchange(&self, request: hyper::Request<Body>) -> BoxFuture<'_, Result<BufferedResponse, ClientError>> {
        Box::pin(self.exchange_now(request))
    }

    async fn exchange_now(&self, request: hyper::Request<Body>) -> Result<BufferedResponse, ClientError> {
        let answer = match self.timeout {
            None => self.connections.exchange(request).await,
            Some(limit) => match tokio::time::timeout(limit, self.connections.exchange(request)).await {
                Ok(answer) => answer,
                Err(_) => Err(ClientError::Timeout { target: self.connections.to_string(), limit }),
            },
        }?;
        if let Some(listener) = &self.listener {
            listener(answer.header(paths::OUTDATED).and_then(|text| decode::text(text).ok()));
        }
        Ok(answer)
    }

    /// Sends a raw request, whose body may be a stream, and returns the complete response. Errors of the API are errors
    /// here.
    #[expect(clippy::missing_errors_doc, reason = "see `get`")]
    pub async fn upload(&self, request: hyper::Request<Body>) -> Result<BufferedResponse, ClientError> {
        self.exchange(request).await?.checked()
    }

    /// Sends a raw request, and returns the response before its body, which is read as it comes. Errors of the API are
    /// errors here.
    #[expect(clippy::missing_errors_doc, reason = "see `get`")]
    pub async fn download(&self, request: hyper::Request<Body>) -> Result<hyper::Response<Incoming>, ClientError> {
        let response = self.open(request).await?;
        if !response.status().is_success() {
            self.connections.whole(response).await?.checked()?;
            let cause = "its response lacks the requested data".to_owned();
            return Err(ClientError::Protocol { target: self.connections.to_string(), cause });
        }
        Ok(response)
    }

    /// Sends a raw request with streamed bodies, which may also switch to another protocol (`Upgrade`). Only connecting
    /// has a time limit.
    #[expect(clippy::missing_errors_doc, reason = "see `get`")]
    pub async fn open(&self, request: hyper::Request<Body>) -> Result<hyper::Response<Incoming>, ClientError> {
        self.boxed_open(request).await
    }

    fn boxed_open(
        &self,
        request: hyper::Request<Body>,
    ) -> BoxFuture<'_, Result<hyper::Response<Incoming>, ClientError>> {
        Box::pin(self.connections.open(request))
    }

    /// Opens a websocket.
    #[expect(clippy::missing_errors_doc, reason = "see `get`")]
    pub async fn websocket(&self, path: &str) -> Result<Socket, ClientError> {
        let unusable = |cause: String| ClientError::Protocol { target: self.connections.to_string(), cause };
        let key = websocket_key();
        let request = hyper::Request::builder()
            .uri(path)
            .header(CONNECTION, "Upgrade")
            .header(UPGRADE, "websocket")
            .header(SEC_WEBSOCKET_VERSION, "13")
            .header(SEC_WEBSOCKET_KEY, &key);
        let request = request.body(connection::body(Bytes::new())).map_err(|cause| unusable(cause.to_string()))?;
        let mut response = self.open(request).await?;
        if response.status() != StatusCode::SWITCHING_PROTOCOLS {
            self.connections.whole(response).await?.checked()?;
            return Err(unusable("it did not open a websocket".to_owned()));
        }
        let accepted = response.headers().get(SEC_WEBSOCKET_ACCEPT).map(HeaderValue::as_bytes);
        if accepted != Some(websocket_accept(key.as_bytes()).as_bytes()) {
            return Err(unusable("its websocket handshake belongs to another request".to_owned()));
        }
        let upgraded = hyper::upgrade::on(&mut response).await.map_err(|cause| unusable(cause.to_string()))?;
        Ok(client_socket(upgraded).await)
    }
}

fn json(body: &impl Serialize) -> Result<Bytes, ClientError> {
    serde_json::to_vec(body).map(Bytes::from).map_err(|cause| ClientError::Protocol {
        target: "this program".to_owned(),
        cause: format!("a request cannot be written as JSON: {cause}"),
    })
}
