//! Changes of the trust store: adding, editing and removing client certificates.

use super::caller::{Caller, PeerCertificate};
use super::certificate_names::common_name;
use super::certificates::{KIND, PREFIX_MIN, check_password, check_scope, find, parsed, requested_certificate, to_api};
use super::client_tokens;
use crate::commit::{Changes, commit_changes};
use crate::error::store_failed;
use crate::objects::records;
use crate::server::ServerCore;
use seedbed_api::{ApiError, Certificate, CertificateAdd};
use seedbed_client::{der_of, pem_of};
use seedbed_kinds::certificate::{CertificateSpec, CertificateUsage, PLAN_TYPE};
use seedbed_model::{Change, Key, Object, Spec};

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
        PLAN_TYPE => CertificateUsage::Plan,
        other => return Err(ApiError::bad_request(format!("Unknown request type {other}"))),
    };
    let certificate = requested_certificate(&request, caller)?;
    must_be_usable(server, &certificate)?;
    let key = Key::new(KIND, &certificate.fingerprint);
    let spec = CertificateSpec {
        name: if request.name.is_empty() { common_name(&certificate.der) } else { request.name },
        usage,
        restricted: request.restricted,
        projects: request.projects,
        certificate: pem_of(&certificate.der),
        ..CertificateSpec::default()
    };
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

fn must_be_usable(server: &ServerCore, certificate: &PeerCertificate) -> Result<(), ApiError> {
    if certificate.fingerprint == server.credentials.fingerprint()? {
        let text = "the certificate that all members share authenticates servers, not clients: make one for the client";
        return Err(ApiError::bad_request(text));
    }
    if !certificate.validity.holds(server.replica.now()) {
        return Err(ApiError::bad_request("the certificate has expired, or is not valid yet"));
    }
    Ok(())
}

/// Gives a trusted client the name, the projects and the certificate that `edit` returns. A restricted client may only
/// replace its own certificate.
///
/// # Errors
/// Those of `edit`, 404, and when the type would change. 409 when the new certificate is trusted already.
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
        let old: CertificateSpec = records::typed(&object)?;
        let spec =
            CertificateSpec { name: new.name, restricted: new.restricted, projects: new.projects, ..old.clone() };
        if spec != old && caller.scope().is_restricted() {
            return Err(ApiError::forbidden_because("this certificate is restricted: it may only be renewed"));
        }
        let is_renewed = !new.certificate.is_empty() && der_of(&new.certificate) != der_of(&now.certificate);
        if spec == old && !is_renewed {
            return Ok(Changes::default());
        }
        let mut expect = check_scope(&server.replica.store(), &spec)?;
        expect.push(records::unchanged(&object));
        if is_renewed {
            let (key, renewed) = renewal(server, &object, spec, &new.certificate)?;
            expect.push(records::absent(&key));
            return Ok((expect, vec![Change::Forget { key: object.key }, records::record(key, renewed)]));
        }
        let spec = records::revalidated(&object, records::spec_of(&spec)?)?;
        Ok((expect, vec![records::revised(&object, spec, Default::default())]))
    })
    .await?;
    server.trust.refresh(&server.replica.store());
    Ok(())
}

/// The record that takes the place of `old` for the certificate in `pem`.
fn renewal(server: &ServerCore, old: &Object, spec: CertificateSpec, pem: &str) -> Result<(Key, Spec), ApiError> {
    records::not_protected(old)?;
    if spec.usage == CertificateUsage::Server {
        return Err(ApiError::bad_request("the certificate of a server is not replaced through the trust store"));
    }
    let certificate =
        parsed(&der_of(pem).ok_or_else(|| ApiError::bad_request("the new certificate is not in PEM format"))?)?;
    must_be_usable(server, &certificate)?;
    let key = Key::new(KIND, &certificate.fingerprint);
    if server.replica.store().get(&key).map_err(store_failed)?.is_some() {
        return Err(ApiError::conflict("Certificate already in trust store"));
    }
    let spec = records::spec_of(&CertificateSpec { certificate: pem_of(&certificate.der), ..spec })?;
    records::validated(&key, spec).map(|spec| (key, spec))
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
