//! `/1.0/storage-pools/POOL/volumes`: custom volumes, and the roots of instances beside them. Any member answers; only how much
//! is in a volume is asked of the member that has it.

mod snapshots;

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, Method};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Extension, Router};
use serde_json::{Map, Value, json};

use super::backups;
use crate::instances::progress::follow_existing;
use crate::routes::state::WorkloadRouteState;
use crate::state::Workloads;
use crate::volumes::snapshots::restore;
use crate::volumes::{OnMachine, VolumeRequest, copy, create, migration, root, view as volumes};
use seedbed_api::{ApiError, StorageVolume, StorageVolumePost, StorageVolumesPost, paths};
use seedbed_http::server::filter::ObjectFilter;
use seedbed_http::server::forwarding;
use seedbed_http::server::query::RequestQuery;
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_kinds::storage_volume::StorageVolume as Kind;
use seedbed_model::{Key, MemberName, ProjectName, suggest};
use seedbed_service::access::caller::Caller;
use seedbed_service::machine::failed;
use seedbed_service::objects::change::{self, ObjectUpdate};
use seedbed_service::objects::view::{self, Usage};
use seedbed_service::operations::Subject;
use seedbed_service::operations::handle::{OperationHandle, with_warnings};
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// The type of volumes that clients make. All others belong to instances and images.
const CUSTOM: &str = "custom";
/// The type of the roots of instances.
const ROOT: &str = "container";

/// The fields that a `PUT` replaces.
const EDITABLE: [&str; 2] = ["config", "description"];

/// The parts of a request for one volume: the pool, the type and the name.
type OneRequest = (State<Arc<ServerCore>>, Extension<Caller>, Path<(String, String, String)>, RequestQuery);

/// The routes.
pub fn routes() -> Router<WorkloadRouteState> {
    let all = "/1.0/storage-pools/{name}/volumes";
    let one = format!("{all}/{{type}}/{{volume}}");
    Router::new()
        .route(all, get(list).post(create_any))
        .route(&format!("{all}/{{type}}"), get(list_of_type).post(create_of_type))
        .route(&one, get(show).put(replace).patch(replace).post(rename).delete(remove))
        .merge(snapshots::routes(&one))
        .route(&format!("{one}/state"), get(state))
        .merge(backups::routes(&one))
}

async fn list(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(pool): Path<String>,
    query: RequestQuery,
) -> ApiResult {
    listed(&server, &caller, (&pool, None), &query)
}

async fn list_of_type(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path((pool, kind)): Path<(String, String)>,
    query: RequestQuery,
) -> ApiResult {
    listed(&server, &caller, (pool.as_str(), Some(kind.as_str())), &query)
}

fn listed(server: &ServerCore, caller: &Caller, (pool, kind): (&str, Option<&str>), query: &RequestQuery) -> ApiResult {
    caller.trusted()?;
    let (filter, target) = (ObjectFilter::read(query.value("filter"))?, query.target());
    let project = (!query.is_set("all-projects")).then(|| query.project());
    let mut shown = Vec::new();
    for volume in volumes::list(&server.replica, pool, project.as_ref(), caller.scope())? {
        let is_selected = kind.is_none_or(|kind| volume.kind == kind)
            && target.as_ref().is_none_or(|target| volume.location == target.as_str());
        let value = json!(volume);
        if is_selected && filter.passes(&value) {
            shown.push(if query.wants_objects() { value } else { json!(path_of(pool, &volume)) });
        }
    }
    ApiResponse::of(&shown)
}

fn path_of(pool: &str, volume: &StorageVolume) -> String {
    let StorageVolume { kind, name, project, location, .. } = volume;
    let project = (project != ProjectName::DEFAULT).then(|| format!("project={}", paths::escape(project)));
    let target = (location != "none").then(|| format!("target={}", paths::escape(location)));
    let query: Vec<String> = project.into_iter().chain(target).collect();
    let names: Vec<String> = name.split('/').map(paths::escape).collect();
    let path = format!("{}/{kind}/{}", paths::volumes(pool), names.join("/snapshots/"));
    if query.is_empty() { path } else { format!("{path}?{}", query.join("&")) }
}

