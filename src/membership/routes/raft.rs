//! `/internal/raft/*`: the calls between stores. This layer does not interpret them.

use std::sync::Arc;

use axum::Extension;
use axum::body::{Body, Bytes};
use axum::extract::{Path, State};
use axum::http::HeaderMap;
use axum::response::{IntoResponse, Response};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures_util::StreamExt as _;
use tokio::io::AsyncWriteExt as _;

use seedbed_api::ApiError;
use seedbed_http::server::streaming::StreamedBody;
use seedbed_model::MemberId;
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::replica::LocalMember;
use seedbed_service::server::ServerCore;
use seedbed_store::Rpc;

/// The header with the id of the receiving member. It detects that an address belongs to another member now.
pub const TO: &str = "x-seedbed-to";
/// Replaces [`TO`] in calls to the founder of a converted cluster. TLS cannot tell whether that member still runs
/// bc97785, which must store no entry of today. It does not know this header, and refuses the call.
pub const TO_CONVERTED: &str = "x-seedbed-to-converted";
/// The header with the metadata of a snapshot in base64.
pub const SNAPSHOT: &str = "x-seedbed-snapshot";

/// `POST /internal/raft/NAME`.
pub async fn call(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, ApiError> {
    caller.member()?;
    let rpc = Rpc::from_path(&name).ok_or_else(|| ApiError::not_found(format!("there is no Raft call `{name}`")))?;
    let node = addressed(&server, &headers)?;
    let answer = node.store.answer(rpc, body).await.map_err(store_failed)?;
    Ok(answer.into_response())
}

/// `POST /internal/raft-snapshot`: the file is streamed to the disk, because it may be larger than the memory.
pub async fn snapshot(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    headers: HeaderMap,
    StreamedBody(body): StreamedBody,
) -> Result<Response, ApiError> {
    caller.member()?;
    let node = addressed(&server, &headers)?;
    let header = headers.get(SNAPSHOT).and_then(|value| STANDARD.decode(value).ok());
    let header = header.ok_or_else(|| ApiError::bad_request("a snapshot without its header"))?;
    let file = node.store.incoming();
    receive(body, file.path()).await?;
    let answer = node.store.receive_snapshot(Bytes::from(header), file).await.map_err(store_failed)?;
    Ok(answer.into_response())
}

async fn receive(body: Body, path: &std::path::Path) -> Result<(), ApiError> {
    let failed =
        |cause: std::io::Error| ApiError::failed(format!("cannot write the snapshot to `{}`: {cause}", path.display()));
    let mut file = tokio::fs::File::create(path).await.map_err(failed)?;
    let mut chunks = body.into_data_stream();
    while let Some(chunk) = chunks.next().await {
        let chunk = chunk.map_err(|cause| ApiError::bad_request(format!("the snapshot was cut off: {cause}")))?;
        file.write_all(&chunk).await.map_err(failed)?;
    }
    file.sync_all().await.map_err(failed)
}

/// The member that the call is for: this one, or the one that it becomes with the join under way.
fn addressed(server: &ServerCore, headers: &HeaderMap) -> Result<Arc<LocalMember>, ApiError> {
    let id = headers
        .get(TO)
        .or(headers.get(TO_CONVERTED))
        .and_then(|value| value.to_str().ok())
        .and_then(|text| text.parse().ok())
        .map(MemberId);
    let id = id.ok_or_else(|| ApiError::bad_request("a Raft call that names no member"))?;
    let joining = server.joining.borrow().clone();
    let found = [Some(server.replica.node()), joining].into_iter().flatten().find(|node| node.id == id);
    found.ok_or_else(|| ApiError::new(421, format!("member {id} is not here: its address belongs to another one now")))
}
