//! The route for the host check: a member tries changes out on its host, without changing anything.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::State;
use axum::routing::post;
use axum::{Extension, Router};

use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::internal;
use seedbed_service::access::caller::Caller;
use seedbed_service::commit::host_check::{ProposedObject, check_here};
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// The route.
pub fn routes() -> Router<Arc<ServerCore>> {
    Router::new().route(internal::HOST_CHECK, post(check))
}

/// `POST /internal/judge`: the changes that this member's host would reject.
async fn check(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>, body: Bytes) -> ApiResult {
    caller.member()?;
    let candidates: Vec<ProposedObject> = parse(&body)?;
    ApiResponse::of(&check_here(&server, &candidates).await)
}
