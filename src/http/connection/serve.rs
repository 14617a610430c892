//! Serves connections and authenticates their clients.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::Request;
use axum::response::IntoResponse as _;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use rustls::server::Acceptor;
use rustls::{AlertDescription, ServerConfig};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream, UnixListener};
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_rustls::LazyConfigAcceptor;
use tokio_rustls::server::TlsStream;
use tower::ServiceExt;

use super::limits::Slot;
use crate::server::frontend::Frontend;
use crate::server::main_runtime::AbortOnDrop;
use seedbed_api::{ApiError, MEMBER_NAME, internal};
use seedbed_host::task;
use seedbed_model::{HintReader, Origin};
use seedbed_service::access::caller::{Caller, PeerCertificate};
use seedbed_service::access::summary::EventSummary;
use seedbed_service::peers::connections::ON_BEHALF;
use seedbed_service::peers::request_origin;
use seedbed_service::server::ServerCore;

/// The time limit for a TLS handshake.
const HANDSHAKE_LIMIT: Duration = Duration::from_secs(10);

/// The pause after a failure to accept a connection, such as when file descriptors have run out.
const ACCEPT_AGAIN: Duration = Duration::from_secs(1);

/// The client of a connection.
#[derive(Clone)]
enum ConnectionInfo {
    Unix { uid: u32 },
    Tls { certificate: Option<Arc<PeerCertificate>>, address: String, is_for_member: bool },
}

/// Serves the unix socket until `stop` turns true.
pub async fn serve_unix(
    server: Arc<ServerCore>,
    router: Router,
    listener: UnixListener,
    mut stop: watch::Receiver<bool>,
) {
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            () = stopped(&mut stop) => return,
        };
        match accepted {
            Ok((stream, _)) => {
                // The socket is only open to permitted users. The user id is for the audit log.
                let uid = stream.peer_cred().map_or(u32::MAX, |credentials| credentials.uid());
                let service = (router.clone(), None);
                task::spawn(serve(Arc::clone(&server), service, stream, ConnectionInfo::Unix { uid }, stop.clone()));
            }
            Err(error) => pause("the unix socket", &error).await,
        }
    }
}

/// Serves HTTPS until `stop` turns true. The runtime of Raft accepts connections and serves those of members. The
/// runtime `clients` serves all other connections, and all requests except those between stores.
pub async fn serve_tls(
    frontend: Arc<Frontend>,
    (router, clients): (Router, Handle),
    listener: TcpListener,
    config: Arc<ServerConfig>,
    mut stop: watch::Receiver<bool>,
) {
    let refused = EventSummary::new("connections were closed: untrusted clients have too many open");
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            () = stopped(&mut stop) => return,
        };
        let (stream, address) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                pause("the HTTPS port", &error).await;
                continue;
            }
        };
        let is_member = frontend.server.trust.is_member_at(address.ip());
        let Some(slot) = frontend.connections.enter(address.ip(), is_member) else {
            refused.note(Some(address.ip()));
            continue;
        };
        let (frontend, config, stop) = (Arc::clone(&frontend), Arc::clone(&config), stop.clone());
        let service = (router.clone(), clients.clone());
        let runtime = if is_member { &frontend.peer_runtime } else { &clients };
        runtime.clone().spawn(async move {
            let outcome = timeout(HANDSHAKE_LIMIT, handshake(&frontend.server, config, stream, address)).await;
            match outcome {
                Ok(Ok(stream)) => serve_one(&frontend, service, stream, (slot, address), stop),
                Ok(Err(error)) => tracing::debug!(%error, "a TLS handshake failed"),
                Err(_) => tracing::debug!(%address, "a TLS handshake did not complete"),
            }
        });
    }
}

async fn handshake(
    server: &ServerCore,
    config: Arc<ServerConfig>,
    stream: TcpStream,
    from: SocketAddr,
) -> io::Result<TlsStream<TcpStream>> {
    stream.set_nodelay(true)?;
    let start = LazyConfigAcceptor::new(Acceptor::default(), stream).await?;
    let is_for_member = start.client_hello().server_name() == Some(MEMBER_NAME);
    let outcome = start.into_stream(config).await;
    if is_for_member && outcome.as_ref().is_err_and(is_certificate_refused) {
        server.strangers.misdirected.note(from.ip());
    }
    outcome
}

/// Whether the client has sent the alert with which ours refuses a certificate that it has not pinned.
fn is_certificate_refused(error: &io::Error) -> bool {
    let cause = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>());
    matches!(cause, Some(rustls::Error::AlertReceived(AlertDescription::AccessDenied)))
}

