//! Middleware for access control. It decides before the body is read, and for all routes, so that no route can forget
//! it.
//!
//! It also limits bodies. Those of strangers and small ones are read before the handler begins. Large ones of trusted
//! callers are read by the handler, which may pass them on while they arrive (`streaming`).
//!
//! Strangers may only send the requests that [`strangers`] lists. Writes are refused while a join is under way, because
//! its end replaces the store and they would be lost; and everything is refused while the outcome of an interrupted
//! join is unknown.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::Method;
use axum::http::header::{HOST, ORIGIN, UPGRADE};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use hyper::body::Body as _;
use tokio::time::Instant;

use super::bodies::BodyLimit;
use super::lingering::Lingering;
use crate::server::frontend::Frontend;
use seedbed_api::{ApiError, internal, paths};
use seedbed_service::access::caller::Caller;
use seedbed_service::access::strangers::{is_open, is_open_to_joiner, is_push_hook};
use seedbed_service::server::ServerCore;

/// Paths that stay open during a join: those of other members, and the progress of the join itself.
const OPEN: [&str; 3] = [internal::PREFIX, paths::OPERATIONS, paths::EVENTS];

/// The largest body that is not streamed. A manifest of ten thousand objects has a few megabytes.
const BODY_BYTES_MAX: usize = 64 << 20;
/// Bodies up to this size are read before the handler begins: the server closes a connection with an unread body.
const READ_AHEAD_BYTES_MAX: u64 = 64 << 10;
/// The largest body of a stranger: a certificate with a password or a token.
const STRANGER_BYTES_MAX: usize = 64 << 10;
/// The largest message of a git server.
const PUSH_HOOK_BYTES_MAX: usize = 1 << 20;
const STRANGER_TIME_MAX: Duration = Duration::from_secs(10);
const JOINER_TIME_MAX: Duration = Duration::from_secs(60);
/// Responses within this time need no second check of the caller.
const AT_ONCE: Duration = Duration::from_millis(20);

/// Checks a request and runs it, or refuses it.
pub async fn control(State(frontend): State<Arc<Frontend>>, request: Request, next: Next) -> Response {
    match admit(&frontend, request, next).await {
        Ok(answer) => answer,
        Err(error) => error.into_response(),
    }
}

async fn admit(frontend: &Arc<Frontend>, request: Request, next: Next) -> Result<Response, ApiError> {
    let server = &frontend.server;
    let caller = request.extensions().get::<Caller>().cloned().unwrap_or(Caller::Stranger { certificate: None });
    let limit = limit(server, &caller, &request)?;
    refuse_foreign_page(&request)?;
    refuse_while_joining(server, &caller, &request)?;
    let only_reads = request.method() == Method::GET || request.uri().path() == paths::OBJECTS;
    if server.peers.is_isolated && !only_reads && request.uri().path() != paths::PLAN {
        // A client that is still sending would see a broken connection instead of the reason.
        let _unwanted = frontend.bodies.read(request.into_body(), limit).await;
        return Err(ApiError::conflict("this is a copy of a backup, made for inspection: it can only be read"));
    }
    if request.body().is_end_stream() {
        return while_trusted(server, &caller, only_reads, next.run(request)).await;
    }
    let (mut head, body) = request.into_parts();
    let is_small = body.size_hint().upper().is_some_and(|bytes| bytes <= READ_AHEAD_BYTES_MAX);
    if is_small || !caller.is_trusted() {
        let arrived = frontend.bodies.read(body, limit).await?;
        let request = Request::from_parts(head, Body::from(arrived.bytes.clone()));
        let answer = while_trusted(server, &caller, only_reads, next.run(request)).await;
        drop(arrived);
        return answer;
    }
    let (body, control) = frontend.bodies.limit(Body::new(Lingering(body)), limit, trust_check(server, &caller));
    head.extensions.insert(Arc::clone(&control));
    let request = Request::from_parts(head, Body::new(body));
    let answer = while_trusted(server, &caller, only_reads, next.run(request)).await;
    // The handler only knows that the body broke off.
    control.error().map_or(answer, Err)
}

