//! The routes by which a member stops: the request to do so, its announcement, and the hand-over of its vote.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::State;

use crate::cluster::shutdown::secure_quorum;
use crate::state::Membership;
use seedbed_api::ApiError;
use seedbed_http::server::requests::CollectionRequest;
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_kinds::member::id_of;
use seedbed_model::MemberId;
use seedbed_service::access::caller::Caller;
use seedbed_service::cluster::member_records::MemberRecords;
use seedbed_service::cluster::roles::RoleAssignment;
use seedbed_service::error::store_failed;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// `PUT /internal/shutdown[?force=1]`: stops this daemon. Only a local caller could start it again.
pub async fn shutdown((State(membership), Extension(caller), query): CollectionRequest<Membership>) -> ApiResult {
    if !matches!(caller, Caller::Local { .. }) {
        return Err(ApiError::forbidden());
    }
    if !query.is_set("force") {
        secure_quorum(&membership.server).await?;
    }
    tracing::info!(by = %caller.audit(), "a shutdown was requested");
    membership.shutdown_requested.notify_one();
    ApiResponse::done()
}

/// `PUT /internal/cluster/stopping`: whether the caller stops. The response says whether this member does.
pub async fn stopping(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> ApiResult {
    let Caller::Member(name) = &caller else { return Err(ApiError::forbidden()) };
    let node = server.replica.node();
    node.store.stopping().set(id_of(&server.replica.member(name)?), parse(&body)?);
    ApiResponse::of(&node.store.stopping().contains(node.id))
}

/// `POST /internal/cluster/resign`, on the leader: replaces a voter that is about to stop.
pub async fn resign(
    State(membership): State<Arc<Membership>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> ApiResult {
    let server = &membership.server;
    caller.member()?;
    let id: MemberId = parse(&body)?;
    let node = server.replica.node();
    node.store.stopping().set(id, true);
    let roles = RoleAssignment::new(&server.replica, &MemberRecords::read(&server.replica)?);
    if let Some(voters) = roles.without(id, node.id) {
        node.store.set_voters(voters).await.map_err(store_failed)?;
        membership.members_changed.notify_one();
    }
    ApiResponse::done()
}