async fn create_any(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(pool): Path<String>,
    query: RequestQuery,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    created(&server, &caller, pool, &query, parse(&body)?).await
}

async fn create_of_type(
    State(workloads): State<Arc<Workloads>>,
    Extension(caller): Extension<Caller>,
    Path((pool, kind)): Path<(String, String)>,
    query: RequestQuery,
    request: Request,
) -> Result<Response, ApiError> {
    let server = &workloads.server;
    caller.trusted()?;
    if kind == CUSTOM && backups::is_import(&request) {
        return backups::import((State(Arc::clone(&workloads)), Extension(caller), query), Some(pool), request).await;
    }
    let post = StorageVolumesPost { kind, ..parse(&forwarding::read(request).await?.1)? };
    Ok(created(server, &caller, pool, &query, post).await?.into_response())
}

async fn created(
    server: &Arc<ServerCore>,
    caller: &Caller,
    pool: String,
    query: &RequestQuery,
    mut post: StorageVolumesPost,
) -> ApiResult {
    if post.source.kind == "migration" {
        post.source = migration::as_copy(&server.replica, &post.source)?;
    }
    let target = server.replica.named_member(query.target());
    let request = VolumeRequest { project: query.project(), pool, name: post.name.clone(), target };
    if post.kind == CUSTOM && post.source.kind == "copy" {
        let key = copy::copy(server, caller, &request, &post).await?;
        return following(server, request.subject(server, "Copying storage volume"), key);
    }
    create::create(server, caller, &request, &post).await?;
    ApiResponse::done()
}

/// An operation that ends when the member has done what was committed of a volume.
fn following(server: &Arc<ServerCore>, subject: Subject, key: Key) -> ApiResult {
    let here = Arc::clone(server);
    let work = async move |handle: OperationHandle| match follow_existing(&here, &key, &handle).await {
        Ok(()) => Ok(Map::new()),
        Err(error) if matches!(error.status, 404 | 504) => Err(error),
        Err(error) => {
            let message = format!("{}; its member tries again, see: {}", error.message, suggest!("status"));
            Err(ApiError { message, ..error })
        }
    };
    ApiResponse::operation(&server.operations.start(subject, work))
}

/// The custom volume that a request names.
fn volume_request(
    (pool, kind, name): (String, String, String),
    query: &RequestQuery,
) -> Result<VolumeRequest, ApiError> {
    if kind != CUSTOM {
        let text = format!("volumes of the type {kind} belong to their instances and images: change those instead");
        return Err(ApiError::bad_request(text));
    }
    Ok(VolumeRequest { project: query.project(), pool, name, target: query.target() })
}

async fn show((State(server), Extension(caller), Path(names), query): OneRequest) -> ApiResult {
    caller.trusted()?;
    if names.1 == ROOT {
        let (_, shown) = root::find(&server.replica, &root_request(names, &query))?;
        return Ok(ApiResponse::of(&shown)?.tagged(&root::editable(&shown)));
    }
    if names.1 != CUSTOM {
        return Err(ApiError::not_found("Storage volume not found"));
    }
    let (store, is_clustered) = (server.replica.store(), server.replica.is_clustered()?);
    let volume = volume_request(names, &query)?.find(&store)?.object(&store)?;
    let shown = volumes::show(&volume, &Usage::of(&server.replica, [&volume])?.within(caller.scope()), is_clustered);
    // The tag is that of what a change is compared with.
    let editable = view::editable(&view::show(&Kind, &volume, None, &Usage::default()));
    Ok(ApiResponse::of(&shown)?.tagged(&editable))
}

/// The root of an instance that a request names.
fn root_request((pool, _, name): (String, String, String), query: &RequestQuery) -> VolumeRequest {
    VolumeRequest { project: query.project(), pool, name, target: None }
}

