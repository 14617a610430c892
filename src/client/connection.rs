//! Pooled connections over a unix socket or TLS.

use std::error::Error as _;
use std::fmt;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::header::{HOST, HeaderMap, HeaderValue};
use hyper::http::uri::{Authority, Scheme};
use hyper::{Method, Request, Response, StatusCode, Uri};
use hyper_util::client::legacy;
use hyper_util::rt::TokioExecutor;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncRead, AsyncReadExt as _};

use super::connector::{Connector, DaemonAddress, NotConnected};
use super::error::ClientError;
use seedbed_api::Envelope;
use seedbed_model::{HintReader, decode};

/// The body of a request.
pub type Body = UnsyncBoxBody<Bytes, io::Error>;

/// A body from bytes.
pub fn body(bytes: Bytes) -> Body {
    Full::new(bytes).map_err(|never| match never {}).boxed_unsync()
}

/// A body from a file or another stream, which is read while it is sent.
pub fn reader_body(reader: impl AsyncRead + Send + Unpin + 'static) -> Body {
    let chunks = futures_util::stream::try_unfold(reader, |mut reader| async move {
        let mut chunk = BytesMut::with_capacity(CHUNK_BYTES);
        let read = reader.read_buf(&mut chunk).await?;
        Ok((read > 0).then(|| (Frame::data(chunk.freeze()), reader)))
    });
    BodyExt::boxed_unsync(StreamBody::new(chunks))
}

const CHUNK_BYTES: usize = 256 << 10;

/// The largest number of idle connections.
const KEPT: usize = 16;
/// The longest time that an idle connection is kept. An older one may be dead.
const IDLE_MAX: Duration = Duration::from_secs(30);
pub(super) struct ConnectionPool {
    server: Arc<DaemonAddress>,
    client: legacy::Client<Connector, Body>,
}

/// A complete response.
#[derive(Debug)]
pub struct BufferedResponse {
    /// The HTTP status.
    pub status: StatusCode,
    /// The headers, such as `ETag` and `Location`.
    pub headers: HeaderMap,
    /// The body.
    pub body: Bytes,
    target: String,
}

impl BufferedResponse {
    /// The metadata in the envelope.
    ///
    /// # Errors
    /// When the body is no envelope with metadata of this type.
    pub fn metadata<T: DeserializeOwned>(&self) -> Result<T, ClientError> {
        let envelope: Envelope<serde_json::Value> = self.parsed()?;
        decode::value(&envelope.metadata.unwrap_or_default()).map_err(|cause| self.unusable(cause))
    }

    /// The same for a reply that may be large. As a [`serde_json::Value`] it would take many times the memory of its text.
    pub(super) fn large_metadata<T: DeserializeOwned>(&self) -> Result<T, ClientError> {
        let missing = || self.unusable(serde::de::Error::missing_field("metadata"));
        self.parsed::<Envelope<T>>()?.metadata.ok_or_else(missing)
    }

    /// The path of the operation, if the response has one.
    pub fn operation(&self) -> Option<String> {
        let envelope: Envelope<serde_json::Value> = self.parsed().ok()?;
        (!envelope.operation.is_empty()).then_some(envelope.operation)
    }

    /// The value of a header.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).and_then(|value| value.to_str().ok())
    }

    pub(super) fn checked(self) -> Result<Self, ClientError> {
        if self.status.is_success() {
            return Ok(self);
        }
        let status = self.status.as_u16();
        let Ok(envelope) = self.parsed::<Envelope<serde_json::Value>>() else {
            let message = format!("{} answered with HTTP status {status}", self.target);
            return Err(ClientError::Api { status, message, findings: Vec::new() });
        };
        let findings = envelope.metadata.and_then(|mut metadata| metadata.get_mut("findings").map(|list| list.take()));
        let findings = findings.and_then(|list| decode::value(&list).ok()).unwrap_or_default();
        Err(ClientError::Api { status, message: envelope.error, findings })
    }

    fn parsed<T: DeserializeOwned>(&self) -> Result<T, ClientError> {
        serde_json::from_slice(&self.body).map_err(|cause| self.unusable(cause))
    }

    fn unusable(&self, cause: serde_json::Error) -> ClientError {
        ClientError::Protocol { target: self.target.clone(), cause: cause.to_string() }
    }
}

impl ConnectionPool {
    pub(super) fn new(server: DaemonAddress) -> Self {
        Self::keeping(server, KEPT)
    }

    /// A pool that keeps so many idle connections. Unless that is none, it may also open one ahead of its first request.
    pub(super) fn keeping(server: DaemonAddress, kept: usize) -> Self {
        let server = Arc::new(server);
        let client = legacy::Client::builder(TokioExecutor::new())
            .pool_idle_timeout(IDLE_MAX)
            .pool_max_idle_per_host(kept)
            .build(Connector(Arc::clone(&server)));
        Self { server, client }
    }

    pub(super) fn server(&self) -> &DaemonAddress {
        &self.server
    }

    pub(super) fn socket(&self) -> Option<&Path> {
        match &*self.server {
            DaemonAddress::Unix(path, _) => Some(path),
            DaemonAddress::Https { .. } => None,
        }
    }

