//! Trusted client certificates: how a client becomes trusted, and how its certificate is found.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::caller::{Caller, PeerCertificate};
use super::key_derivation::Requester;
use crate::cluster::configuration::configuration;
use crate::error::store_failed;
use crate::objects::records;
use crate::server::ServerCore;
use seedbed_api::{ApiError, Certificate, CertificateAdd};
use seedbed_kinds::certificate::{CertificateSpec, CertificateUsage, PLAN_TYPE};
use seedbed_kinds::project::Project;
use seedbed_kinds::secrets::placeholder::DUMPED;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{Expect, Object};
use seedbed_store::Store;

pub const KIND: &str = kinds::certificate::Certificate::KIND;

pub const COLLECTION: &str = "certificates";

/// The shortest prefix of a fingerprint that names a certificate; lists show as much. A shorter one could match another
/// certificate later.
pub const PREFIX_MIN: usize = 12;

pub async fn check_password(server: &ServerCore, request: &CertificateAdd) -> Result<(), ApiError> {
    let config = configuration(&server.replica, &server.replica.node().name)?;
    let stored = config.value(kinds::server::TRUST_PASSWORD);
    // A stored password may be the `true` of a dump, which admits nobody.
    let is_offered = !request.password.is_empty() && request.password.reveal() != DUMPED;
    let Some(stored) = stored.filter(|_| is_offered) else { return Err(ApiError::forbidden()) };
    server.strangers.count_attempt()?;
    let fits = server.passwords.fits(&request.password, stored, Requester::Stranger).await;
    match fits {
        Ok(true) => {
            server.strangers.attempt_succeeded();
            Ok(())
        }
        Ok(false) => {
            server.strangers.attempt_failed();
            Err(ApiError::forbidden())
        }
        Err(error) => {
            server.strangers.attempt_succeeded();
            Err(error)
        }
    }
}

pub fn requested_certificate(request: &CertificateAdd, caller: &Caller) -> Result<PeerCertificate, ApiError> {
    if request.certificate.is_empty() {
        return match caller {
            Caller::Stranger { certificate: Some(certificate) } => Ok(PeerCertificate::of(&certificate.der)),
            Caller::Client { .. } => Err(ApiError::conflict("Certificate already in trust store")),
            Caller::Stranger { certificate: None }
            | Caller::Local { .. }
            | Caller::Member(_)
            | Caller::Joining(_)
            | Caller::Forwarded { .. } => Err(ApiError::bad_request("No client certificate provided")),
        };
    }
    let der = STANDARD
        .decode(request.certificate.trim())
        .map_err(|cause| ApiError::bad_request(format!("the certificate is not base64: {cause}")))?;
    parsed(&der)
}

pub(super) fn parsed(der: &[u8]) -> Result<PeerCertificate, ApiError> {
    let (rest, _) = x509_parser::parse_x509_certificate(der)
        .map_err(|cause| ApiError::bad_request(format!("the certificate cannot be read: {cause}")))?;
    if !rest.is_empty() {
        return Err(ApiError::bad_request("there is more text after the certificate: send only the certificate"));
    }
    Ok(PeerCertificate::of(der))
}

/// Checks what a certificate is restricted to. Returns the preconditions that its projects stay.
///
/// # Errors
/// 404 for a missing project: whoever made one of that name later would share it without knowing.
pub fn check_scope(store: &Store, spec: &CertificateSpec) -> Result<Vec<Expect>, ApiError> {
    let referring = |name: &String| {
        let project = store.get(&Project::key(name)).map_err(store_failed)?;
        let project = project.ok_or_else(|| ApiError::not_found(format!("Project {name:?} not found")))?;
        Ok(records::unchanged(&project).referring())
    };
    spec.projects.iter().map(referring).collect()
}

/// The certificates that a caller may see: a restricted one sees only its own.
pub fn visible(store: &Store, caller: &Caller) -> Result<Vec<Object>, ApiError> {
    let mut all = store.list(KIND).map_err(store_failed)?;
    all.retain(|object| !caller.scope().is_restricted() || object.key.name == caller.audit());
    Ok(all)
}

pub fn find(store: &Store, caller: &Caller, fingerprint: &str) -> Result<Object, ApiError> {
    let all = visible(store, caller)?;
    let mut fitting = all.into_iter().filter(|object| object.key.name.starts_with(fingerprint));
    match (fitting.next(), fitting.next()) {
        (Some(object), None) => Ok(object),
        (Some(_), Some(_)) => Err(ApiError::bad_request("More than one certificate matches")),
        (None, _) => Err(ApiError::not_found("Certificate not found")),
    }
}

pub fn to_api(object: &Object) -> Result<Certificate, ApiError> {
    let CertificateSpec { name, description: _, usage, restricted, projects, certificate, unknown: _ } =
        records::typed(object)?;
    let kind = match usage {
        CertificateUsage::Client => "client",
        CertificateUsage::Server => "server",
        CertificateUsage::Metrics => "metrics",
        CertificateUsage::Plan => PLAN_TYPE,
    };
    Ok(Certificate {
        fingerprint: object.key.name.clone(),
        certificate,
        kind: kind.to_owned(),
        name,
        restricted,
        projects,
    })
}
