//! An apply that begins inside a member, such as that of a source.

use http_body_util::BodyExt as _;
use hyper::Method;
use hyper::body::Bytes;
use serde_json::Value;

use super::requests;
use crate::peers::forward;
use crate::server::ServerCore;
use seedbed_api::{ApiError, ApplyReply, ApplyRequest, Envelope, ResponseKind};
use seedbed_model::decode;

/// Applies manifests in the name of `by`. The leader plans and commits, as for any client.
///
/// # Errors
/// Those of the apply, and when the leader is unreachable.
pub async fn hand_over(server: &ServerCore, by: &str, request: ApplyRequest) -> Result<ApplyReply, ApiError> {
    if server.replica.store().leadership().borrow().is_me {
        return requests::apply(server, request, by, None).await;
    }
    let body = serde_json::to_vec(&request)
        .map_err(|cause| ApiError::failed(format!("cannot write the desired state as JSON: {cause}")))?;
    let Some(response) = forward::to_leader(server, Method::POST, &request.path(), by, Bytes::from(body)).await? else {
        return requests::apply(server, request, by, None).await;
    };
    let unread = |cause| ApiError::unavailable(format!("the leader's response was cut off: {cause}"));
    let answer = response.into_body().collect().await.map_err(unread)?.to_bytes();
    let envelope: Envelope<Value> = serde_json::from_slice(&answer)
        .map_err(|cause| ApiError::failed(format!("the leader's answer cannot be read: {cause}")))?;
    let metadata = envelope.metadata.unwrap_or_default();
    if envelope.kind == ResponseKind::Error {
        // The findings are kept: they say what is wrong with the manifests.
        let findings = metadata.get("findings").cloned().unwrap_or_default();
        let findings = decode::value(&findings).unwrap_or_default();
        return Err(ApiError::new(envelope.error_code, envelope.error).with_findings(findings));
    }
    decode::value(&metadata)
        .map_err(|cause| ApiError::unavailable(format!("the leader's answer cannot be read: {cause}")))
}
