//! `/1.0/cluster/groups`: the groups of members.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, Method};
use axum::routing::get;
use axum::{Extension, Router};

use crate::cluster::group_changes;
use crate::routes::state::MembershipRouteState;
use seedbed_api::{ClusterGroup, paths};
use seedbed_http::server::requests::CollectionRequest;
use seedbed_http::server::response::{ApiResponse, ApiResult, url};
use seedbed_service::access::caller::Caller;
use seedbed_service::cluster::groups::{COLLECTION, Groups};
use seedbed_service::server::ServerCore;
use seedbed_service::wire::{check_match, parse, patched};

/// The routes of the groups.
pub fn routes() -> Router<MembershipRouteState> {
    let one = get(show).put(replace).patch(replace).post(rename).delete(remove);
    Router::new().route(paths::GROUPS, get(list).post(create)).route(&format!("{}/{{name}}", paths::GROUPS), one)
}

async fn list((State(server), Extension(caller), query): CollectionRequest) -> ApiResult {
    caller.trusted()?;
    let groups = Groups::read(&server.replica)?;
    let names = groups.names()?;
    let shown = names.iter().map(|name| groups.show(name)).collect::<Result<Vec<_>, _>>()?;
    ApiResponse::list(&query, names.iter().map(|name| url(COLLECTION, name)).zip(shown))
}

async fn show(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
) -> ApiResult {
    caller.trusted()?;
    let group = Groups::read(&server.replica)?.show(&name)?;
    Ok(ApiResponse::of(&group)?.tagged(&group.put))
}

async fn create(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let ClusterGroup { name, put } = parse(&body)?;
    group_changes::create(&server, &caller, &name, put).await?;
    ApiResponse::created(format!("{}/{}", paths::GROUPS, paths::escape(&name)))
}

async fn replace(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
    method: Method,
    headers: HeaderMap,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    group_changes::replace(&server, &caller, &name, |now| {
        check_match(&headers, now)?;
        if method == Method::PATCH { patched(now, &body) } else { parse(&body) }
    })
    .await?;
    ApiResponse::done()
}

async fn rename(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    let ClusterGroup { name: new, .. } = parse(&body)?;
    group_changes::rename(&server, &caller, &name, &new).await?;
    ApiResponse::created(format!("{}/{}", paths::GROUPS, paths::escape(&new)))
}

async fn remove(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
) -> ApiResult {
    caller.trusted()?;
    group_changes::remove(&server, &caller, &name).await?;
    ApiResponse::done()
}
