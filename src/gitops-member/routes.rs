//! `/1.0/sources/X/…`: status, sync, push hook, suspend, resume and controller of a source.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, Method};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post};
use axum::{Extension, Router};
use serde::Deserialize;
use serde_json::json;

use crate::claims::ClaimsQuery;
use crate::controllers::ControllerLeases;
use crate::loader::Loader;
use crate::requests::{self, find, source_status_now};
use seedbed_api::{ApiError, internal, paths};
use seedbed_http::server::response::{ApiResponse, ApiResult, relayed};
use seedbed_model::Timestamp;
use seedbed_service::access::caller::Caller;
use seedbed_service::peers::forward;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// The routes of sources besides those of all objects.
pub fn routes(loader: Arc<Loader>, leases: Arc<ControllerLeases>) -> Router<Arc<ServerCore>> {
    Router::new()
        .route("/1.0/sources/{name}/status", get(status))
        .route("/1.0/sources/{name}/sync", post(sync))
        .route("/1.0/sources/{name}/retry", post(retry))
        .route("/1.0/sources/{name}/hook", post(hook))
        .route("/1.0/sources/{name}/suspend", post(suspend))
        .route("/1.0/sources/{name}/resume", post(resume))
        .route(
            "/1.0/sources/{name}/controller",
            post(move |server, caller, name, body| controller(server, caller, leases, name, body)),
        )
        .route(internal::SOURCE_CLAIMS, post(move |server, caller, body| claims(server, caller, loader, body)))
}

async fn claims(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    loader: Arc<Loader>,
    body: Bytes,
) -> ApiResult {
    caller.member()?;
    ApiResponse::of(&parse::<ClaimsQuery>(&body)?.answer(&server, &loader).await?)
}

/// `GET /1.0/sources/NAME/status`.
async fn status(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
) -> ApiResult {
    caller.trusted()?;
    let object = find(&server.replica.store(), &name)?;
    let status = source_status_now(&server.replica, &object)?;
    ApiResponse::of(&status.shown())
}

/// `POST /1.0/sources/NAME/sync`: requests a sync now. The response has its number; the status says when it has ended.
async fn sync(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
) -> ApiResult {
    caller.trusted()?;
    let status = requests::request_sync(&server, &caller, &name).await?;
    ApiResponse::of(&json!({ "requested": status.requested }))
}

/// `POST /1.0/sources/NAME/retry`: the same for a set that was rolled back.
async fn retry(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
) -> ApiResult {
    caller.trusted()?;
    ApiResponse::of(&json!({ "requested": requests::retry(&server, &caller, &name).await?.requested }))
}

/// `POST /1.0/sources/NAME/hook`: a git server requests a sync. It needs no certificate.
async fn hook(
    State(server): State<Arc<ServerCore>>,
    Path(name): Path<String>,
    headers: HeaderMap,
    body: Bytes,
) -> ApiResult {
    requests::pushed(&server, &name, &headers, &body).await?;
    ApiResponse::done()
}

/// `POST /1.0/sources/NAME/controller`: a controller takes or keeps its lease, and reports its status. The leader answers.
async fn controller(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    leases: Arc<ControllerLeases>,
    Path(name): Path<String>,
    body: Bytes,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let call = parse(&body)?;
    let path = format!("/1.0/sources/{}/controller", paths::escape(&name));
    if let Some(answer) = forward::to_leader(&server, Method::POST, &path, &caller.audit(), body).await? {
        return Ok(relayed(answer));
    }
    Ok(ApiResponse::of(&leases.answer(&server, &name, &caller.audit(), call).await?)?.into_response())
}

#[derive(Deserialize)]
struct SuspendRequest {
    until: Timestamp,
}

/// `POST /1.0/sources/NAME/suspend`: suspends the source until a time.
async fn suspend(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    let SuspendRequest { until } = parse(&body)?;
    requests::suspend(&server, &caller, &name, until).await?;
    ApiResponse::done()
}

/// `POST /1.0/sources/NAME/resume`.
async fn resume(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
) -> ApiResult {
    caller.trusted()?;
    requests::resume(&server, &caller, &name).await?;
    ApiResponse::done()
}
