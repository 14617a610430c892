//! `/1.0/cluster/certificate`, and the route by which members fetch its private key from each other.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::State;
use serde_json::json;

use crate::cluster::certificate_update::update;
use crate::cluster::shared_certificate;
use crate::cluster::shared_certificate::{fingerprint_of, requested_pair, wanted};
use crate::state::Membership;
use seedbed_api::{ApiError, ClusterCertificatePut, SharedPair};
use seedbed_host::task;
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_model::{MemberName, Object};
use seedbed_service::access::caller::Caller;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// `PUT /1.0/cluster/certificate`: replaces the shared certificate with the given one or a new one.
pub async fn replace(
    State(membership): State<Arc<Membership>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> ApiResult {
    let server = &membership.server;
    caller.trusted()?;
    let request: ClusterCertificatePut = if body.is_empty() { Default::default() } else { parse(&body)? };
    if !server.replica.is_clustered()? {
        return Err(ApiError::bad_request("Clustering isn't enabled"));
    }
    let pair = match requested_pair(server, request)? {
        Some(pair) => pair,
        None => shared_certificate::new_pair()?,
    };
    // The work continues when the caller closes its connection.
    let work = task::spawn(async move {
        let late = update(&membership, &caller.audit(), pair.clone()).await?;
        ApiResponse::of(&json!({"fingerprint": fingerprint_of(&pair.certificate)?, "late": late}))
    });
    work.await.unwrap_or_else(|_| Err(ApiError::unavailable("the daemon is shutting down")))
}

/// `GET /internal/cluster/certificate`: the pair of the certificate in the log, if this member has it.
pub async fn show(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.member()?;
    // The trust store in memory may lag behind, and a removed member must not get the new key.
    let is_member = |member: &Object| caller == Caller::Member(MemberName(member.key.name.clone()));
    let wanted = wanted(&server.replica.store())?;
    if !server.replica.members()?.iter().any(is_member) {
        return Err(ApiError::forbidden());
    }
    let held = wanted.and_then(|wanted| server.credentials.shared_as(&wanted));
    let held = held.ok_or_else(|| ApiError::not_found("the cluster's certificate has not arrived here yet"))?;
    ApiResponse::of(&SharedPair { certificate: held.certificate.clone(), key: held.key.clone() })
}
