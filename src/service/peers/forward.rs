//! Forwarding of requests to another member or to the leader.

use std::time::Duration;

use hyper::body::Bytes;
use hyper::header::CONTENT_TYPE;
use hyper::{Method, Request};
use tokio::time::{Instant, sleep};

use super::connections::{ForwardError, PeerRequest, PeerResponse};
use crate::access::caller::Caller;
use crate::cluster::freshness::outdated_error;
use crate::server::ServerCore;
use seedbed_api::ApiError;
use seedbed_client as client;
use seedbed_model::{MemberName, StaleReason};
use seedbed_store::{Peer, Store};

/// The pause before an unreachable leader is tried again.
const PAUSE: Duration = Duration::from_millis(100);
/// How often to check that the member with a forwarded request is still online.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long to try to reach a leader.
const REACH_LIMIT: Duration = Duration::from_secs(8);

/// Forwards a request to a member. Fails at once when it is offline.
pub async fn to_member(
    server: &ServerCore,
    member: &MemberName,
    caller: &Caller,
    request: PeerRequest,
) -> Result<PeerResponse, ApiError> {
    let record = server.replica.member(member)?;
    if !server.replica.liveness().is_reachable(member) {
        return Err(server.replica.offline_error(member));
    }
    let (address, by) = (record.spec.text("address"), caller.audit());
    let forwarding = server.peers.forward(address, &by, request);
    tokio::select! {
        answer = forwarding => answer.map_err(ApiError::from),
        () = until_offline(server, member) => Err(ApiError::unavailable(format!(
            "member {member} has gone offline during this request: whether it was done is unknown"
        ))),
    }
}

/// Returns when a member is offline.
pub async fn until_offline(server: &ServerCore, member: &MemberName) {
    while server.replica.liveness().is_reachable(member) {
        sleep(POLL_INTERVAL).await;
    }
}

/// Forwards a request to the leader; `None` when this member leads. When the leader changes meanwhile, the request is
/// sent to the next one, unless it may have arrived and is not safe to repeat.
pub async fn to_leader(
    server: &ServerCore,
    method: Method,
    path: &str,
    by: &str,
    body: Bytes,
) -> Result<Option<PeerResponse>, ApiError> {
    let store = server.replica.store();
    let until = Instant::now() + REACH_LIMIT;
    let mut last = None;
    loop {
        let leadership = store.leadership().borrow().clone();
        if leadership.is_me {
            return Ok(None);
        }
        let leader = leadership.leader.filter(|leader| !leader.address.is_empty());
        // A leader without heartbeats would not respond either.
        if let Some(leader) = leader.as_ref().filter(|_| server.replica.outdated().is_none()) {
            let request = json_request(&method, path, &body)?;
            let forwarding = server.peers.forward(&leader.address, by, request);
            let result = tokio::select! {
                answer = forwarding => answer,
                () = lost(&store, leader) => Err(ForwardError::Lost),
            };
            match result {
                Ok(answer) => return Ok(Some(answer)),
                Err(failed) if failed.was_sent() && method != Method::GET => return Err(failed.into()),
                Err(failed) => last = Some(failed),
            }
        }
        if Instant::now() >= until {
            break;
        }
        tokio::select! {
            () = changed(&store, leader.as_ref()) => {}
            () = sleep(PAUSE) => {}
        }
    }
    Err(match (server.replica.outdated(), last) {
        (Some(outdated), _) => outdated_error(&outdated),
        (None, Some(failed)) => failed.into(),
        (None, None) => ApiError::unavailable("the cluster has no leader now: most of its voters must be reachable"),
    })
}

fn json_request(method: &Method, path: &str, body: &Bytes) -> Result<PeerRequest, ApiError> {
    let request = Request::builder().method(method).uri(path).header(CONTENT_TYPE, "application/json");
    let request = request.body(client::body(body.clone()));
    request.map_err(|cause| ApiError::failed(format!("cannot pass the request on: {cause}")))
}

/// Waits until the leader changes.
async fn changed(store: &Store, leader: Option<&Peer>) {
    let mut leadership = store.leadership();
    // A store that is closed has no leader.
    let _closed = leadership.wait_for(|now| now.leader.as_ref() != leader).await;
}

/// Waits until the leader changes or goes offline: then it may never respond.
async fn lost(store: &Store, leader: &Peer) {
    let silent = async {
        // A member that lags still hears its leader. The entries of the request itself can cause the lag.
        while matches!(store.freshness().lack, None | Some(StaleReason::Entries)) {
            sleep(POLL_INTERVAL).await;
        }
    };
    tokio::select! {
        () = changed(store, Some(leader)) => {}
        () = silent => {}
    }
}
