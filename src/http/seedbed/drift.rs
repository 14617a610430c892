//! `POST /1.0/seedbed/drift`, and the route by which each member inspects its host.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::State;
use axum::routing::{get, post};
use axum::{Extension, Router};

use crate::server::requests::CollectionRequest;
use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::{DRIFT_FORMAT, DriftReport, DriftRequest, DriftResolution, internal, paths};
use seedbed_kinds::source::SourceKind;
use seedbed_model::{Key, ProjectName};
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::peers::fanout;
use seedbed_service::plans::drift::{
    DriftScope, LIMIT, add_edits, add_host_drift, add_missing, add_pending, inspect_host,
};
use seedbed_service::plans::resolve_drift;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;
use seedbed_store::AuditQuery;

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
async fn drift(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let request: DriftRequest = parse(&body)?;
    server.replica.store().read_index().await.map_err(store_failed)?;
    if let Some(name) = &request.source {
        ObjectPath::new(&SourceKind, ProjectName::default(), name).object(&server.replica.store())?;
    }
    let only = request.desired.as_ref().filter(|it| it.objects.len() == 1).and_then(|it| it.objects.keys().next());
    let path = format!("{}?key={}", internal::DRIFT, paths::escape(&only.map(Key::to_string).unwrap_or_default()));
    let hosts = fanout::get(&server, &path, LIMIT, inspect_host(&server, only)).await?;
    let scope = DriftScope { request: &request };
    let state = scope.read(&server.replica.store()).map_err(store_failed)?;
    let history = server.replica.store().audit(&AuditQuery::default()).map_err(store_failed)?;
    let mut report =
        DriftReport { format_version: DRIFT_FORMAT.to_owned(), revision: state.revision, ..DriftReport::default() };
    add_edits(&server, &state, &scope, &history, &mut report);
    add_missing(&state, &scope, &history, &mut report);
    add_host_drift(&state, &scope, hosts, &mut report);
    add_pending(&state, &scope, &mut report);
    report.drift.sort_by(|one, other| (&one.key, &one.field).cmp(&(&other.key, &other.field)));
    ApiResponse::of(&report)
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
