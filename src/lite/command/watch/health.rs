//! `--listen`: the metrics and the health check of `seedbed watch`.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Response, StatusCode, header};
use hyper_util::rt::TokioIo;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use seedbed_terminal::failure::Failure;

/// How long one connection may last, and how many there may be. A request needs no credentials.
const CONNECTION_TIME_MAX: Duration = Duration::from_secs(5);
const CONNECTIONS_MAX: usize = 16;

/// How a watch is doing. Clones share it.
#[derive(Clone, Default)]
pub struct WatchHealth {
    active: Gauge,
    set_refused: Gauge,
    failing: Gauge,
    last_success: Gauge,
    rounds: Counter,
    failures: Counter,
    repairs: Counter,
    unrepaired: Gauge,
}

impl WatchHealth {
    pub fn set_active(&self, is_active: bool) {
        self.active.set(is_active.into());
    }

    /// A controller that stands by is healthy while the server answers.
    pub fn set_answered(&self, has_answered: bool) {
        self.failing.set((!has_answered).into());
    }

    /// The newest set was applied, or refused for good.
    pub fn set_taken(&self, is_applied: bool) {
        self.set_refused.set((!is_applied).into());
        if is_applied {
            self.set_unrepaired(0);
            self.round_ended(true);
        }
    }

    /// The newest set was not refused, but its apply has failed.
    pub fn set_failed(&self) {
        self.set_refused.set(0);
        self.round_ended(false);
    }

    /// The missing manifests are back, and are those in force.
    pub fn set_restored(&self) {
        self.set_refused.set(0);
    }

    pub fn set_unrepaired(&self, objects: usize) {
        self.unrepaired.set(objects.try_into().unwrap_or(i64::MAX));
    }

    pub fn round_ended(&self, has_succeeded: bool) {
        self.rounds.inc();
        self.set_answered(has_succeeded);
        if has_succeeded {
            self.last_success.set(jiff::Timestamp::now().as_second());
        } else {
            self.failures.inc();
        }
    }

    pub fn repaired(&self, objects: usize) {
        self.repairs.inc_by(objects.try_into().unwrap_or(u64::MAX));
    }

    fn metrics(&self) -> String {
        let (mut registry, mut text, it) = (Registry::with_prefix("seedbed_watch"), String::new(), self.clone());
        registry.register("active", "Whether this process is the controller of an LXD or Incus", it.active);
        registry.register("set_refused", "Whether the newest manifests are missing or were refused", it.set_refused);
        registry.register("failing", "Whether the last round has failed", it.failing);
        registry.register("last_success_timestamp_seconds", "When a round has last succeeded", it.last_success);
        registry.register("rounds", "Comparisons with the server", it.rounds);
        registry.register("failed_rounds", "Those that have failed", it.failures);
        registry.register("repaired_objects", "Objects whose drift was repaired", it.repairs);
        registry.register("unrepaired_objects", "Objects that the last repair has left out", it.unrepaired);
        encode(&mut text, &registry).map_or_else(|cause| cause.to_string(), |()| text)
    }

    fn answer(&self, path: &str) -> Response<Full<Bytes>> {
        let (status, text) = match path {
            "/metrics" => (StatusCode::OK, self.metrics()),
            "/healthz" if self.failing.get() > 0 => {
                (StatusCode::SERVICE_UNAVAILABLE, "the last round has failed\n".to_owned())
            }
            "/healthz" if self.set_refused.get() > 0 => {
                (StatusCode::SERVICE_UNAVAILABLE, "the newest manifests are missing or were refused\n".to_owned())
            }
            "/healthz" => (StatusCode::OK, "ok\n".to_owned()),
            _ => (StatusCode::NOT_FOUND, "there are /metrics and /healthz\n".to_owned()),
        };
        let mut response = Response::new(Full::from(text));
        let media_type = if path == "/metrics" {
            "application/openmetrics-text; version=1.0.0; charset=utf-8"
        } else {
            "text/plain"
        };
        response.headers_mut().insert(header::CONTENT_TYPE, header::HeaderValue::from_static(media_type));
        *response.status_mut() = status;
        response
    }
}

/// Answers requests until the result is dropped.
pub async fn serve(address: SocketAddr, health: &WatchHealth) -> Result<JoinSet<()>, Failure> {
    let listener =
        TcpListener::bind(address).await.map_err(|cause| Failure::because(format!("listen on {address}"), &cause))?;
    let mut tasks = JoinSet::new();
    tasks.spawn(accept(listener, health.clone()));
    Ok(tasks)
}

async fn accept(listener: TcpListener, health: WatchHealth) {
    let mut connections = JoinSet::new();
    loop {
        if connections.len() >= CONNECTIONS_MAX {
            connections.join_next().await;
        }
        let Ok((stream, _)) = listener.accept().await else {
            sleep(CONNECTION_TIME_MAX).await;
            continue;
        };
        let health = health.clone();
        let service = service_fn(move |request: hyper::Request<_>| {
            std::future::ready(Ok::<_, Infallible>(health.answer(request.uri().path())))
        });
        let connection = http1::Builder::new().keep_alive(false).serve_connection(TokioIo::new(stream), service);
        connections.spawn(timeout(CONNECTION_TIME_MAX, connection));
    }
}
