//! The route for the host check: a member tries changes out on its host, without changing anything.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::State;
use axum::routing::post;
use axum::{Extension, Router};

use crate::api::internal;
use crate::http::server::response::{ApiResponse, ApiResult};
use crate::service::access::caller::Caller;
use crate::service::commit::host_check::{ProposedObject, check_here};
use crate::service::server::Server;
use crate::service::wire::parse;

/// The route.
pub fn routes() -> Router<Arc<Server>> {
    Router::new().route(internal::HOST_CHECK, post(check))
}

/// `POST /internal/judge`: the changes that this member's host would reject.
async fn check(State(server): State<Arc<Server>>, Extension(caller): Extension<Caller>, body: Bytes) -> ApiResult {
    caller.member()?;
    let candidates: Vec<ProposedObject> = parse(&body)?;
    ApiResponse::of(&check_here(&server, &candidates).await)
}
