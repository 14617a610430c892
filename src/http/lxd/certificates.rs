//! `/1.0/certificates`: trusted client certificates.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::{Path, State};

use crate::server::requests::CollectionRequest;
use crate::server::response::{ApiResponse, ApiResult, url};
use seedbed_api::CertificateAdd;
use seedbed_service::access::caller::Caller;
use seedbed_service::access::certificates::{COLLECTION, find, to_api, visible};
use seedbed_service::access::{certificate_changes, client_tokens};
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// `GET /1.0/certificates`.
pub async fn list((State(server), Extension(caller), query): CollectionRequest) -> ApiResult {
    caller.trusted()?;
    let all = visible(&server.replica.store(), &caller)?.iter().map(to_api).collect::<Result<Vec<_>, _>>()?;
    ApiResponse::list(&query, all.into_iter().map(|shown| (url(COLLECTION, &shown.fingerprint), shown)))
}

/// `GET /1.0/certificates/FINGERPRINT`; the first digits are enough.
pub async fn show(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(fingerprint): Path<String>,
) -> ApiResult {
    caller.trusted()?;
    let certificate = to_api(&find(&server.replica.store(), &caller, &fingerprint)?)?;
    Ok(ApiResponse::of(&certificate)?.tagged(&certificate))
}

/// `POST /1.0/certificates`: an administrator adds any certificate or makes a token. A stranger needs the trust password
/// or a token.
pub async fn add(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> ApiResult {
    let request: CertificateAdd = parse(&body)?;
    if request.token {
        caller.trusted()?;
        return ApiResponse::operation(&client_tokens::issue(&server, &caller, request).await?);
    }
    let fingerprint = certificate_changes::add(&server, &caller, request).await?;
    ApiResponse::created(format!("/1.0/{COLLECTION}/{fingerprint}"))
}

/// `DELETE /1.0/certificates/FINGERPRINT`.
pub async fn remove(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(fingerprint): Path<String>,
) -> ApiResult {
    caller.trusted()?;
    certificate_changes::remove(&server, &caller, &fingerprint).await?;
    ApiResponse::done()
}
