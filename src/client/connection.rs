//! Pooled connections over a unix socket or TLS.

use std::fmt;
use std::io;
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use futures_util::FutureExt as _;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::header::{HOST, HeaderMap, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use rustix::net::sockopt;
use rustls::pki_types::ServerName;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite};
use tokio::net::{TcpStream, UnixStream};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::error::ClientError;
use seedbed_api::Envelope;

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
/// The time limit for connecting. Members are close to each other.
const CONNECT_MAX: Duration = Duration::from_secs(2);
/// The time limit for the TLS handshake. A stopped process may still accept connections, but never responds.
const HANDSHAKE_MAX: Duration = Duration::from_secs(10);
/// A connection is probed after so much silence, and counts as dead after three probes without an answer.
const PROBE_AFTER: Duration = Duration::from_secs(5);

/// The server of a client.
pub(super) enum Target {
    Unix(PathBuf),
    Https { address: String, name: ServerName<'static>, config: Arc<rustls::ClientConfig> },
}

pub(super) struct ConnectionPool {
    target: Target,
    idle: Mutex<Vec<Idle>>,
}

/// An idle connection, and since when it is idle.
struct Idle {
    sender: SendRequest<Body>,
    since: Instant,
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
        serde_json::from_value(envelope.metadata.unwrap_or_default()).map_err(|cause| self.unusable(cause))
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
        let findings = findings.and_then(|list| serde_json::from_value(list).ok()).unwrap_or_default();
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
    pub(super) fn new(target: Target) -> Self {
        Self { target, idle: Mutex::new(Vec::new()) }
    }

    pub(super) fn socket(&self) -> Option<&Path> {
        match &self.target {
            Target::Unix(path) => Some(path),
            Target::Https { .. } => None,
        }
    }

    /// Sends a request and reads the complete response.
    pub(super) async fn exchange(&self, request: Request<Body>) -> Result<BufferedResponse, ClientError> {
        let (sender, response) = self.send(request).boxed().await?;
        let answer = self.whole(response).await?;
        self.put_idle(sender);
        Ok(answer)
    }

    /// Reads a response to its end.
    pub(super) async fn whole(&self, response: Response<Incoming>) -> Result<BufferedResponse, ClientError> {
        let (head, body) = response.into_parts();
        let body = body.collect().await.map_err(|error| self.broken(&error))?.to_bytes();
        Ok(BufferedResponse { status: head.status, headers: head.headers, body, target: self.to_string() })
    }

    /// Sends a request and returns the response before its body, which may also switch to another protocol.
    pub(super) async fn open(self: &Arc<Self>, request: Request<Body>) -> Result<Response<Incoming>, ClientError> {
        let (mut sender, response) = self.send(request).boxed().await?;
        let connections = Arc::clone(self);
        tokio::spawn(async move {
            // The connection is free for the next request when the response is complete.
            if sender.ready().await.is_ok() {
                connections.put_idle(sender);
            }
        });
        Ok(response)
    }

    async fn send(&self, mut request: Request<Body>) -> Result<(SendRequest<Body>, Response<Incoming>), ClientError> {
        let host = match &self.target {
            Target::Unix(_) => HeaderValue::from_static("localhost"),
            Target::Https { address, .. } => {
                HeaderValue::from_str(address).map_err(|cause| self.protocol(&cause.to_string()))?
            }
        };
        request.headers_mut().insert(HOST, host);
        while let Some(mut sender) = self.take_idle() {
            // An idle connection may be dead: then the request was not sent, and another connection is tried.
            if sender.ready().await.is_err() {
                continue;
            }
            // The daemon may have closed the connection meanwhile. Only reads are safe to repeat.
            let (head, sent) = request.into_parts();
            let again = (head.method == Method::GET).then(|| head.clone());
            match sender.try_send_request(Request::from_parts(head, sent)).await {
                Ok(response) => return Ok((sender, response)),
                Err(mut error) => match (error.take_message(), again) {
                    (Some(unsent), _) => request = unsent,
                    (None, Some(head)) => request = Request::from_parts(head, body(Bytes::new())),
                    (None, None) => return Err(self.broken(&error.into_error())),
                },
            }
        }
        let mut sender = self.connect().await?;
        match sender.send_request(request).await {
            Ok(response) => Ok((sender, response)),
            Err(error) => Err(self.broken(&error)),
        }
    }

    fn take_idle(&self) -> Option<SendRequest<Body>> {
        let mut idle = self.idle.lock();
        idle.retain(|it| it.since.elapsed() < IDLE_MAX);
        idle.pop().map(|it| it.sender)
    }