    /// Sends a request and reads the complete response.
    pub(super) async fn exchange(&self, request: Request<Body>) -> Result<BufferedResponse, ClientError> {
        self.whole(self.open(request).await?).await
    }

    /// Reads a response to its end.
    pub(super) async fn whole(&self, response: Response<Incoming>) -> Result<BufferedResponse, ClientError> {
        let (head, body) = response.into_parts();
        let body = body.collect().await.map_err(|error| self.broken(&error))?.to_bytes();
        Ok(BufferedResponse { status: head.status, headers: head.headers, body, target: self.to_string() })
    }

    /// Sends a request and returns the response before its body, which may also switch to another protocol.
    pub(super) async fn open(&self, request: Request<Body>) -> Result<Response<Incoming>, ClientError> {
        let (mut head, sent) = request.into_parts();
        let host = match &*self.server {
            DaemonAddress::Unix(..) => "localhost",
            DaemonAddress::Https { address, .. } => address,
        };
        head.headers.insert(HOST, HeaderValue::from_str(host).map_err(|cause| self.protocol(&cause.to_string()))?);
        // The daemon writes the commands in its messages for this reader.
        if let Some(reader) = HintReader::current().to_header().and_then(|value| HeaderValue::from_bytes(&value).ok()) {
            head.headers.insert(HintReader::HEADER, reader);
        }
        // The pool keeps connections by these two. They are not sent.
        let mut uri = head.uri.into_parts();
        (uri.scheme, uri.authority) = (Some(Scheme::HTTP), Some(Authority::from_static("daemon")));
        head.uri = Uri::from_parts(uri).map_err(|cause| self.protocol(&cause.to_string()))?;
        let again = (head.method == Method::GET).then(|| head.clone());
        let response = match (self.client.request(Request::from_parts(head, sent)).await, again) {
            // The daemon may have closed an idle connection at this moment. Only reads are safe to repeat.
            (Err(error), Some(head)) if !error.is_connect() => {
                self.client.request(Request::from_parts(head, body(Bytes::new()))).await
            }
            (response, _) => response,
        };
        response.map_err(|error| {
            NotConnected::cause_of(&error)
                .unwrap_or_else(|| self.protocol(&error.source().unwrap_or(&error).to_string()))
        })
    }

    fn broken(&self, error: &hyper::Error) -> ClientError {
        self.protocol(&error.to_string())
    }

    fn protocol(&self, cause: &str) -> ClientError {
        ClientError::Protocol { target: self.to_string(), cause: cause.to_owned() }
    }
}

impl fmt::Display for ConnectionPool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &*self.server {
            DaemonAddress::Unix(path, _) => write!(f, "the daemon at `{}`", path.display()),
            DaemonAddress::Https { address, .. } => write!(f, "`{address}`"),
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt as _;
    use tokio::net::UnixListener;

    use super::*;

    /// Answers the first request of each connection and hangs up at the second.
    async fn serve_one_each(listener: UnixListener) {
        loop {
            let (mut stream, _) = listener.accept().await.expect("a connection");
            let mut asked = [0; 4096];
            assert!(stream.read(&mut asked).await.expect("a request") > 0);
            stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}").await.expect("an answer");
            assert!(stream.read(&mut asked).await.expect("a second request") > 0);
        }
    }

    #[tokio::test]
    async fn the_client_of_a_foreign_socket_opens_no_connection_that_stays_silent() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("unix.socket");
        let listener = UnixListener::bind(&path).expect("a socket");
        // As LXD does, it accepts the next connection only after the first bytes of this one.
        let server = tokio::spawn(async move {
            loop {
                let (mut stream, _) = listener.accept().await.expect("a connection");
                let mut request = [0; 4096];
                let mut length = stream.read(&mut request).await.expect("a request");
                tokio::spawn(async move {
                    while length > 0 {
                        stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}").await.expect("an answer");
                        length = stream.read(&mut request).await.unwrap_or(0);
                    }
                });
            }
        });
        let get = async |client: &crate::Client| {
            client
                .with_timeout(Duration::from_secs(10))
                .send(Method::GET, "/1.0", Bytes::new())
                .await
                .expect("an answer");
        };
        // A pool has a spare connection when one request ends while another connects.
        for delay in 0..20 {
            let client = crate::Client::foreign_unix(&path);
            let later = async {
                for _ in 0..delay {
                    tokio::task::yield_now().await;
                }
                get(&client).await;
            };
            tokio::join!(get(&client), later);
            get(&crate::Client::foreign_unix(&path)).await;
        }
        server.abort();
    }

    #[tokio::test]
    async fn what_only_reads_is_asked_again_when_a_kept_connection_dies_and_the_rest_fails() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("unix.socket");
        let server = tokio::spawn(serve_one_each(UnixListener::bind(&path).expect("a socket")));
        let connections = ConnectionPool::new(DaemonAddress::Unix(path, None));
        let ask = |method: Method| {
            let request = Request::builder().method(method).uri("/1.0").body(body(Bytes::new())).expect("a request");
            connections.exchange(request)
        };
        ask(Method::GET).await.expect("an answer");
        ask(Method::GET).await.expect("an answer over a new connection");
        let failed = ask(Method::POST).await.expect_err("nobody knows whether it was done");
        assert!(matches!(failed, ClientError::Protocol { .. }), "{failed}");
        server.abort();
    }
}