/// The limits for the body; an error when the caller may not send this request.
fn limit(server: &ServerCore, caller: &Caller, request: &Request) -> Result<BodyLimit, ApiError> {
    let (method, path) = (request.method(), request.uri().path());
    let large = BodyLimit { bytes_max: BODY_BYTES_MAX, time_max: None, is_budgeted: true };
    let join = BodyLimit { time_max: Some(JOINER_TIME_MAX), ..large };
    match caller {
        Caller::Local { .. } | Caller::Client { .. } | Caller::Forwarded { .. } => Ok(large),
        Caller::Member(_) => Ok(BodyLimit { is_budgeted: false, ..large }),
        Caller::Joining(_) if is_open_to_joiner(method, path) => Ok(join),
        // The forwarding member has applied the limits for strangers.
        Caller::Stranger { certificate: Some(it) } if it.via.is_some() && is_open_to_joiner(method, path) => Ok(join),
        Caller::Stranger { certificate } if is_open(method, path) => {
            server.strangers.count()?;
            // A join request contains a manifest and may be large.
            if !matches!(path, internal::JOIN_OFFER | internal::JOIN_PREVIEW) {
                return Ok(BodyLimit {
                    bytes_max: if is_push_hook(path) { PUSH_HOOK_BYTES_MAX } else { STRANGER_BYTES_MAX },
                    time_max: Some(STRANGER_TIME_MAX),
                    is_budgeted: true,
                });
            }
            let is_proven = certificate.as_ref().is_some_and(|it| server.strangers.is_proven(&it.fingerprint));
            if is_proven { Ok(join) } else { Err(ApiError::forbidden_because("the join did not begin with a proof")) }
        }
        Caller::Joining(_) | Caller::Stranger { .. } => Err(ApiError::forbidden()),
    }
}

/// Refuses cross-site requests: a foreign web page must not use the browser's client certificate.
fn refuse_foreign_page(request: &Request) -> Result<(), ApiError> {
    let headers = request.headers();
    let acts = !matches!(*request.method(), Method::GET | Method::HEAD) || headers.contains_key(UPGRADE);
    let Some(page) = headers.get(ORIGIN).filter(|_| acts) else { return Ok(()) };
    let own = headers.get(HOST).and_then(|host| host.to_str().ok()).map(|host| format!("https://{host}"));
    if own.is_some_and(|own| page.as_bytes().eq_ignore_ascii_case(own.as_bytes())) {
        return Ok(());
    }
    Err(ApiError::forbidden_because("the request comes from a page of another site"))
}

fn refuse_while_joining(server: &ServerCore, caller: &Caller, request: &Request) -> Result<(), ApiError> {
    let path = request.uri().path();
    if OPEN.iter().any(|open| path.starts_with(open)) {
        return Ok(());
    }
    if let Some(text) = server.undecided.borrow().as_ref() {
        // The text contains addresses of members.
        let text = if caller.is_trusted() { text } else { "this member is joining a cluster" };
        return Err(ApiError::unavailable(text));
    }
    let is_joining = server.joining.borrow().is_some();
    if is_joining && request.method() != Method::GET {
        return Err(ApiError::unavailable("this member is joining a cluster: try again afterwards"));
    }
    Ok(())
}

/// Runs a request, and discards the response when the caller is no longer trusted by then: a request may wait for a
/// long time.
async fn while_trusted(
    server: &ServerCore,
    caller: &Caller,
    only_reads: bool,
    answer: impl Future<Output = Response>,
) -> Result<Response, ApiError> {
    if !may_lose_trust(caller) || !only_reads {
        return Ok(answer.await);
    }
    let begun = Instant::now();
    let answer = tokio::select! {
        answer = answer => answer,
        () = server.trust.until_untrusted(caller, &server.replica) => return Err(ApiError::forbidden()),
    };
    if begun.elapsed() > AT_ONCE && !server.trust.is_still_trusted(caller, &server.replica) {
        return Err(ApiError::forbidden());
    }
    Ok(answer)
}

/// Whether the caller is still trusted, for as long as its body arrives.
fn trust_check(server: &Arc<ServerCore>, caller: &Caller) -> impl Fn() -> bool + Send + use<> {
    let (server, caller) = (Arc::clone(server), caller.clone());
    move || !may_lose_trust(&caller) || server.trust.is_still_trusted(&caller, &server.replica)
}

fn may_lose_trust(caller: &Caller) -> bool {
    matches!(caller, Caller::Client { .. } | Caller::Forwarded { .. })
}
