//! `POST /1.0/cluster/members`: join tokens.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::Method;
use axum::response::{IntoResponse, Response};

use crate::api::joining::JoinTokenPost;
use crate::api::{ApiError, paths};
use crate::http::server::response::{ApiResponse, relayed};
use crate::service::access::caller::Caller;
use crate::service::cluster::joining::invite::invite;
use crate::service::peers::forward;
use crate::service::server::Server;
use crate::service::wire::parse;

/// `POST /1.0/cluster/members`: makes a token for new members.
pub async fn add(
    State(server): State<Arc<Server>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let request: JoinTokenPost = parse(&body)?;
    // Only the leader removes members.
    if request.replace
        && let Some(answer) = forward::to_leader(&server, Method::POST, paths::MEMBERS, &caller.audit(), body).await?
    {
        return Ok(relayed(answer));
    }
    Ok(ApiResponse::operation(&invite(&server, &caller, &request).await?)?.into_response())
}
