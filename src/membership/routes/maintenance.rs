//! `POST /1.0/cluster/members/NAME/state` and `/1.0/seedbed/upgrade`.

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::routing::{get, post};
use axum::{Extension, Router};

use crate::maintenance::{evacuation, upgrade};
use crate::routes::state::MembershipRouteState;
use seedbed_api::maintenance::{ClusterMemberStatePost, UpgradePost};
use seedbed_api::paths;
use seedbed_http::server::requests::{CollectionRequest, ObjectRequest};
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_model::MemberName;
use seedbed_service::wire::parse;

/// The routes.
pub fn routes() -> Router<MembershipRouteState> {
    Router::new()
        .route(&format!("{}/{{name}}/state", paths::MEMBERS), post(change_state))
        .route(paths::UPGRADE, get(show).post(begin).delete(cancel))
        .route(paths::FINALIZE, post(finalize))
}

async fn change_state(
    (State(server), Extension(caller), Path(name), _): ObjectRequest<MemberName>,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    let request: ClusterMemberStatePost = parse(&body)?;
    ApiResponse::operation(&evacuation::start(&server, caller.audit(), name, &request).await?)
}

async fn show((State(server), Extension(caller), _): CollectionRequest) -> ApiResult {
    caller.trusted()?;
    ApiResponse::of(&upgrade::status(&server.replica)?)
}

async fn begin((State(server), Extension(caller), _): CollectionRequest, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let request: UpgradePost = parse(&body)?;
    upgrade::begin(&server, &caller.audit(), &request).await?;
    ApiResponse::of(&upgrade::status(&server.replica)?)
}

async fn cancel((State(server), Extension(caller), _): CollectionRequest) -> ApiResult {
    caller.trusted()?;
    upgrade::cancel(&server, &caller.audit()).await?;
    ApiResponse::of(&upgrade::status(&server.replica)?)
}

async fn finalize((State(server), Extension(caller), _): CollectionRequest) -> ApiResult {
    caller.trusted()?;
    upgrade::finalize(&server, &caller.audit()).await?;
    ApiResponse::of(&upgrade::status(&server.replica)?)
}
