//! Middleware for a member whose program needs a level that the cluster does not have yet.
//!
//! It refuses its own clients only. It still votes, looks after its instances, and does what other members ask of it, as far as
//! [`level_check`] admits the entries: so the cluster works on while most of its members are blocked.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::Method;
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};

use seedbed_api::{ApiError, internal, paths};
use seedbed_service::access::caller::Caller;
use seedbed_service::cluster::release::Release;
use seedbed_service::commit::level_check;
use seedbed_service::server::ServerCore;

/// What an administrator needs to see the block and to end it, also by removing a member that lags and is dead.
const OPEN: [&str; 6] =
    [internal::PREFIX, paths::UPGRADE, paths::CLUSTER, paths::OPERATIONS, paths::METRICS, paths::UI_LINKS];
/// What is read for a diagnosis, a backup, and before a removal.
const READABLE: [&str; 4] = ["/1.0/seedbed/", "/1.0/sources", "/1.0/projects", paths::WARNINGS];

/// Answers 503 with the reason while this member is blocked.
pub async fn refuse(State(server): State<Arc<ServerCore>>, request: Request, next: Next) -> Response {
    if let Err(error) = check(&server, &request) {
        return error.into_response();
    }
    next.run(request).await
}

fn check(server: &ServerCore, request: &Request) -> Result<(), ApiError> {
    if Release::running().level_min <= server.replica.store().level() {
        return Ok(());
    }
    let (caller, path) = (request.extensions().get::<Caller>(), request.uri().path());
    if matches!(caller, Some(Caller::Member(_) | Caller::Forwarded { .. }))
        || OPEN.iter().any(|open| path.starts_with(open))
        || (request.method() == Method::GET && READABLE.iter().any(|open| path.starts_with(open)))
    {
        return Ok(());
    }
    if !caller.is_some_and(Caller::is_trusted) {
        return Err(ApiError::unavailable("this member is waiting for an upgrade of its cluster"));
    }
    level_check::require_unblocked(&server.replica)
}
