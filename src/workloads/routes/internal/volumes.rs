//! The route by which other members get volumes of this one.

use axum::body::Bytes;
use axum::extract::State;
use axum::response::Response;
use axum::routing::post;
use axum::{Extension, Router};

use crate::routes::state::WorkloadRouteState;
use crate::transfer::peers;
use seedbed_api::{ApiError, internal};
use seedbed_http::server::requests::CollectionRequest;
use seedbed_http::server::streaming::body_of;
use seedbed_service::wire::parse;

/// The routes.
pub fn routes() -> Router<WorkloadRouteState> {
    Router::new().route(internal::VOLUMES, post(send))
}

/// `POST /internal/volumes`: the volume that the body names. Nothing is changed.
async fn send((State(server), Extension(caller), _): CollectionRequest, body: Bytes) -> Result<Response, ApiError> {
    caller.member()?;
    Ok(Response::new(body_of(peers::send(&server, &parse(&body)?).await?)))
}
