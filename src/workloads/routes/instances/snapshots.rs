//! Snapshots of instances. Any member answers: what is asked for is stored, and the member of the instance does it.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::HeaderMap;
use serde_json::Map;

use super::collection::in_project;
use crate::instances::view::View;
use crate::instances::{place, progress, subject};
use crate::snapshots::{begin, moment, revise};
use seedbed_api::{
    ApiError, InstanceSnapshot, InstanceSnapshotPost, InstanceSnapshotPut, InstanceSnapshotsPost, paths,
};
use seedbed_http::server::query::RequestQuery;
use seedbed_http::server::requests::ObjectRequest;
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_plan::requests::SnapshotChange;
use seedbed_service::access::caller::Caller;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::{check_match, parse};

/// The parts of a request for one snapshot.
type SnapshotRequest = (State<Arc<ServerCore>>, Extension<Caller>, Path<(String, String)>, RequestQuery);

/// `GET /1.0/instances/NAME/snapshots`.
pub async fn list((State(server), Extension(caller), Path(name), query): ObjectRequest) -> ApiResult {
    caller.trusted()?;
    let instance = place::path(query.project(), &name).object(&server.replica.store())?;
    let snapshots = View::new(&server.replica)?.snapshots(&instance)?;
    if query.wants_objects() {
        return ApiResponse::of(&snapshots);
    }
    let (all, project) = (format!("{}/snapshots", paths::instance(&name)), in_project(&instance.key.project));
    let path = |snapshot: &InstanceSnapshot| format!("{all}/{}{project}", paths::escape(&snapshot.name));
    ApiResponse::of(&snapshots.iter().map(path).collect::<Vec<_>>())
}

/// `POST /1.0/instances/NAME/snapshots`: the operation ends when the snapshot is there.
pub async fn create((State(server), Extension(caller), Path(name), query): ObjectRequest, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let post: InstanceSnapshotsPost = parse(&body)?;
    let new = begin(&server, &caller, &place::path(query.project(), &name), &post).await?;
    let (subject, here) = (subject(&server, "Snapshotting instance", &new.parent), Arc::clone(&server));
    let operation = server
        .operations
        .start(subject, async move |handle| new.finish(&here, &caller, &handle).await.map(|()| Map::new()));
    ApiResponse::operation(&operation)
}

/// `GET /1.0/instances/NAME/snapshots/SNAPSHOT`.
pub async fn show(request: SnapshotRequest) -> ApiResult {
    let snapshot = find(&request)?;
    Ok(ApiResponse::of(&snapshot)?.tagged(&snapshot.expires_at))
}

/// `PUT` and `PATCH /1.0/instances/NAME/snapshots/SNAPSHOT`: when it is deleted by itself. Nothing else of it changes.
pub async fn replace(request: SnapshotRequest, headers: HeaderMap, body: Bytes) -> ApiResult {
    let snapshot = find(&request)?;
    check_match(&headers, &snapshot.expires_at)?;
    let put: InstanceSnapshotPut = parse(&body)?;
    let (name, expires_at) = (snapshot.name, put.expires_at.unwrap_or(snapshot.expires_at));
    let change = SnapshotChange::Expire { name, expires_at: moment(&expires_at)? };
    change_it(request, &change, "Updating snapshot").await
}

/// `POST /1.0/instances/NAME/snapshots/SNAPSHOT`: another name.
pub async fn rename(request: SnapshotRequest, body: Bytes) -> ApiResult {
    let snapshot = find(&request)?;
    let InstanceSnapshotPost { name: to, migration } = parse(&body)?;
    if migration {
        return Err(ApiError::new(501, "snapshots cannot move to other servers yet"));
    }
    change_it(request, &SnapshotChange::Rename { name: snapshot.name, to }, "Renaming snapshot").await
}

/// `DELETE /1.0/instances/NAME/snapshots/SNAPSHOT`.
pub async fn remove(request: SnapshotRequest) -> ApiResult {
    let snapshot = find(&request)?;
    change_it(request, &SnapshotChange::Remove { name: snapshot.name }, "Deleting snapshot").await
}

fn find(
    (State(server), Extension(caller), Path((name, snapshot)), query): &SnapshotRequest,
) -> Result<InstanceSnapshot, ApiError> {
    caller.trusted()?;
    let instance = place::path(query.project(), name).object(&server.replica.store())?;
    let all = View::new(&server.replica)?.snapshots(&instance)?;
    let found = all.into_iter().find(|shown| shown.name == *snapshot);
    found.ok_or_else(|| ApiError::not_found("Instance snapshot not found"))
}

async fn change_it(
    (State(server), Extension(caller), Path((name, _)), query): SnapshotRequest,
    change: &SnapshotChange,
    description: &'static str,
) -> ApiResult {
    let key = revise(&server, &caller, &place::path(query.project(), &name), change).await?;
    let (subject, here) = (subject(&server, description, &key), Arc::clone(&server));
    let operation = server
        .operations
        .start(subject, async move |handle| progress::follow(&here, &key, &handle).await.map(|()| Map::new()));
    ApiResponse::operation(&operation)
}
