//! Middleware for the header that marks responses from an outdated replica.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::HeaderValue;
use axum::middleware::Next;
use axum::response::Response;

use seedbed_api::{internal, paths};
use seedbed_service::access::caller::Caller;
use seedbed_service::server::ServerCore;

/// Adds the header for trusted callers while the replica is outdated.
pub async fn add(State(server): State<Arc<ServerCore>>, request: Request, next: Next) -> Response {
    let may_know = request.extensions().get::<Caller>().is_some_and(Caller::is_trusted)
        && !request.uri().path().starts_with(internal::PREFIX);
    let mut response = next.run(request).await;
    if may_know
        && let Some(outdated) = server.replica.outdated()
        && let Ok(text) = serde_json::to_string(&outdated)
        && let Ok(value) = HeaderValue::from_str(&text)
    {
        response.headers_mut().insert(paths::OUTDATED, value);
    }
    response
}
