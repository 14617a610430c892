//! `GET /1.0/seedbed/steps`: the progress of long steps.

use std::sync::Arc;

use axum::extract::State;
use axum::routing::get;
use axum::{Extension, Router};

use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::paths;
use seedbed_service::access::caller::Caller;
use seedbed_service::server::ServerCore;
use seedbed_service::steps;

/// The route.
pub fn routes() -> Router<Arc<ServerCore>> {
    Router::new().route(paths::STEPS, get(list))
}

/// The long steps of all members. Another member only gets those of this one.
async fn list(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    if caller.member().is_ok() {
        return ApiResponse::of(&steps::here(&server));
    }
    ApiResponse::of(&steps::everywhere(&server).await?)
}
