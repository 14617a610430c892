//! The routes for the hardware of a member and for its load.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{Path, Request, State};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Extension, Router};
use serde_json::json;

use crate::lxd::machine::usage_of;
use crate::server::forwarding;
use crate::server::requests::CollectionRequest;
use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::{ApiError, paths};
use seedbed_kinds::Resource as _;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_model::MemberName;
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::machine::failed;
use seedbed_service::server::ServerCore;

/// The routes.
pub fn routes() -> Router<Arc<ServerCore>> {
    Router::new()
        .route(paths::RESOURCES, get(show))
        .route(&format!("{}/{{name}}/state", paths::MEMBERS), get(member_state))
}

/// `GET /1.0/resources[?target=]`.
async fn show(
    (State(server), Extension(caller), query): CollectionRequest,
    request: Request,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    if let Some(target) = query.target().filter(|target| *target != server.replica.node().name) {
        return forwarding::to_member(&server, &target, &caller, request).await;
    }
    let resources = server.host.hardware.resources().await.map_err(failed)?;
    Ok(ApiResponse::of(&resources)?.into_response())
}

/// `GET /1.0/cluster/members/X/state`: the load of a member and the usage of its pools, as later versions of LXD have
/// them.
async fn member_state(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<MemberName>,
    request: Request,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    server.replica.member(&name)?;
    if name != server.replica.node().name {
        return forwarding::to_member(&server, &name, &caller, request).await;
    }
    Ok(own_state(&server).await?.into_response())
}

async fn own_state(server: &ServerCore) -> ApiResult {
    let load = server.host.hardware.load().await.map_err(failed)?;
    let mut pools = BTreeMap::new();
    for pool in server.replica.store().list(StoragePool::KIND).map_err(store_failed)? {
        // A pool that is broken or not made yet does not hide the others.
        match usage_of(server, &pool).await {
            Ok(usage) => drop(pools.insert(pool.key.name, usage)),
            Err(error) => tracing::debug!(pool = %pool.key.name, %error, "its usage is not shown"),
        }
    }
    ApiResponse::of(&json!({"sysinfo": load, "storage_pools": pools, "loops": server.replica.loops.all()}))
}
