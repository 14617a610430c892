//! Makes a server trust a new client, with a token or with its trust password.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hyper::Method;
use rcgen::{CertificateParams, DnType, ExtendedKeyUsagePurpose, KeyPair, PKCS_ECDSA_P384_SHA384};
use serde_json::json;

use crate::write::executor::write;
use seedbed_api::{CertificateToken, paths};
use seedbed_client::{Client, ClientError};
use seedbed_model::Secret;

/// What a server accepts from a client that it does not trust yet.
pub enum Credential {
    /// The output of `config trust add`.
    Token(Secret),
    /// `core.trust_password`.
    Password(Secret),
}

/// The fingerprint of the server that has issued a token; `None` for a text that is no token.
pub fn fingerprint_in(token: &Secret) -> Option<String> {
    let token: CertificateToken = serde_json::from_slice(&STANDARD.decode(token.reveal()).ok()?).ok()?;
    Some(token.fingerprint)
}

/// A new client certificate and its key, in PEM.
///
/// # Errors
/// When the system gives no random numbers.
pub fn new_identity(name: &str) -> Result<(String, Secret), rcgen::Error> {
    let (mut parameters, key) = (CertificateParams::default(), KeyPair::generate_for(&PKCS_ECDSA_P384_SHA384)?);
    parameters.distinguished_name.push(DnType::CommonName, name);
    parameters.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    Ok((parameters.self_signed(&key)?.pem(), Secret::new(key.serialize_pem())))
}

/// Adds the certificate of `client` to the trust store of its server.
///
/// # Errors
/// When the server refuses the credential.
pub async fn enrol(client: &Client, name: &str, credential: &Credential) -> Result<(), ClientError> {
    let body = match credential {
        // LXD 5.0 and Seedbed read a token from the first field, Incus and later LXD from the second.
        Credential::Token(token) => {
            json!({ "type": "client", "password": token.reveal(), "trust_token": token.reveal() })
        }
        Credential::Password(password) => json!({ "type": "client", "name": name, "password": password.reveal() }),
    };
    write(client, Method::POST, paths::CERTIFICATES, &body).await
}
