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
    if may_know {
        set(&mut response, server.replica.outdated());
    }
    response
}

/// Marks a response, if there is a reason.
pub fn set(response: &mut Response, outdated: Option<seedbed_model::Outdated>) {
    if let Some(outdated) = outdated
        && let Ok(text) = serde_json::to_string(&outdated)
        && let Ok(value) = HeaderValue::from_str(&text)
    {
        response.headers_mut().insert(paths::OUTDATED, value);
    }
}
