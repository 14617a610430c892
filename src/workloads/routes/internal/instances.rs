//! The route for the containers of this member. Other members ask for them on behalf of their clients.

use axum::body::Bytes;
use axum::extract::State;
use axum::routing::{get, post};
use axum::{Extension, Router};

use crate::instances::count_names;
use crate::instances::runtime::{self, Detail};
use crate::routes::state::WorkloadRouteState;
use seedbed_api::internal;
use seedbed_http::server::requests::CollectionRequest;
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_service::peers::prerequisites::unready_here;
use seedbed_service::plans::sizes::measure_here;
use seedbed_service::wire::parse;

/// The routes.
pub fn routes() -> Router<WorkloadRouteState> {
    Router::new()
        .route(internal::INSTANCES, get(containers))
        .route(internal::SIZES, post(sizes))
        .route(internal::UNREADY, post(unready))
        .route(internal::ANNOUNCED, get(announced))
}

/// `GET /internal/instances`: every container of this member; with `recursion=1` also addresses and usage.
async fn containers((State(server), Extension(caller), query): CollectionRequest) -> ApiResult {
    caller.member()?;
    let detail = if query.wants_objects() { Detail::State } else { Detail::Power };
    ApiResponse::of(&runtime::here(&server, detail).await?)
}

/// `POST /internal/sizes`: the bytes of the instances and volumes with these keys.
async fn sizes((State(server), Extension(caller), _): CollectionRequest, body: Bytes) -> ApiResult {
    caller.member()?;
    let keys: Vec<seedbed_model::Key> = parse(&body)?;
    ApiResponse::of(&measure_here(&server, &keys).await)
}

/// `POST /internal/unready`: those of the instances with these keys that others may not start after yet.
async fn unready((State(server), Extension(caller), _): CollectionRequest, body: Bytes) -> ApiResult {
    caller.member()?;
    let (keys, host): (Vec<seedbed_model::Key>, _) =
        (parse(&body)?, (server.host.containers.as_ref(), server.cluster.probes.as_ref()));
    ApiResponse::of(&unready_here(&server.replica, host, &keys).await?)
}

/// `GET /internal/announced`.
async fn announced((State(server), Extension(caller), _): CollectionRequest) -> ApiResult {
    caller.member()?;
    ApiResponse::of(&count_names::here(&server).await)
}
