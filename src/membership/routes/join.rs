//! The routes of a join, in the order in which a joiner uses them: challenge, hello, preview, offer and commit; and undo.

use std::ops::ControlFlow;
use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::Method;
use axum::response::{IntoResponse, Response};

use crate::cluster::join::{
    Authorized, add_pending_member, authorize, check_proof, follow_and_commit, joiner_fingerprint, member_fingerprint,
    offer_of, remove_earlier, stored_password, undo_failed_join, undo_unless_committed,
};
use crate::cluster::{admission, agreement, joining};
use crate::state::Membership;
use seedbed_api::{
    ApiError, JoinChallenge, JoinCommit, JoinHello, JoinProof, JoinRequest, JoinUndo, JoinWelcome, internal,
};
use seedbed_client::fingerprint;
use seedbed_host::task;
use seedbed_http::server::response::{ApiResponse, ApiResult, relayed};
use seedbed_model::{MemberId, Object, Secret};
use seedbed_service::access::caller::Caller;
use seedbed_service::access::password;
use seedbed_service::failpoints::Failpoint;
use seedbed_service::peers::forward;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// `GET /internal/cluster/challenge`: the parameters for a proof. They are public.
pub async fn challenge(State(server): State<Arc<ServerCore>>) -> ApiResult {
    let stored = stored_password(&server.replica)?;
    let parameters = stored.map(|stored| password::challenge(&stored.hash)).transpose()?.unwrap_or_default();
    ApiResponse::of(&JoinChallenge { enabled: server.replica.is_clustered()?, parameters })
}

/// `POST /internal/cluster/join/hello`: verifies a joiner, which may send its join request after that.
pub async fn hello(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> ApiResult {
    let JoinHello { server_name, proof } = parse(&body)?;
    if !server.replica.is_clustered()? {
        return Err(ApiError::bad_request("Clustering isn't enabled"));
    }
    let joiner = match &caller {
        Caller::Stranger { certificate: Some(used) } => used.fingerprint.clone(),
        // A member whose join was committed without its knowledge has no valid token any more: its certificate is the
        // proof.
        Caller::Member(name) | Caller::Joining(name) if *name == server_name => {
            member_fingerprint(&server.replica.store(), name)?
        }
        _ => return Err(ApiError::forbidden()),
    };
    if matches!(caller, Caller::Stranger { .. }) {
        server.strangers.count_attempt()?;
        check_proof(&server, &server_name, &proof, &joiner).await.inspect_err(|_| server.strangers.attempt_failed())?;
        server.strangers.attempt_succeeded();
        server.strangers.mark_proven(&joiner);
    }
    let proof = match (&proof, stored_password(&server.replica)?) {
        (JoinProof::Password(_), Some(stored)) => {
            password::server_proof(&stored.hash, &server.credentials.fingerprint()?, &joiner)?
        }
        (JoinProof::Password(_) | JoinProof::Token(_), _) => Secret::default(),
    };
    ApiResponse::of(&JoinWelcome { proof })
}

/// A join request that the leader has checked.
struct Admitted {
    request: JoinRequest,
    /// The fingerprint of the joiner.
    joiner: String,
    authorized: Authorized,
}

/// Checks a join request on the leader. Any other member forwards it to `path`, and breaks with the leader's response.
async fn admit(
    server: &ServerCore,
    caller: &Caller,
    path: &str,
    body: Bytes,
) -> Result<ControlFlow<Response, Admitted>, ApiError> {
    let request: JoinRequest = parse(&body)?;
    let joiner = joiner_fingerprint(caller, &request)?;
    if let Some(answer) = forward::to_leader(server, Method::POST, path, &joiner, body).await? {
        return Ok(ControlFlow::Break(relayed(answer)));
    }
    let authorized = authorize(server, &request, &joiner).await?;
    admission::check(server, &request)?;
    Ok(ControlFlow::Continue(Admitted { request, joiner, authorized }))
}

/// `POST /internal/cluster/join/preview`: what the request would lead to.
pub async fn preview(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> Result<Response, ApiError> {
    match admit(&server, &caller, internal::JOIN_PREVIEW, body).await? {
        ControlFlow::Break(response) => Ok(response),
        ControlFlow::Continue(Admitted { request, .. }) => {
            Ok(ApiResponse::of(&joining::preview::preview(&server.replica, &request)?)?.into_response())
        }
    }
}

/// `POST /internal/cluster/join`: checks the request, stores the pending member, and responds with the offer.
pub async fn offer(
    State(membership): State<Arc<Membership>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> Result<Response, ApiError> {
    let server = &membership.server;
    let Admitted { request, joiner, authorized } = match admit(server, &caller, internal::JOIN_OFFER, body).await? {
        ControlFlow::Break(response) => return Ok(response),
        ControlFlow::Continue(admitted) => admitted,
    };
    let Authorized { earlier, token } = authorized;
    agreement::check(&server.replica, &request.desired, agreement::CANNOT_JOIN)?;
    if let Some(earlier) = earlier {
        remove_earlier(&membership, &caller, &earlier).await?;
    }
    let record = add_pending_member(server, &request, &joiner, token).await?;
    server.trust.refresh(&server.replica.store());
    let id = MemberId(record.uid.0);
    server.crash.at(Failpoint::Recorded);
    Ok(ApiResponse::of(&offer_of(&server.replica, id)?)?.into_response())
}

/// `POST /internal/cluster/join/commit`: the joiner listens. It becomes a learner, and then the join is committed.
pub async fn commit(
    State(membership): State<Arc<Membership>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> Result<Response, ApiError> {
    let server = &membership.server;
    let JoinCommit { id, request } = parse(&body)?;
    let joiner = joiner_fingerprint(&caller, &request)?;
    if let Some(answer) = forward::to_leader(server, Method::POST, internal::JOIN_COMMIT, &joiner, body).await? {
        return Ok(relayed(answer));
    }
    // The work continues when the joiner closes its connection.
    let work = task::spawn(async move {
        let server = &membership.server;
        let outcome = follow_and_commit(&membership, &request, id, &joiner).await;
        if outcome.is_err() {
            undo_failed_join(server, &request.server_name, id).await;
        }
        outcome
    });
    match work.await {
        Ok(outcome) => Ok(ApiResponse::of(&outcome?)?.into_response()),
        Err(_) => Err(ApiError::unavailable("the leader is shutting down; try again")),
    }
}

/// `POST /internal/cluster/join/undo`: undoes a join unless it was committed, and responds with the outcome.
pub async fn undo(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> Result<Response, ApiError> {
    let JoinUndo { id, server_name } = parse(&body)?;
    // A member that is still joining already presents the cluster's certificate, but it does not know the outcome.
    if !server.replica.is_clustered()? {
        return Err(ApiError::unavailable("this member is not in a cluster: use another one"));
    }
    let joiner = match &caller {
        Caller::Stranger { certificate: Some(used) } => used.fingerprint.clone(),
        Caller::Member(name) | Caller::Joining(name) if *name == server_name => {
            member_fingerprint(&server.replica.store(), name)?
        }
        _ => return Err(ApiError::forbidden()),
    };
    if let Some(answer) = forward::to_leader(&server, Method::POST, internal::JOIN_UNDO, &joiner, body).await? {
        return Ok(relayed(answer));
    }
    let is_its_own = |record: &Object| fingerprint(record.spec.text("certificate")).is_ok_and(|own| own == joiner);
    Ok(ApiResponse::of(&undo_unless_committed(&server, id, is_its_own).await?)?.into_response())
}
