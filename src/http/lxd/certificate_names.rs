//! `PUT` and `PATCH /1.0/certificates/X`: the name and the projects of a trusted certificate.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, Method};

use crate::api::{ApiError, CertificateAdd};
use crate::client::der_of;
use crate::http::server::response::{ApiResponse, ApiResult};
use crate::kinds::certificate::CertificateSpec;
use crate::service::access::caller::Caller;
use crate::service::access::certificates::{check_scope, find, to_api};
use crate::service::commit::{Changes, commit_changes};
use crate::service::objects::records;
use crate::service::server::Server;
use crate::service::wire::{check_match, parse, patched};

/// `PUT` and `PATCH /1.0/certificates/FINGERPRINT`: only administrators get here.
pub async fn replace(
    State(server): State<Arc<Server>>,
    Extension(caller): Extension<Caller>,
    Path(fingerprint): Path<String>,
    method: Method,
    headers: HeaderMap,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    commit_changes(&server, &caller.audit(), || {
        let object = find(&server.replica.store(), &caller, &fingerprint)?;
        let now = to_api(&object)?;
        check_match(&headers, &now)?;
        let new: CertificateAdd = if method == Method::PATCH { patched(&now, &body)? } else { parse(&body)? };
        if !new.kind.is_empty() && new.kind != now.kind {
            return Err(ApiError::new(403, "The certificate type cannot be changed"));
        }
        if !new.certificate.is_empty() && der_of(&new.certificate) != der_of(&now.certificate) {
            return Err(ApiError::bad_request("a certificate is not replaced: add the new one, and remove this one"));
        }
        let old: CertificateSpec = records::typed(&object)?;
        let spec =
            CertificateSpec { name: new.name, restricted: new.restricted, projects: new.projects, ..old.clone() };
        if spec == old {
            return Ok(Changes::default());
        }
        let mut expect = check_scope(&server.replica.store(), &spec)?;
        expect.push(records::unchanged(&object));
        let spec = records::revalidated(&object, records::spec_of(&spec)?)?;
        Ok((expect, vec![records::revised(&object, spec, Default::default())]))
    })
    .await?;
    server.trust.refresh(&server.replica.store());
    ApiResponse::done()
}
