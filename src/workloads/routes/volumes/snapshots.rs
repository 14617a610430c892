//! `…/volumes/custom/NAME/snapshots`. Any member answers: what is asked for is stored, and the member of the volume does it.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::HeaderMap;
use axum::routing::get;
use axum::{Extension, Router};
use serde_json::Map;

use super::{OneRequest, ROOT, following, root_request, volume_request};
use crate::instances::place;
use crate::routes::state::WorkloadRouteState;
use crate::snapshots::{begin, moment, revise};
use crate::volumes::{VolumeRequest, root, snapshots};
use seedbed_api::{ApiError, InstanceSnapshotPost, StorageVolumeSnapshot, paths};
use seedbed_http::server::requests::ObjectRequest;
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_plan::read_set;
use seedbed_plan::requests::{self, ApiRequest, SnapshotChange};
use seedbed_service::objects::change;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::operations::handle::OperationHandle;
use seedbed_service::wire::{check_match, parse, patched};

/// The parts of a request for one snapshot: the pool, the type, the volume and its own name.
type VolumeSnapshotRequest = ObjectRequest<(String, String, String, String)>;

/// The routes below that of one volume.
pub fn routes(volume: &str) -> Router<WorkloadRouteState> {
    let one = get(show).put(replace).patch(replace).post(rename).delete(remove);
    Router::new()
        .route(&format!("{volume}/snapshots"), get(list).post(create))
        .route(&format!("{volume}/snapshots/{{snapshot}}"), one)
}

async fn list((State(server), Extension(caller), Path(names), query): OneRequest) -> ApiResult {
    caller.trusted()?;
    let (kind, store) = (names.1.clone(), server.replica.store());
    let (parent, volume) = if kind == ROOT {
        let volume = root_request(names, &query);
        (root::find(&server.replica, &volume)?.0, volume)
    } else {
        let volume = volume_request(names, &query)?;
        (volume.find(&store)?.object(&store)?, volume)
    };
    let all = snapshots::list(&parent)?.into_iter();
    if query.wants_objects() {
        let in_full =
            |it: StorageVolumeSnapshot| StorageVolumeSnapshot { name: format!("{}/{}", volume.name, it.name), ..it };
        return ApiResponse::of(&all.map(in_full).collect::<Vec<_>>());
    }
    let below = format!("{}/{kind}/{}", paths::volumes(&volume.pool), paths::escape(&volume.name));
    ApiResponse::of(&all.map(|it| format!("{below}/snapshots/{}", paths::escape(&it.name))).collect::<Vec<_>>())
}

async fn create((State(server), Extension(caller), Path(names), query): OneRequest, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let volume = volume_request(names, &query)?;
    let new = begin(&server, &caller, &volume.current(&server).await?, &parse(&body)?).await?;
    let (subject, here) = (volume.subject(&server, "Creating storage volume snapshot"), Arc::clone(&server));
    let work = async move |handle: OperationHandle| new.finish(&here, &caller, &handle).await.map(|()| Map::new());
    ApiResponse::operation(&server.operations.start(subject, work))
}

async fn show(request: VolumeSnapshotRequest) -> ApiResult {
    let (_, _, snapshot) = find(&request).await?;
    Ok(ApiResponse::of(&snapshot)?.tagged(&snapshot.expires_at))
}

async fn replace(request: VolumeSnapshotRequest, headers: HeaderMap, body: Bytes) -> ApiResult {
    let (_, path, now) = find(&request).await?;
    check_match(&headers, &now.expires_at)?;
    let put: StorageVolumeSnapshot = patched(&now, &body)?;
    let expires_at = moment(put.expires_at.as_deref().unwrap_or_default())?;
    let (State(server), Extension(caller), ..) = request;
    let decide =
        |request: &ApiRequest<'_>| requests::annotate_snapshot(request, &now.name, &put.description, expires_at);
    change::begin(&server, &caller, &path, &read_set::of_snapshots, decide).await?;
    ApiResponse::done()
}

async fn rename(request: VolumeSnapshotRequest, body: Bytes) -> ApiResult {
    let InstanceSnapshotPost { name: to, migration } = parse(&body)?;
    if migration {
        return Err(ApiError::new(501, "snapshots cannot move to other servers"));
    }
    change(request, "Renaming storage volume snapshot", |name| SnapshotChange::Rename { name, to }).await
}

async fn remove(request: VolumeSnapshotRequest) -> ApiResult {
    change(request, "Deleting storage volume snapshot", |name| SnapshotChange::Remove { name }).await
}

async fn change(
    request: VolumeSnapshotRequest,
    description: &'static str,
    of: impl FnOnce(String) -> SnapshotChange,
) -> ApiResult {
    let (_, path, snapshot) = find(&request).await?;
    let (State(server), Extension(caller), Path((pool, kind, name, _)), query) = request;
    let volume = volume_request((pool, kind, name), &query)?;
    let key = revise(&server, &caller, &path, &of(snapshot.name)).await?;
    following(&server, volume.subject(&server, description), key)
}

async fn find(request: &VolumeSnapshotRequest) -> Result<(VolumeRequest, ObjectPath, StorageVolumeSnapshot), ApiError> {
    let (State(server), Extension(caller), Path((pool, kind, volume, name)), query) = request;
    caller.trusted()?;
    let names = (pool.clone(), kind.clone(), volume.clone());
    let (path, volume) = if kind == ROOT {
        let volume = root_request(names, query);
        root::find(&server.replica, &volume)?;
        (place::path(query.project(), &volume.name), volume)
    } else {
        let volume = volume_request(names, query)?;
        (volume.current(server).await?, volume)
    };
    let found = snapshots::list(&path.object(&server.replica.store())?)?.into_iter().find(|it| it.name == *name);
    Ok((volume, path, found.ok_or_else(|| ApiError::not_found("Storage volume snapshot not found"))?))
}
