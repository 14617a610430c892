//! The routes for liveness reports, membership checks and the reset of removed members.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::{Path, State};
use tokio::time::timeout;

use crate::cluster::departure::{CURRENT_LIMIT, take_down};
use crate::form;
use crate::form::LeaveReason;
use crate::health::sample::measure;
use crate::state::Membership;
use seedbed_api::{ApiError, MembershipStatus, Reset};
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_kinds::member::id_of;
use seedbed_model::{Key, LivenessReport, MemberId, StaleReason};
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// `PUT /internal/liveness`: the liveness report of the leader.
pub async fn set_liveness(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> ApiResult {
    caller.member()?;
    let report: LivenessReport = parse(&body)?;
    let at = report.at;
    // An old report is ignored, but the request succeeds.
    if server.replica.accept_liveness(report) {
        server.replica.clock.follow(at);
    }
    ApiResponse::done()
}

/// `GET /internal/health`: the measurements of this member, for the leader.
pub async fn health(State(membership): State<Arc<Membership>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.member()?;
    ApiResponse::of(&measure(&membership).await)
}

/// `GET /internal/liveness`: the last report, for a member that has just started.
pub async fn liveness(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.member()?;
    // A joiner asks this last, and then waits until it has heard its leader.
    server.replica.store().heartbeat_now().await;
    let accepted = server.replica.liveness_report.borrow().report.clone();
    ApiResponse::of(&LivenessReport { at: server.replica.now(), ..accepted })
}

/// `POST /internal/cluster/reset`: this member was removed. It takes its objects down and runs without a cluster from
/// now on.
///
/// The response comes at the end: the connection survives the change of the port.
pub async fn reset(
    State(membership): State<Arc<Membership>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> ApiResult {
    let server = &membership.server;
    caller.member()?;
    let Reset { id, held } = parse(&body)?;
    if id != server.replica.node().id {
        return Err(ApiError::new(421, format!("member {id} is not here: its address belongs to another one now")));
    }
    // Every member holds at least its configuration, and a forced removal has nothing taken down.
    let why = if held.is_empty() { LeaveReason::RemovedWhileOffline } else { LeaveReason::Removed };
    let faults = take_down(server, held).await;
    if let Err(error) = form::leave(&membership, why, &caller.audit()).await {
        tracing::error!(error = %error.message, "cannot run without a cluster after the removal; restart the daemon");
        return Err(error);
    }
    if faults.is_empty() { ApiResponse::done() } else { Err(ApiError::failed(faults.join("; "))) }
}

/// `GET /internal/cluster/membership/ID`: whether the caller is a member of the cluster. The route is public because
/// removed members are not trusted; callers learn nothing about other members.
pub async fn membership(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<u64>,
) -> ApiResult {
    let node = server.replica.node();
    // A silent leader is not asked: all members come here while it is overloaded.
    let hears_leader = node.store.freshness().lack != Some(StaleReason::Leader);
    // The read must be linearizable: this member may have missed a join, and would make a member leave.
    let is_current =
        hears_leader && timeout(CURRENT_LIMIT, node.store.read_index()).await.is_ok_and(|current| current.is_ok());
    // The caller may have joined since the request was authenticated.
    let caller = match caller {
        Caller::Stranger { certificate: Some(used) } => server.trust.caller(&used, &node.store, server.replica.now()),
        known => known,
    };
    // The Raft group is checked, too: one of the two may lag behind.
    let is_known = node.store.peers().iter().any(|peer| peer.peer.id == MemberId(id));
    let is_recorded = node.store.list(Key::MEMBER).map_err(store_failed)?.iter().any(|it| id_of(it) == MemberId(id));
    // A member that is still joining does not have the cluster's records yet.
    let is_certain = is_current && server.replica.is_clustered()?;
    let is_member = caller.member().is_ok() && (is_known || is_recorded);
    ApiResponse::of(&MembershipStatus { is_certain, is_member })
}
