//! The server's side of TLS: any client certificate is accepted, and trust is decided by its fingerprint later.

use std::sync::Arc;

use parking_lot::Mutex;
use rustls::crypto::{verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::{DigitallySignedStruct, DistinguishedName, Error, ServerConfig, SignatureScheme};

use seedbed_api::MEMBER_NAME;
use seedbed_client::crypto_provider;
use seedbed_service::{Credentials, Pair};

/// The TLS configuration of this daemon, which always uses the current certificate of its credentials.
///
/// # Errors
/// When the certificate cannot be used.
pub fn server_config(credentials: Arc<Credentials>) -> Result<Arc<ServerConfig>, String> {
    let failed = |cause: Error| format!("cannot set up TLS: {cause}");
    let resolver = Presented { shared: Mutex::new(None), own: Mutex::new(None), credentials };
    resolver.shared().map_err(failed)?;
    resolver.own().map_err(failed)?;
    let config = ServerConfig::builder_with_provider(Arc::new(crypto_provider()))
        .with_safe_default_protocol_versions()
        .map_err(failed)?
        .with_client_cert_verifier(Arc::new(AnyClient))
        .with_cert_resolver(Arc::new(resolver));
    Ok(Arc::new(config))
}

/// Refuses a certificate that cannot be used, or a key that does not belong to it.
///
/// # Errors
/// What is wrong with the pair.
pub fn check(pair: &Pair) -> Result<(), String> {
    read(pair, &Mutex::default()).map(|_| ()).map_err(|error| error.to_string())
}

/// Selects the certificate of a connection. It may change while connections are open: new ones get the new one.
#[derive(Debug)]
struct Presented {
    credentials: Arc<Credentials>,
    shared: Mutex<Kept>,
    own: Mutex<Kept>,
}

/// The certificate that was last used, parsed.
type Kept = Option<(String, Arc<CertifiedKey>)>;

impl Presented {
    fn shared(&self) -> Result<Arc<CertifiedKey>, Error> {
        read(&self.credentials.presented(), &self.shared)
    }

    fn own(&self) -> Result<Arc<CertifiedKey>, Error> {
        read(self.credentials.server(), &self.own)
    }
}

fn read(pair: &Pair, kept: &Mutex<Kept>) -> Result<Arc<CertifiedKey>, Error> {
    let mut kept = kept.lock();
    if let Some((certificate, key)) = kept.as_ref()
        && *certificate == pair.certificate
    {
        return Ok(Arc::clone(key));
    }
    let unreadable = |cause: rustls::pki_types::pem::Error| Error::General(cause.to_string());
    let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pair.certificate.as_bytes()).collect();
    let key = PrivateKeyDer::from_pem_slice(pair.key.reveal().as_bytes()).map_err(unreadable)?;
    let key = Arc::new(CertifiedKey::from_der(chain.map_err(unreadable)?, key, &crypto_provider())?);
    *kept = Some((pair.certificate.clone(), Arc::clone(&key)));
    Ok(key)
}

impl ResolvesServerCert for Presented {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let found = if hello.server_name() == Some(MEMBER_NAME) { self.own() } else { self.shared() };
        found.inspect_err(|error| tracing::error!(%error, "cannot use the certificate")).ok()
    }
}

/// Accepts any client certificate, or none; the handshake proves that the client has its key.
#[derive(Debug)]
struct AnyClient;

impl ClientCertVerifier for AnyClient {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn client_auth_mandatory(&self) -> bool {
        false
    }

    fn verify_client_cert(
        &self,
        _end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<rustls::client::danger::HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, cert, dss, &crypto_provider().signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<rustls::client::danger::HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, cert, dss, &crypto_provider().signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        crypto_provider().signature_verification_algorithms.supported_schemes()
    }
}