    fn put_idle(&self, sender: SendRequest<Body>) {
        let mut idle = self.idle.lock();
        if !sender.is_closed() && idle.len() < KEPT {
            idle.push(Idle { sender, since: Instant::now() });
        }
    }

    async fn connect(&self) -> Result<SendRequest<Body>, ClientError> {
        match &self.target {
            Target::Unix(path) => {
                let stream = UnixStream::connect(path).await.map_err(|cause| no_daemon(path, cause))?;
                self.http_handshake(stream).await
            }
            Target::Https { address, name, config } => {
                let stream = dial(address).await?;
                let handshake = TlsConnector::from(Arc::clone(config)).connect(name.clone(), stream);
                let late = |_| Err(io::Error::new(io::ErrorKind::TimedOut, format!("silent for {HANDSHAKE_MAX:?}")));
                let stream = timeout(HANDSHAKE_MAX, handshake).await.unwrap_or_else(late);
                self.http_handshake(stream.map_err(|cause| tls_failed(address, &cause))?).await
            }
        }
    }

    async fn http_handshake<S>(&self, stream: S) -> Result<SendRequest<Body>, ClientError>
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let (sender, connection) = handshake(TokioIo::new(stream)).await.map_err(|error| self.broken(&error))?;
        tokio::spawn(async move {
            if let Err(error) = connection.with_upgrades().await {
                tracing::debug!(%error, "a kept connection ended");
            }
        });
        Ok(sender)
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
        match &self.target {
            Target::Unix(path) => write!(f, "the daemon at `{}`", path.display()),
            Target::Https { address, .. } => write!(f, "`{address}`"),
        }
    }
}

pub(super) async fn dial(address: &str) -> Result<TcpStream, ClientError> {
    let unreachable =
        |cause: io::Error| ClientError::Unreachable { address: address.to_owned(), cause: cause.to_string() };
    let connected = timeout(CONNECT_MAX, TcpStream::connect(address)).await;
    let late = |_| unreachable(io::Error::new(io::ErrorKind::TimedOut, format!("no answer within {CONNECT_MAX:?}")));
    let stream = connected.map_err(late)?.map_err(unreachable)?;
    stream.set_nodelay(true).map_err(unreachable)?;
    detect_dead_peer(&stream, PROBE_AFTER).map_err(|cause| unreachable(cause.into()))?;
    Ok(stream)
}

/// Makes the system detect a dead peer, whose connection would otherwise look open for ever. A listening socket passes this
/// on to its connections.
///
/// There is no `TCP_USER_TIMEOUT`: it also ends the connection of a peer that lives and reads nothing for a while, such as a
/// program that works on what it was sent.
///
/// # Errors
/// When the system refuses.
pub fn detect_dead_peer(socket: impl AsFd, probe_after: Duration) -> rustix::io::Result<()> {
    let socket = socket.as_fd();
    sockopt::set_socket_keepalive(socket, true)?;
    sockopt::set_tcp_keepidle(socket, probe_after)?;
    sockopt::set_tcp_keepintvl(socket, (probe_after / 3).max(Duration::from_secs(1)))?;
    sockopt::set_tcp_keepcnt(socket, 3)
}

fn no_daemon(path: &Path, cause: io::Error) -> ClientError {
    let hint = match cause.kind() {
        io::ErrorKind::NotFound => "start it with `seedbed daemon`, or name its directory with SEEDBED_DIR",
        io::ErrorKind::PermissionDenied => "run this as root, or as a member of the daemon's group",
        _ => "it is not running: start it with `seedbed daemon`",
    };
    ClientError::NoDaemon { socket: path.to_owned(), cause, hint }
}

fn tls_failed(address: &str, cause: &io::Error) -> ClientError {
    let is_certificate = cause
        .get_ref()
        .and_then(|inner| inner.downcast_ref::<rustls::Error>())
        .is_some_and(|inner| matches!(inner, rustls::Error::InvalidCertificate(_)));
    if is_certificate {
        let cause = "compare it with `cluster.crt` on a member of the cluster".to_owned();
        return ClientError::WrongCertificate { address: address.to_owned(), cause };
    }
    ClientError::Unreachable { address: address.to_owned(), cause: cause.to_string() }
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
    async fn what_only_reads_is_asked_again_when_a_kept_connection_dies_and_the_rest_fails() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("unix.socket");
        let server = tokio::spawn(serve_one_each(UnixListener::bind(&path).expect("a socket")));
        let connections = ConnectionPool::new(Target::Unix(path));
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
