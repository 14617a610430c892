//! `--listen`: the metrics, the health check, the push hook and the page of `seedbed watch`, over plain HTTP.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Incoming;
use hyper::header::{self, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::board::{BoardList, SourceBoard};
use super::{metrics, page};
use seedbed_gitops::push_hook::is_proven;
use seedbed_terminal::failure::Failure;

/// How long one connection may last, and how many there may be. A request needs no credentials.
const CONNECTION_TIME_MAX: Duration = Duration::from_secs(5);
const CONNECTIONS_MAX: usize = 16;
/// How long the page waits for the servers, and how long the health check and the metrics do, whose callers give up early.
const PAGE_LIMIT: Duration = Duration::from_millis(3_200);
const PROBE_LIMIT: Duration = Duration::from_millis(700);
/// The largest message of a push hook.
const HOOK_BYTES_MAX: usize = 5 << 20;

const TEXT: &str = "text/plain; charset=utf-8";
const HTML: &str = "text/html; charset=utf-8";
const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";
/// The page has no script, and loads nothing.
const CONTENT_POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'";

/// What the listener serves.
pub struct ListenerSettings {
    pub boards: Arc<BoardList>,
    pub has_page: bool,
    /// The secret that push hooks prove.
    pub hook_secret: Option<String>,
}

type ListenerResponse = Response<Full<Bytes>>;

fn response(status: StatusCode, media_type: &'static str, body: String) -> ListenerResponse {
    let mut response = Response::new(Full::from(body));
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(media_type));
    response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(CONTENT_POLICY));
    response
}

impl ListenerSettings {
    async fn answer(&self, request: Request<Incoming>) -> ListenerResponse {
        let path = request.uri().path().to_owned();
        if let Some(secret) = &self.hook_secret
            && let Some(boards) = self.hooked_by(&path).filter(|_| request.method() == Method::POST)
        {
            return self.pushed(request, secret, &boards).await;
        }
        match path.as_str() {
            "/metrics" => {
                response(StatusCode::OK, OPEN_METRICS, metrics::text(&self.boards.read_again(PROBE_LIMIT).await))
            }
            "/healthz" => health(&self.boards.read_again(PROBE_LIMIT).await),
            "/" if self.has_page => {
                response(StatusCode::OK, HTML, page::html(&self.boards.read_again(PAGE_LIMIT).await))
            }
            _ => response(StatusCode::NOT_FOUND, TEXT, "there are /metrics and /healthz\n".to_owned()),
        }
    }

    /// The loops that a path is the push hook of: all for `/hook`, and one for the path that a cluster has.
    fn hooked_by(&self, path: &str) -> Option<Vec<Arc<SourceBoard>>> {
        let boards = self.boards.all().into_iter();
        if path == "/hook" {
            return Some(boards.collect());
        }
        let name = path.strip_prefix("/1.0/sources/")?.strip_suffix("/hook")?;
        Some(boards.filter(|board| board.name == name).collect())
    }

    async fn pushed(&self, request: Request<Incoming>, secret: &str, boards: &[Arc<SourceBoard>]) -> ListenerResponse {
        let (head, body) = request.into_parts();
        let Ok(body) = Limited::new(body, HOOK_BYTES_MAX).collect().await else {
            let text = format!("the message is incomplete, or larger than {} MiB\n", HOOK_BYTES_MAX >> 20);
            return response(StatusCode::PAYLOAD_TOO_LARGE, TEXT, text);
        };
        if !is_proven(secret, &head.headers, &body.to_bytes()) {
            return response(
                StatusCode::FORBIDDEN,
                TEXT,
                "the message does not prove the secret of the hook\n".to_owned(),
            );
        }
        if boards.is_empty() {
            return response(StatusCode::NOT_FOUND, TEXT, "this process follows no source of that name\n".to_owned());
        }
        boards.iter().for_each(|board| board.pushes.notify_one());
        self.boards.pushes.notify_one();
        response(StatusCode::OK, TEXT, "ok\n".to_owned())
    }
}

fn health(boards: &[Arc<SourceBoard>]) -> ListenerResponse {
    let mut faults = String::new();
    for board in boards {
        let facts = board.facts();
        let fault = match facts.standing {
            _ if facts.is_failing => "the last round has failed".to_owned(),
            _ if facts.is_set_refused => "the newest manifests are missing or were refused".to_owned(),
            _ if !facts.is_active => continue,
            None => "the state of its objects is unknown: the server has not answered".to_owned(),
            Some(standing) if standing.is_blocked => format!("objects have not converged: {}", standing.health()),
            Some(_) => continue,
        };
        let site = if board.is_site { format!("{}: ", board.name) } else { String::new() };
        faults.push_str(&format!("{site}{fault}\n"));
    }
    if faults.is_empty() {
        return response(StatusCode::OK, TEXT, "ok\n".to_owned());
    }
    response(StatusCode::SERVICE_UNAVAILABLE, TEXT, faults)
}

/// Answers requests until the result is dropped.
pub async fn serve(address: SocketAddr, settings: ListenerSettings) -> Result<JoinSet<()>, Failure> {
    let listener =
        TcpListener::bind(address).await.map_err(|cause| Failure::because(format!("listen on {address}"), &cause))?;
    let mut tasks = JoinSet::new();
    tasks.spawn(accept(listener, Arc::new(settings)));
    Ok(tasks)
}

async fn accept(listener: TcpListener, settings: Arc<ListenerSettings>) {
    let mut connections = JoinSet::new();
    loop {
        if connections.len() >= CONNECTIONS_MAX {
            connections.join_next().await;
        }
        let Ok((stream, _)) = listener.accept().await else {
            sleep(CONNECTION_TIME_MAX).await;
            continue;
        };
        let settings = Arc::clone(&settings);
        let service = service_fn(move |request| {
            let settings = Arc::clone(&settings);
            async move { Ok::<_, !>(settings.answer(request).await) }
        });
        let connection = http1::Builder::new().keep_alive(false).serve_connection(TokioIo::new(stream), service);
        connections.spawn(timeout(CONNECTION_TIME_MAX, connection));
    }
}
