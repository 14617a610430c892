//! `POST /1.0/seedbed/manage`: `adopt` and `protect`.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::State;

use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::ManageRequest;
use seedbed_service::access::caller::Caller;
use seedbed_service::ownership;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// `POST /1.0/seedbed/manage`.
pub async fn manage(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    let request: ManageRequest = parse(&body)?;
    ownership::manage(&server, &caller, &request).await?;
    ApiResponse::done()
}
