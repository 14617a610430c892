//! Opens the connections of a client: over a unix socket, or over TLS with a pinned certificate.

use std::error::Error;
use std::io;
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::BoxFuture;
use hyper::Uri;
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use rustix::net::sockopt;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, UnixStream};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::error::ClientError;

/// The time limit for connecting. Members are close to each other.
const CONNECT_MAX: Duration = Duration::from_secs(2);
/// The time limit for the TLS handshake. A stopped process may still accept connections, but never responds.
const HANDSHAKE_MAX: Duration = Duration::from_secs(10);
/// A connection is probed after so much silence, and counts as dead after three probes without an answer.
const PROBE_AFTER: Duration = Duration::from_secs(5);

/// A connection.
pub trait Duplex: AsyncRead + AsyncWrite + Unpin + Send + 'static {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send + 'static> Duplex for T {}

impl Connection for Box<dyn Duplex> {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}

/// The server of a client.
pub(super) enum DaemonAddress {
    /// A socket, and the hint for when no daemon listens on it. Without one, the daemon is Seedbed's.
    Unix(PathBuf, Option<&'static str>),
    Https {
        address: String,
        name: ServerName<'static>,
        config: Mutex<Arc<rustls::ClientConfig>>,
        /// The certificate that was pinned at first; empty when the authorities decide.
        first_pin: String,
    },
}

impl DaemonAddress {
    pub(super) fn https(
        address: &str,
        name: ServerName<'static>,
        config: Arc<rustls::ClientConfig>,
        pin: &str,
    ) -> Self {
        Self::Https { address: address.to_owned(), name, config: Mutex::new(config), first_pin: pin.to_owned() }
    }

    async fn connect(&self) -> Result<Box<dyn Duplex>, ClientError> {
        match self {
            Self::Unix(path, hint) => {
                Ok(Box::new(UnixStream::connect(path).await.map_err(|cause| no_daemon(path, *hint, cause))?))
            }
            Self::Https { address, name, config, .. } => {
                let stream = dial(address).await?;
                let handshake = TlsConnector::from(Arc::clone(&config.lock())).connect(name.clone(), stream);
                let late = |_| Err(io::Error::new(io::ErrorKind::TimedOut, format!("silent for {HANDSHAKE_MAX:?}")));
                let stream = timeout(HANDSHAKE_MAX, handshake).await.unwrap_or_else(late);
                Ok(Box::new(stream.map_err(|cause| tls_failed(address, &cause))?))
            }
        }
    }
}

/// Connects to one server, whatever the address of a request says.
#[derive(Clone)]
pub(super) struct Connector(pub Arc<DaemonAddress>);

impl tower::Service<Uri> for Connector {
    type Response = TokioIo<Box<dyn Duplex>>;
    type Error = NotConnected;
    type Future = BoxFuture<'static, Result<Self::Response, NotConnected>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), NotConnected>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        let server = Arc::clone(&self.0);
        Box::pin(
            async move { server.connect().await.map(TokioIo::new).map_err(|error| NotConnected(Some(error).into())) },
        )
    }
}

/// Carries an error through the pool, which gives it back only by reference.
#[derive(Debug, thiserror::Error)]
#[error("no connection")]
pub(super) struct NotConnected(Mutex<Option<ClientError>>);

impl NotConnected {
    /// Takes the cause out of an error of the pool.
    pub(super) fn cause_of(error: &impl Error) -> Option<ClientError> {
        error.source()?.downcast_ref::<Self>()?.0.lock().take()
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

fn no_daemon(path: &Path, hint: Option<&'static str>, cause: io::Error) -> ClientError {
    let hint = match cause.kind() {
        io::ErrorKind::NotFound => {
            hint.unwrap_or(
                "start it with `seedbed daemon`, or name its directory with SEEDBED_DIR; for an LXD or Incus, add --remote lxd or --remote incus",
            )
        }
        io::ErrorKind::PermissionDenied => "run this as root, or as a member of the daemon's group",
        _ => hint.unwrap_or("it is not running: start it with `seedbed daemon`"),
    };
    ClientError::NoDaemon { socket: path.to_owned(), cause, hint }
}

fn tls_failed(address: &str, cause: &io::Error) -> ClientError {
    if let Some(rustls::Error::InvalidCertificate(fault)) = cause.get_ref().and_then(|inner| inner.downcast_ref()) {
        let cause = match fault {
            rustls::CertificateError::ApplicationVerificationFailure => {
                "compare it with `cluster.crt` on a member of the cluster".to_owned()
            }
            fault => format!("no certificate authority of this machine has signed it ({fault})"),
        };
        return ClientError::WrongCertificate { address: address.to_owned(), cause };
    }
    ClientError::Unreachable { address: address.to_owned(), cause: cause.to_string() }
}
