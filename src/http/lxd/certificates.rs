//! `/1.0/certificates`: trusted client certificates.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::{Path, State};

use crate::api::{ApiError, CertificateAdd};
use crate::client::pem_of;
use crate::http::server::requests::CollectionRequest;
use crate::http::server::response::{ApiResponse, ApiResult, url};
use crate::kinds::certificate::{CertificateSpec, CertificateUsage};
use crate::model::{Change, Key};
use crate::service::access::caller::Caller;
use crate::service::access::certificate_names::common_name;
use crate::service::access::certificates::{
    COLLECTION, KIND, PREFIX_MIN, check_password, check_scope, find, requested_certificate, to_api, visible,
};
use crate::service::access::client_tokens;
use crate::service::commit::commit_changes;
use crate::service::error::store_failed;
use crate::service::objects::records;
use crate::service::server::Server;
use crate::service::wire::parse;

/// `GET /1.0/certificates`.
pub async fn list((State(server), Extension(caller), query): CollectionRequest) -> ApiResult {
    caller.trusted()?;
    let all = visible(&server.replica.store(), &caller)?.iter().map(to_api).collect::<Result<Vec<_>, _>>()?;
    ApiResponse::list(&query, all.into_iter().map(|shown| (url(COLLECTION, &shown.fingerprint), shown)))
}

/// `GET /1.0/certificates/FINGERPRINT`; the first digits are enough.
pub async fn show(
    State(server): State<Arc<Server>>,
    Extension(caller): Extension<Caller>,
    Path(fingerprint): Path<String>,
) -> ApiResult {
    caller.trusted()?;
    let certificate = to_api(&find(&server.replica.store(), &caller, &fingerprint)?)?;
    Ok(ApiResponse::of(&certificate)?.tagged(&certificate))
}

/// `POST /1.0/certificates`: an administrator adds any certificate or makes a token. A stranger needs the trust password
/// or a token.
pub async fn add(State(server): State<Arc<Server>>, Extension(caller): Extension<Caller>, body: Bytes) -> ApiResult {
    let mut request: CertificateAdd = parse(&body)?;
    if request.token {
        caller.trusted()?;
        return ApiResponse::operation(&client_tokens::issue(&server, &caller, request).await?);
    }
    let mut token = None;
    if !caller.is_trusted() {
        token = client_tokens::redeem(&server, &mut request).await?;
        if token.is_none() {
            check_password(&server, &request).await?;
        }
    }
    let usage = match request.kind.as_str() {
        "" | "client" => CertificateUsage::Client,
        "metrics" => CertificateUsage::Metrics,
        other => return Err(ApiError::bad_request(format!("Unknown request type {other}"))),
    };
    let certificate = requested_certificate(&request, &caller)?;
    if certificate.fingerprint == server.credentials.fingerprint()? {
        let text = "the certificate that all members share authenticates servers, not clients: make one for the client";
        return Err(ApiError::bad_request(text));
    }
    let key = Key::new(KIND, &certificate.fingerprint);
    let spec = CertificateSpec {
        name: if request.name.is_empty() { common_name(&certificate.der) } else { request.name },
        usage,
        restricted: request.restricted,
        projects: request.projects,
        certificate: pem_of(&certificate.der),
        ..CertificateSpec::default()
    };
    if !certificate.validity.holds(server.replica.now()) {
        return Err(ApiError::bad_request("the certificate has expired, or is not valid yet"));
    }
    commit_changes(&server, &caller.audit(), || {
        if server.replica.store().get(&key).map_err(store_failed)?.is_some() {
            return Err(ApiError::conflict("Certificate already in trust store"));
        }
        let store = server.replica.store();
        let mut changes = vec![records::record(key.clone(), records::validated(&key, records::spec_of(&spec)?)?)];
        let mut expect = check_scope(&store, &spec)?;
        expect.push(records::absent(&key));
        if let Some(token) = &token {
            // One entry trusts the client and takes its token, so that a token admits only one.
            let unused = store.get(token).map_err(store_failed)?.ok_or_else(ApiError::forbidden)?;
            expect.push(records::unchanged(&unused));
            changes.push(Change::Forget { key: unused.key });
        }
        Ok((expect, changes))
    })
    .await?;
    server.trust.refresh(&server.replica.store());
    ApiResponse::created(format!("/1.0/{COLLECTION}/{}", certificate.fingerprint))
}

/// `DELETE /1.0/certificates/FINGERPRINT`.
pub async fn remove(
    State(server): State<Arc<Server>>,
    Extension(caller): Extension<Caller>,
    Path(fingerprint): Path<String>,
) -> ApiResult {
    caller.trusted()?;
    if fingerprint.len() < PREFIX_MIN {
        let text = format!("{PREFIX_MIN} digits of a fingerprint are needed to name a certificate");
        return Err(ApiError::bad_request(text));
    }
    commit_changes(&server, &caller.audit(), || {
        let object = find(&server.replica.store(), &caller, &fingerprint)?;
        records::not_protected(&object)?;
        Ok((vec![records::unchanged(&object)], vec![Change::Forget { key: object.key }]))
    })
    .await?;
    server.trust.refresh(&server.replica.store());
    ApiResponse::done()
}