fn serve_one(
    frontend: &Frontend,
    (router, clients): (Router, Handle),
    stream: TlsStream<TcpStream>,
    (mut slot, address): (Slot, SocketAddr),
    stop: watch::Receiver<bool>,
) {
    let server = Arc::clone(&frontend.server);
    let chain = stream.get_ref().1.peer_certificates();
    let certificate = chain.and_then(|chain| chain.first()).map(|it| Arc::new(PeerCertificate::of(it)));
    let caller = certificate.as_ref().map(|it| server.trust.caller(it, &server.replica.store(), server.replica.now()));
    if caller.as_ref().is_some_and(Caller::is_trusted) && !slot.count_as_trusted() {
        tracing::debug!(%address, "a connection was closed: clients have too many open");
        return;
    }
    // A member may connect from another address than the one that it listens on.
    let is_member = caller.is_some_and(|caller| caller.member().is_ok());
    let (runtime, elsewhere) = if is_member { (frontend.peer_runtime.clone(), Some(clients)) } else { (clients, None) };
    let is_for_member = stream.get_ref().1.server_name() == Some(MEMBER_NAME);
    let connection_info = ConnectionInfo::Tls { certificate, address: address.to_string(), is_for_member };
    runtime.spawn(async move {
        serve(server, (router, elsewhere), stream, connection_info, stop).await;
        drop(slot);
    });
}

/// Waits until the server is to stop. The guard of the channel must not be held across an await.
pub async fn stopped(stop: &mut watch::Receiver<bool>) {
    drop(stop.wait_for(|stop| *stop).await);
}

/// Logs a failure to accept, and waits: when descriptors have run out, connections must end first.
pub async fn pause(what: &str, error: &io::Error) {
    tracing::warn!(%error, "cannot accept a connection on {what}; trying again");
    tokio::time::sleep(ACCEPT_AGAIN).await;
}

/// Serves one connection. With another runtime, all requests except those between stores run there.
async fn serve<S>(
    server: Arc<ServerCore>,
    (router, elsewhere): (Router, Option<Handle>),
    stream: S,
    connection_info: ConnectionInfo,
    mut stop: watch::Receiver<bool>,
) where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let service = service_fn(move |request: hyper::Request<Incoming>| {
        let mut request: Request = request.map(axum::body::Body::new);
        let caller = caller_of(&server, &connection_info, &request);
        let from = origin_of(&connection_info, &caller, &request);
        let is_between_stores = caller.member().is_ok() && request.uri().path().starts_with(internal::RAFT);
        // Stores call each other by `MEMBER_NAME`. One that does not has format 0, whose entries must not reach this log.
        let is_foreign =
            is_between_stores && matches!(connection_info, ConnectionInfo::Tls { is_for_member: false, .. });
        request.extensions_mut().insert(caller);
        let reader = request.headers().get(HintReader::HEADER).map(|value| HintReader::from_header(value.as_bytes()));
        let answer = request_origin::within(from, reader.unwrap_or_default().within(router.clone().oneshot(request)));
        let elsewhere = elsewhere.clone().filter(|_| !is_between_stores);
        async move {
            if is_foreign {
                return Ok(ApiError::conflict("the cluster is being upgraded: upgrade this member too").into_response());
            }
            match elsewhere {
                None => Ok(answer.await.unwrap_or_else(|never| match never {})),
                // A panic in the handler ends the connection.
                Some(runtime) => AbortOnDrop::spawn(&runtime, answer)
                    .await
                    .map(|answer| answer.unwrap_or_else(|never| match never {})),
            }
        }
    });
    let connection = hyper::server::conn::http1::Builder::new()
        .timer(TokioTimer::new())
        .serve_connection(TokioIo::new(stream), service)
        .with_upgrades();
    tokio::pin!(connection);
    let ended = tokio::select! {
        ended = connection.as_mut() => ended,
        () = stopped(&mut stop) => {
            // The current response is still sent.
            connection.as_mut().graceful_shutdown();
            connection.await
        }
    };
    if let Err(error) = ended {
        tracing::debug!(%error, "a connection ended early");
    }
}

fn caller_of(server: &ServerCore, connection_info: &ConnectionInfo, request: &Request) -> Caller {
    match connection_info {
        ConnectionInfo::Unix { uid } => Caller::Local { uid: *uid },
        ConnectionInfo::Tls { certificate: None, .. } => Caller::Stranger { certificate: None },
        ConnectionInfo::Tls { certificate: Some(certificate), .. } => {
            let (store, now) = (server.replica.store(), server.replica.now());
            let caller = server.trust.caller(certificate, &store, now);
            match (caller, request.headers().get(ON_BEHALF)) {
                (Caller::Member(via), Some(by)) => {
                    server.trust.forwarded(via, by.to_str().unwrap_or_default(), &store, now)
                }
                (caller, _) => caller,
            }
        }
    }
}

/// The origin of a request. A forwarding member sends that of the original request; the unix socket has none.
fn origin_of(connection_info: &ConnectionInfo, caller: &Caller, request: &Request) -> Origin {
    let via = match caller {
        Caller::Forwarded { via, .. } => Some(via),
        Caller::Stranger { certificate: Some(certificate) } => certificate.via.as_ref(),
        _ => None,
    };
    match (via, connection_info) {
        (Some(via), _) => {
            Origin { via: via.0.clone(), ..request_origin::from_headers(request.headers()).unwrap_or_default() }
        }
        (None, ConnectionInfo::Unix { .. }) => Origin::default(),
        (None, ConnectionInfo::Tls { address, .. }) => Origin { address: address.clone(), ..Origin::default() },
    }
}
