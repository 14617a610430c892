//! `POST /1.0/seedbed/manage`: `adopt` and `protect`.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::State;

use crate::api::ManageRequest;
use crate::http::server::response::{ApiResponse, ApiResult};
use crate::service::access::caller::Caller;
use crate::service::ownership;
use crate::service::server::Server;
use crate::service::wire::parse;

/// `POST /1.0/seedbed/manage`.
pub async fn manage(State(server): State<Arc<Server>>, Extension(caller): Extension<Caller>, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let request: ManageRequest = parse(&body)?;
    ownership::manage(&server, &caller, &request).await?;
    ApiResponse::done()
}
