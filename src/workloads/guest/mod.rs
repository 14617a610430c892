//! LXD's guest API, which containers find at `/dev/lxd/sock` and `/dev/incus/sock`.
//!
//! A request reaches only the data that the host attaches to its socket: there is no way to the store or to another
//! container. Each container has limits of its own, so that a busy one does not starve the others or the daemon.

mod events;
mod routes;

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::UnixStream;
use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Interval, MissedTickBehavior, interval};

use seedbed_host::{GuestData, GuestSocket};
use seedbed_http::connection::serve::{pause, stopped};

/// The open connections of one container. Further ones wait.
const CONNECTIONS_MAX: usize = 32;
/// The least time between two connections, requests or websocket messages of one container.
const REQUEST_INTERVAL: Duration = Duration::from_millis(2);
/// The size of a request's head, and of a websocket message from a guest.
const REQUEST_BYTES_MAX: usize = 16 << 10;

/// One connection of a container.
#[derive(Clone)]
struct Guest {
    data: watch::Receiver<Arc<GuestData>>,
    rate: Arc<Mutex<Interval>>,
    /// Held until the connection ends, also after an upgrade to a websocket.
    _slot: Arc<OwnedSemaphorePermit>,
}

impl Guest {
    /// Waits until the container's rate limit allows more work.
    async fn throttle(&self) {
        self.rate.lock().await.tick().await;
    }
}

/// Serves the sockets of all containers until `stop` turns true.
pub async fn serve_guests(mut sockets: mpsc::UnboundedReceiver<GuestSocket>, mut stop: watch::Receiver<bool>) {
    let mut served = JoinSet::new();
    loop {
        tokio::select! {
            Some(socket) = sockets.recv() => drop(served.spawn(serve_container(socket))),
            Some(_) = served.join_next() => {}
            () = stopped(&mut stop) => return,
        }
    }
}

/// Serves one container until the host closes its data.
async fn serve_container(GuestSocket { listener, data }: GuestSocket) {
    let slots = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    let mut rate = interval(REQUEST_INTERVAL);
    rate.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (rate, mut closing) = (Arc::new(Mutex::new(rate)), data.clone());
    let accept = async {
        let mut connections = JoinSet::new();
        while let Ok(slot) = Arc::clone(&slots).acquire_owned().await {
            let guest = Guest { data: data.clone(), rate: Arc::clone(&rate), _slot: Arc::new(slot) };
            guest.throttle().await;
            match listener.accept().await {
                Ok((stream, _)) => drop(connections.spawn(serve_connection(stream, guest))),
                Err(error) => pause("the socket of a guest", &error).await,
            }
            while connections.try_join_next().is_some() {}
        }
    };
    tokio::select! {
        () = accept => {}
        _ = closing.wait_for(|_| false) => {}
    }
}

async fn serve_connection(stream: UnixStream, guest: Guest) {
    let service = service_fn(move |request: hyper::Request<Incoming>| {
        let guest = guest.clone();
        async move {
            guest.throttle().await;
            Ok::<_, !>(routes::respond(request.map(Body::new), guest))
        }
    });
    let mut builder = hyper::server::conn::http1::Builder::new();
    builder.timer(TokioTimer::new()).max_buf_size(REQUEST_BYTES_MAX);
    if let Err(error) = builder.serve_connection(TokioIo::new(stream), service).with_upgrades().await {
        tracing::debug!(%error, "a connection of a guest ended early");
    }
}

/// An error as LXD's guests expect it.
fn error(status: StatusCode, message: &str) -> Response {
    (status, format!("{message}\n")).into_response()
}
