//! `POST /1.0/seedbed/drift`, and the route by which each member inspects its host.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::State;
use axum::routing::{get, post};
use axum::{Extension, Router};

use crate::server::requests::CollectionRequest;
use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::{DriftRequest, DriftResolution, internal, paths};
use seedbed_model::Key;
use seedbed_service::access::caller::Caller;
use seedbed_service::plans::drift::inspect_host;
use seedbed_service::plans::{drift_report, resolve_drift};
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// The routes for drift.
pub fn routes() -> Router<Arc<ServerCore>> {
    Router::new()
        .route(paths::DRIFT, post(drift))
        .route(paths::DRIFT_ADOPT, post(adopt))
        .route(paths::DRIFT_REVERT, post(revert))
        .route(internal::DRIFT, get(host_drift))
}

/// `GET /internal/drift`: the drift on this member's host; with `?key=` that of one object.
async fn host_drift((State(server), Extension(caller), query): CollectionRequest) -> ApiResult {
    caller.member()?;
    let only = query.value("key").and_then(|key| key.parse::<Key>().ok());
    ApiResponse::of(&inspect_host(&server, only.as_ref()).await?)
}

/// `POST /1.0/seedbed/drift`.
async fn drift((State(server), Extension(caller), query): CollectionRequest, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let request: DriftRequest = parse(&body)?;
    if query.value("hosts").is_some_and(|hosts| hosts == "0") {
        return ApiResponse::of(&drift_report::without_hosts(&server, &request)?);
    }
    ApiResponse::of(&drift_report::report(&server, &request).await?)
}

/// `POST /1.0/seedbed/drift/adopt`.
async fn adopt(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let request: DriftResolution = parse(&body)?;
    resolve_drift::adopt(&server, &request, &caller.audit()).await?;
    ApiResponse::done()
}

/// `POST /1.0/seedbed/drift/revert`.
async fn revert(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let request: DriftResolution = parse(&body)?;
    resolve_drift::revert(&server, &request, &caller.audit()).await?;
    ApiResponse::done()
}
