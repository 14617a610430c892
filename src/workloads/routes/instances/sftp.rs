//! `GET /1.0/instances/NAME/sftp`: turns the connection into an SFTP session for the files of an instance, running or not.

use axum::body::Body;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::http::header::{CONNECTION, UPGRADE};
use axum::response::{IntoResponse as _, Response};
use hyper_util::rt::TokioIo;

use super::{Here, InstanceRequest, on_its_member};
use crate::instances::staying::{refuse_leaving, write_while_staying};
use seedbed_api::ApiError;
use seedbed_host::task;
use seedbed_kinds::instance::machine_name;
use seedbed_service::machine::failed;

const PROTOCOL: &str = "sftp";

/// Opens a session. It ends when its client is no longer trusted, or the instance is moved or switched over.
pub async fn open(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, open_here).await
}

async fn open_here(Here { server, caller, instance, .. }: Here, request: Request) -> Result<Response, ApiError> {
    if request.headers().get(UPGRADE).is_none_or(|protocol| protocol != PROTOCOL) {
        return Err(ApiError::bad_request("Missing or invalid upgrade header"));
    }
    // Access control takes a `GET` for a request that changes nothing.
    if server.peers.is_isolated {
        return Err(ApiError::conflict("this is a copy of a backup, made for inspection: it has no SFTP sessions"));
    }
    if !server.host.containers.has_sftp() {
        return Err(ApiError::new(501, "the simulated host has no SFTP: use `seedbed file` or `lxc file`"));
    }
    refuse_leaving(&server, &instance)?;
    let upgrade = hyper::upgrade::on(request);
    task::spawn(async move {
        let Ok(connection) = upgrade.await else { return };
        let (name, (requests, replies)) = (machine_name(&instance.key), tokio::io::split(TokioIo::new(connection)));
        let session = server.host.containers.serve_sftp(&name, Box::pin(requests), Box::pin(replies));
        tokio::select! {
            ended = write_while_staying(&server, &instance, session) => {
                if let Err(error) = ended.and_then(|served| served.map_err(failed)) {
                    tracing::debug!(error = error.message, "an SFTP session was interrupted");
                }
            }
            () = server.trust.until_untrusted(&caller, &server.replica) => {}
        }
    });
    Ok((StatusCode::SWITCHING_PROTOCOLS, [(CONNECTION, "Upgrade"), (UPGRADE, PROTOCOL)], Body::empty()).into_response())
}
