//! TLS for clients. The certificate of the server is pinned, unless the caller chooses the authorities of the machine.

use std::sync::Arc;

use data_encoding::HEXLOWER;
use pem::{EncodeConfig, LineEnding, Pem};
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, ring, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use sha2::{Digest, Sha256};
use tokio_rustls::TlsConnector;

use super::connector::dial;
use super::error::ClientError;
use seedbed_api::MEMBER_NAME;
use seedbed_model::split_address;

/// A client certificate with its private key.
#[derive(Clone)]
pub struct Identity {
    certificate: CertificateDer<'static>,
    key: Arc<PrivateKeyDer<'static>>,
}

impl Identity {
    /// Reads a certificate and its key, both PEM.
    ///
    /// # Errors
    /// When one of them is not readable.
    pub fn from_pem(certificate: &str, key: &str) -> Result<Self, ClientError> {
        Ok(Self { certificate: certificate_der(certificate)?, key: Arc::new(key_der(key)?) })
    }

    pub(crate) fn fingerprint(&self) -> String {
        fingerprint_der(&self.certificate)
    }
}

/// The fingerprint of a certificate (PEM): its SHA-256 in hex, as in LXD.
///
/// # Errors
/// When the certificate is not readable.
pub fn fingerprint(certificate: &str) -> Result<String, ClientError> {
    Ok(fingerprint_der(&certificate_der(certificate)?))
}

/// A certificate (PEM) as DER; `None` when it is not readable.
pub fn der_of(certificate: &str) -> Option<Vec<u8>> {
    certificate_der(certificate).ok().map(|der| der.to_vec())
}

/// Fetches the certificate of a server as PEM. The caller must verify it.
///
/// # Errors
/// When the server is unreachable.
pub async fn fetch_certificate(address: &str) -> Result<String, ClientError> {
    fetch_as(address, server_name(address)).await
}

/// The same for the certificate that a member of a cluster has for itself, its `server.crt`.
pub async fn fetch_member_certificate(address: &str) -> Result<String, ClientError> {
    fetch_as(address, member_name()).await
}

async fn fetch_as(address: &str, name: ServerName<'static>) -> Result<String, ClientError> {
    let config = config_with(Verifier { pinned: None }, None)?;
    let stream = dial(address).await?;
    let unreachable =
        |cause: std::io::Error| ClientError::Unreachable { address: address.to_owned(), cause: cause.to_string() };
    let stream = TlsConnector::from(config).connect(name, stream).await.map_err(unreachable)?;
    let (_, session) = stream.get_ref();
    let Some(certificate) = session.peer_certificates().and_then(|chain| chain.first()) else {
        return Err(ClientError::Protocol { target: format!("`{address}`"), cause: "it has no certificate".into() });
    };
    Ok(pem_of(certificate))
}

pub(super) fn client_config(pinned: &str, identity: Option<&Identity>) -> Result<Arc<ClientConfig>, ClientError> {
    config_with(Verifier { pinned: Some(certificate_der(pinned)?) }, identity)
}

/// The same identity with another pin. It shares no sessions, because a resumed one is not verified again.
pub(super) fn repinned(config: &ClientConfig, pinned: &str) -> Option<Arc<ClientConfig>> {
    let mut other = Arc::unwrap_or_clone(client_config(pinned, None).ok()?);
    other.client_auth_cert_resolver = Arc::clone(&config.client_auth_cert_resolver);
    Some(Arc::new(other))
}

/// The configuration for a server whose name and certificate these authorities vouch for.
pub(super) fn vouched_config(roots: RootCertStore, identity: &Identity) -> Result<Arc<ClientConfig>, ClientError> {
    let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), Arc::new(crypto_provider()))
        .build()
        .map_err(|cause| ClientError::Certificate { what: "the authorities", cause: cause.to_string() })?;
    config_verifying(verifier, Some(identity))
}

fn config_with(verifier: Verifier, identity: Option<&Identity>) -> Result<Arc<ClientConfig>, ClientError> {
    config_verifying(Arc::new(verifier), identity)
}

fn config_verifying(
    verifier: Arc<dyn ServerCertVerifier>,
    identity: Option<&Identity>,
) -> Result<Arc<ClientConfig>, ClientError> {
    let unusable = |cause: Error| ClientError::Certificate { what: "the client certificate", cause: cause.to_string() };
    let builder = ClientConfig::builder_with_provider(Arc::new(crypto_provider()))
        .with_safe_default_protocol_versions()
        .map_err(unusable)?
        .dangerous()
        .with_custom_certificate_verifier(verifier);
    let config = match identity {
        None => builder.with_no_client_auth(),
        Some(Identity { certificate, key }) => {
            builder.with_client_auth_cert(vec![certificate.clone()], key.clone_key()).map_err(unusable)?
        }
    };
    Ok(Arc::new(config))
}

/// The server name in the handshake. It has no effect on the verification, because the certificate is pinned.
pub(super) fn server_name(address: &str) -> ServerName<'static> {
    let host = split_address(address).map_or(address, |(host, _)| host);
    ServerName::try_from(host.to_owned())
        .unwrap_or_else(|_| ServerName::try_from("seedbed").expect("a plain word is a name"))
}

/// The server name that makes a member present its own certificate.
pub(super) fn member_name() -> ServerName<'static> {
    ServerName::try_from(MEMBER_NAME).expect("a plain word is a name")
}

fn certificate_der(text: &str) -> Result<CertificateDer<'static>, ClientError> {
    CertificateDer::from_pem_slice(text.as_bytes())
        .map_err(|cause| ClientError::Certificate { what: "the certificate", cause: cause.to_string() })
}

fn key_der(text: &str) -> Result<PrivateKeyDer<'static>, ClientError> {
    PrivateKeyDer::from_pem_slice(text.as_bytes())
        .map_err(|cause| ClientError::Certificate { what: "the private key", cause: cause.to_string() })
}

fn fingerprint_der(certificate: &CertificateDer<'_>) -> String {
    HEXLOWER.encode(&Sha256::digest(certificate))
}

/// A certificate in DER as PEM.
pub fn pem_of(certificate: &[u8]) -> String {
    let config = EncodeConfig::new().set_line_ending(LineEnding::LF);
    pem::encode_config(&Pem::new("CERTIFICATE", certificate), config)
}

/// Accepts the pinned certificate, or any when none is pinned.
#[derive(Debug)]
struct Verifier {
    pinned: Option<CertificateDer<'static>>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        match &self.pinned {
            Some(pinned) if pinned != end_entity => {
                Err(Error::InvalidCertificate(CertificateError::ApplicationVerificationFailure))
            }
            Some(_) | None => Ok(ServerCertVerified::assertion()),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, cert, dss, &crypto_provider().signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, cert, dss, &crypto_provider().signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        crypto_provider().signature_verification_algorithms.supported_schemes()
    }
}

/// The cryptography of every TLS connection, on both sides.
#[expect(deprecated, reason = "ring lacks post-quantum key exchange; docs/dependencies.md says why it stays")]
pub fn crypto_provider() -> CryptoProvider {
    ring::default_provider()
}
