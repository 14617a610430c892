//! The route for the containers of this member. Other members ask for them on behalf of their clients.

use std::sync::Arc;

use axum::extract::State;
use axum::routing::get;
use axum::{Extension, Router};

use crate::api::internal;
use crate::http::server::requests::CollectionRequest;
use crate::http::server::response::{ApiResponse, ApiResult};
use crate::service::instances::runtime::{self, Detail};
use crate::service::server::Server;

/// The routes.
pub fn routes() -> Router<Arc<Server>> {
    Router::new().route(internal::INSTANCES, get(containers))
}

/// `GET /internal/instances`: every container of this member; with `recursion=1` also addresses and usage.
async fn containers((State(server), Extension(caller), query): CollectionRequest) -> ApiResult {
    caller.member()?;
    let detail = if query.wants_objects() { Detail::State } else { Detail::Power };
    ApiResponse::of(&runtime::here(&server, detail).await?)
}
