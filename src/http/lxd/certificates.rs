//! `/1.0/certificates`: trusted client certificates.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::{Path, State};

use crate::api::{ApiError, CertificateAdd};
use crate::client::pem_of;
use crate::http::server::requests::CollectionRequest;
use crate::http::server::response::{ApiResponse, ApiResult, url};
use crate::kinds::Resource as _;
use crate::kinds::certificate::{CertificateSpec, CertificateUsage};
use crate::kinds::project::Project;
use crate::model::{Change, Key};
use crate::service::access::caller::Caller;
use crate::service::access::certificate_names::common_name;
use crate::service::access::certificates::{
    COLLECTION, KIND, PREFIX_MIN, check_password, find, requested_certificate, to_api,
};
use crate::service::commit::commit_changes;
use crate::service::error::store_failed;
use crate::service::objects::records;
use crate::service::server::Server;
use crate::service::wire::parse;

/// `GET /1.0/certificates`.
pub async fn list((State(server), Extension(caller), query): CollectionRequest) -> ApiResult {
    caller.trusted()?;
    let all = server.replica.store().list(KIND).map_err(store_failed)?;
    if query.wants_objects() {
        return ApiResponse::of(&all.iter().map(to_api).collect::<Result<Vec<_>, _>>()?);
    }
    ApiResponse::of(&all.iter().map(|object| url(COLLECTION, &object.key.name)).collect::<Vec<_>>())
}

/// `GET /1.0/certificates/FINGERPRINT`; the first digits are enough.
pub async fn show(
    State(server): State<Arc<Server>>,
    Extension(caller): Extension<Caller>,
    Path(fingerprint): Path<String>,
) -> ApiResult {
    caller.trusted()?;
    let certificate = to_api(&find(&server.replica.store(), &fingerprint)?)?;
    Ok(ApiResponse::of(&certificate)?.tagged(&certificate))
}

/// `POST /1.0/certificates`: a trusted caller adds any certificate, a stranger with the trust password its own.
pub async fn add(State(server): State<Arc<Server>>, Extension(caller): Extension<Caller>, body: Bytes) -> ApiResult {
    let request: CertificateAdd = parse(&body)?;
    if !caller.is_trusted() {
        check_password(&server, &request).await?;
    }
    if request.token {
        return Err(ApiError::new(501, "tokens for clients are not made here: add the client's certificate itself"));
    }
    if request.restricted {
        return Err(ApiError::new(
            501,
            "certificates that are restricted to projects are not supported yet: nothing was added",
        ));
    }
    if !matches!(request.kind.as_str(), "" | "client") {
        return Err(ApiError::bad_request(format!("Unknown request type {}", request.kind)));
    }
    let certificate = requested_certificate(&request, &caller)?;
    if certificate.fingerprint == server.credentials.fingerprint()? {
        let text = "the certificate that all members share authenticates servers, not clients: make one for the client";
        return Err(ApiError::bad_request(text));
    }
    let key = Key::new(KIND, &certificate.fingerprint);
    let spec = CertificateSpec {
        name: if request.name.is_empty() { common_name(&certificate.der) } else { request.name },
        usage: CertificateUsage::Client,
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
        let change = records::record(key.clone(), records::validated(&key, records::spec_of(&spec)?)?);
        let mut expect = vec![records::absent(&key)];
        for project in &spec.projects {
            let project = server.replica.store().get(&Project::key(project)).map_err(store_failed)?;
            expect.extend(project.map(|project| records::unchanged(&project).referring()));
        }
        Ok((expect, vec![change]))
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
        let object = find(&server.replica.store(), &fingerprint)?;
        records::not_protected(&object)?;
        Ok((vec![records::unchanged(&object)], vec![Change::Forget { key: object.key }]))
    })
    .await?;
    server.trust.refresh(&server.replica.store());
    ApiResponse::done()
}
