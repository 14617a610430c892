//! `/1.0/seedbed/confirm`: confirms or reverts the apply that waits to be confirmed.

use std::sync::Arc;

use axum::extract::State;
use axum::routing::{get, post};
use axum::{Extension, Router};

use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::paths;
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::plans::confirm::{confirm_pending, dismiss_report, revert_pending, state};
use seedbed_service::server::ServerCore;

/// The routes for the pending apply.
pub fn routes() -> Router<Arc<ServerCore>> {
    Router::new()
        .route(paths::CONFIRM, get(show).post(confirm).delete(dismiss))
        .route(&format!("{}/revert", paths::CONFIRM), post(revert))
}

/// `GET /1.0/seedbed/confirm`.
async fn show(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    server.replica.store().read_index().await.map_err(store_failed)?;
    ApiResponse::of(&state(&server.replica)?)
}

/// `POST /1.0/seedbed/confirm`: confirms the apply.
async fn confirm(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    let pending_apply = confirm_pending(&server, &caller).await?;
    ApiResponse::of(&pending_apply)
}

/// `POST /1.0/seedbed/confirm/revert`: reverts the apply now.
async fn revert(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    let pending_apply = revert_pending(&server, &caller).await?;
    ApiResponse::of(&pending_apply)
}

/// `DELETE /1.0/seedbed/confirm`: dismisses the report on objects that could not be reverted.
async fn dismiss(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    dismiss_report(&server, &caller).await?;
    ApiResponse::done()
}
