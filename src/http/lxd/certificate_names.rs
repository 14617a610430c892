//! `PUT` and `PATCH /1.0/certificates/X`: the name, the projects and the certificate of a trusted client.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, Method};

use crate::server::response::{ApiResponse, ApiResult};
use seedbed_service::access::caller::Caller;
use seedbed_service::access::certificate_changes;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::{check_match, parse, patched};

/// `PUT` and `PATCH /1.0/certificates/FINGERPRINT`.
pub async fn replace(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(fingerprint): Path<String>,
    method: Method,
    headers: HeaderMap,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    certificate_changes::replace(&server, &caller, &fingerprint, |now| {
        check_match(&headers, now)?;
        if method == Method::PATCH { patched(now, &body) } else { parse(&body) }
    })
    .await?;
    ApiResponse::done()
}