async fn replace(
    (State(server), Extension(caller), Path(names), query): OneRequest,
    method: Method,
    headers: HeaderMap,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    let mut fields: Map<String, Value> = parse(&body)?;
    let restored = fields.get("restore").and_then(Value::as_str).filter(|snapshot| !snapshot.is_empty());
    if names.1 == ROOT && restored.is_none() {
        root::update(&server, &caller, &root_request(names, &query), (&method, &headers, &body)).await?;
        return ApiResponse::done();
    }
    let path = volume_request(names, &query)?.current(&server).await?;
    if let Some(snapshot) = restored {
        restore(&server, &caller, &path, snapshot).await?;
        return ApiResponse::done();
    }
    // Clients send back all that they were shown.
    fields.retain(|field, _| EDITABLE.contains(&field.as_str()));
    let update = ObjectUpdate { headers: &headers, method: &method, fields: &fields, target: None };
    change::update(&server, &caller, &path, &update).await?;
    ApiResponse::done()
}

async fn remove((State(server), Extension(caller), Path(names), query): OneRequest) -> ApiResult {
    caller.trusted()?;
    let path = volume_request(names, &query)?.current(&server).await?;
    change::delete(&server, &caller, &path).await?;
    ApiResponse::done()
}

/// `POST …/NAME`: another name at once, another pool, project or member as an operation. Where the body names the member that has the
/// volume, the target is the one that gets it.
async fn rename((State(server), Extension(caller), Path(names), query): OneRequest, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let StorageVolumePost { name, pool, project, migration, source, target: receiver } = parse(&body)?;
    let target = if source.location.is_empty() { query.target() } else { Some(MemberName(source.location)) };
    let request = VolumeRequest { target, ..volume_request(names, &query)? };
    let from = request.current(&server).await?;
    if receiver.is_some() {
        return Err(migration::other_server());
    }
    let (subject, here) = (request.subject(&server, "Moving storage volume"), Arc::clone(&server));
    let stays = server.replica.named_member(query.target()).is_none_or(|target| Some(target) == from.location);
    if migration && stays {
        let offer = migration::offer(&server.replica, &request, &from)?;
        return ApiResponse::operation(&server.operations.start(subject, |handle| {
            offer.into_iter().for_each(|(name, value)| handle.show(name, value));
            async { Ok(Map::new()) }
        }));
    }
    let pool = if pool.is_empty() { request.pool.clone() } else { pool };
    let project = if project.is_empty() { request.project.clone() } else { ProjectName(project) };
    if stays && pool == request.pool && project == request.project {
        copy::rename(&server, &caller, &from, &VolumeRequest { name, ..request }).await?;
        return ApiResponse::done();
    }
    let to = VolumeRequest { project, name, pool, target: server.replica.named_member(query.target()) };
    let work = async move |handle: OperationHandle| {
        copy::relocate(&here, &caller, (&from, &to), &handle).await.map(with_warnings)
    };
    ApiResponse::operation(&server.operations.start(subject, work))
}

/// `GET …/state`: how much is in a volume. Only its member can tell.
async fn state(
    (State(server), Extension(caller), Path(names), query): OneRequest,
    request: Request,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let store = server.replica.store();
    let OnMachine { member, volume } = match names {
        names if names.1 == ROOT => root_request(names, &query).root_on_machine(&store)?,
        names => volume_request(names, &query)?.on_machine(&store)?,
    };
    if let Some(member) = member.filter(|member| *member != server.replica.node().name) {
        return forwarding::to_member(&server, &member, &caller, request).await;
    }
    let used = server.host.volumes.usage(&volume).await.map_err(failed)?;
    // Where nobody counts, LXD leaves the number out.
    let usage = used.map_or_else(|| json!({}), |used| json!({ "used": used }));
    Ok(ApiResponse::of(&json!({ "usage": usage }))?.into_response())
}
