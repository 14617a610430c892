//! Moves of instances to other members. Any member commits them: the one that has the instance may be why it is to move.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use serde_json::Map;

use crate::instances::{place, subject};
use crate::transfer::moving::Move;
use seedbed_api::{ApiError, InstancePost};
use seedbed_http::server::requests::ObjectRequest;
use seedbed_http::server::response::{ApiResponse, ApiResult};

/// `POST /1.0/instances/NAME?target=MEMBER` with `migration`.
pub async fn migrate(
    (State(server), Extension(caller), Path(name), query): ObjectRequest,
    post: &InstancePost,
) -> ApiResult {
    caller.trusted()?;
    if !post.pool.is_empty() || !post.project.is_empty() {
        return Err(ApiError::new(
            501,
            "instances do not move to other pools and projects: export it, and import it there",
        ));
    }
    let Some(target) = query.target() else {
        return Err(ApiError::new(501, "instances do not move to other servers: export it, and import it there"));
    };
    if post.instance_only || !(post.name.is_empty() || post.name == name) {
        return Err(ApiError::new(
            501,
            "an instance moves with its name and its snapshots: change those before or after",
        ));
    }
    let begun = Move::begin(&server, &caller, &place::path(query.project(), &name), &target).await?;
    let (subject, here) = (subject(&server, "Migrating instance", &begun.instance), Arc::clone(&server));
    let finish = async move |handle| begun.finish(&here, &caller, &handle).await.map(|()| Map::new());
    ApiResponse::operation(&server.operations.start(subject, finish))
}
