//! Forwarding of client requests to another member. Both bodies are streamed, and websockets are relayed.

use std::io;
use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::Response;
use http_body_util::BodyExt as _;
use hyper::upgrade::{OnUpgrade, on};
use hyper_util::rt::TokioIo;
use tokio::io::copy_bidirectional;

use super::response::relayed;
use super::streaming::streamed;
use seedbed_api::ApiError;
use seedbed_host::task;
use seedbed_model::MemberName;
use seedbed_service::access::caller::Caller;
use seedbed_service::peers::forward;
use seedbed_service::server::ServerCore;

/// Forwards a request to a member, and returns its response.
///
/// # Errors
/// 503 when the member is offline, or goes offline meanwhile.
pub async fn to_member(
    server: &Arc<ServerCore>,
    member: &MemberName,
    caller: &Caller,
    mut request: Request,
) -> Result<Response, ApiError> {
    let client = on(&mut request);
    let request = streamed(request).map(|body| body.map_err(io::Error::other).boxed_unsync());
    let mut answer = forward::to_member(server, member, caller, request).await?;
    if answer.status() == StatusCode::SWITCHING_PROTOCOLS {
        relay(Arc::clone(server), caller.clone(), client, (member.clone(), on(&mut answer)));
    }
    Ok(relayed(answer))
}

/// Reads a request that may have to be forwarded afterwards.
///
/// # Errors
/// 400 when its body breaks off.
pub async fn read(request: Request) -> Result<(Parts, Bytes), ApiError> {
    let (head, body) = request.into_parts();
    let broken = |cause| ApiError::bad_request(format!("the request body was cut off: {cause}"));
    Ok((head, body.collect().await.map_err(broken)?.to_bytes()))
}

/// Relays bytes between a client and a member until one of them closes the connection, the member is offline, or the client
/// is no longer trusted.
fn relay(server: Arc<ServerCore>, caller: Caller, client: OnUpgrade, (name, member): (MemberName, OnUpgrade)) {
    task::spawn(async move {
        let (Ok(client), Ok(member)) = tokio::join!(client, member) else { return };
        let (mut client, mut member) = (TokioIo::new(client), TokioIo::new(member));
        tokio::select! {
            () = forward::until_offline(&server, &name) => {}
            ended = copy_bidirectional(&mut client, &mut member) => if let Err(error) = ended {
                tracing::debug!(%error, "a relayed connection was interrupted");
            },
            () = server.trust.until_untrusted(&caller, &server.replica) => {}
        }
    });
}
