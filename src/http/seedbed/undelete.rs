//! `POST /1.0/seedbed/undelete`, and the route by which a member checks a removal on its host.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::State;

use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::{ApiError, UndeleteRequest};
use seedbed_kinds as kinds;
use seedbed_model::Object;
use seedbed_service::access::caller::Caller;
use seedbed_service::commit::removal_check::check_here;
use seedbed_service::objects::change;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// `POST /internal/removal`: the obstacles to a removal on this host.
pub async fn removal_check(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> ApiResult {
    caller.member()?;
    let objects: Vec<Object> = parse(&body)?;
    ApiResponse::of(&check_here(&server, &objects).await)
}

/// `POST /1.0/seedbed/undelete`: cancels removals. Parts that are gone already are created again.
pub async fn undelete(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    let UndeleteRequest { keys } = parse(&body)?;
    if keys.is_empty() {
        return Err(ApiError::bad_request("the request names no object"));
    }
    for key in keys {
        let kind = kinds::of(&key).ok_or_else(|| ApiError::not_found(format!("there is no {key}")))?;
        let path = ObjectPath { kind, project: key.project, name: key.name, location: key.location };
        change::undelete(&server, &caller, &path).await?;
    }
    ApiResponse::done()
}
