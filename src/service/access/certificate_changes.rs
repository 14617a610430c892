//! Changes of the trust store: adding, editing and removing client certificates.

use super::caller::Caller;
use super::certificate_names::common_name;
use super::certificates::{KIND, PREFIX_MIN, check_password, check_scope, find, requested_certificate, to_api};
use super::client_tokens;
use crate::commit::{Changes, commit_changes};
use crate::error::store_failed;
use crate::objects::records;
use crate::server::ServerCore;
use seedbed_api::{ApiError, Certificate, CertificateAdd};
use seedbed_client::{der_of, pem_of};
use seedbed_kinds::certificate::{CertificateSpec, CertificateUsage};
use seedbed_model::{Change, Key};

/// Trusts a certificate, and returns its fingerprint. A stranger needs the trust password or a token.
///
/// # Errors
/// 403 without them, 400 for a certificate that cannot be used, 409 when it is trusted already.
pub async fn add(server: &ServerCore, caller: &Caller, mut request: CertificateAdd) -> Result<String, ApiError> {
    let mut token = None;
    if !caller.is_trusted() {
        token = client_tokens::redeem(server, &mut request).await?;
        if token.is_none() {
            check_password(server, &request).await?;
        }
    }
    let usage = match request.kind.as_str() {
        "" | "client" => CertificateUsage::Client,
        "metrics" => CertificateUsage::Metrics,
        other => return Err(ApiError::bad_request(format!("Unknown request type {other}"))),
    };
    let certificate = requested_certificate(&request, caller)?;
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
    commit_changes(server, &caller.audit(), || {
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
    Ok(certificate.fingerprint)
}

/// Gives a certificate the name and the projects that `edit` returns.
///
/// # Errors
/// Those of `edit`, 404, and when the type or the certificate itself would change.
pub async fn replace(
    server: &ServerCore,
    caller: &Caller,
    fingerprint: &str,
    edit: impl Fn(&Certificate) -> Result<CertificateAdd, ApiError> + Send + Sync,
) -> Result<(), ApiError> {
    commit_changes(server, &caller.audit(), || {
        let object = find(&server.replica.store(), caller, fingerprint)?;
        let now = to_api(&object)?;
        let new = edit(&now)?;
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
    Ok(())
}

/// Ends the trust in a certificate.
///
/// # Errors
/// When the digits do not name one certificate, or it is protected.
pub async fn remove(server: &ServerCore, caller: &Caller, fingerprint: &str) -> Result<(), ApiError> {
    if fingerprint.len() < PREFIX_MIN {
        let text = format!("{PREFIX_MIN} digits of a fingerprint are needed to name a certificate");
        return Err(ApiError::bad_request(text));
    }
    commit_changes(server, &caller.audit(), || {
        let object = find(&server.replica.store(), caller, fingerprint)?;
        records::not_protected(&object)?;
        Ok((vec![records::unchanged(&object)], vec![Change::Forget { key: object.key }]))
    })
    .await?;
    server.trust.refresh(&server.replica.store());
    Ok(())
}
