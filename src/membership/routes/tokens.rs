//! `POST /1.0/cluster/members`: join tokens.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::Method;
use axum::response::{IntoResponse, Response};

use crate::cluster::joining::invite::invite;
use crate::state::Membership;
use seedbed_api::joining::JoinTokenPost;
use seedbed_api::{ApiError, paths};
use seedbed_http::server::response::{ApiResponse, relayed};
use seedbed_service::access::caller::Caller;
use seedbed_service::peers::forward;
use seedbed_service::wire::parse;

/// `POST /1.0/cluster/members`: makes a token for new members.
pub async fn add(
    State(membership): State<Arc<Membership>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> Result<Response, ApiError> {
    let server = &membership.server;
    caller.trusted()?;
    let request: JoinTokenPost = parse(&body)?;
    // Only the leader removes members.
    if request.replace
        && let Some(answer) = forward::to_leader(server, Method::POST, paths::MEMBERS, &caller.audit(), body).await?
    {
        return Ok(relayed(answer));
    }
    Ok(ApiResponse::operation(&invite(&membership, &caller, &request).await?)?.into_response())
}
