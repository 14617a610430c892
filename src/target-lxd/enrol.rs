//! Makes a server trust a new client, with a token or with its trust password.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hyper::Method;
use rcgen::{CertificateParams, DnType, ExtendedKeyUsagePurpose, KeyPair, PKCS_ECDSA_P384_SHA384};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::info::Info;
use crate::product;
use crate::write::requests::write;
use seedbed_api::{CertificateToken, paths};
use seedbed_client::{Client, ClientError};
use seedbed_kinds::tables::dialect::Product;
use seedbed_model::Secret;

/// The name of a new certificate in the trust store.
const CLIENT_NAME: &str = "seedbed";

/// What a server accepts from a client that it does not trust yet.
pub enum TrustProof {
    /// The output of `config trust add`, or of `lxc auth identity create`.
    Token(Secret),
    /// `core.trust_password`.
    Password(Secret),
}

/// The fingerprint of the server that has issued a token; `None` for a text that is no token.
pub fn fingerprint_in(token: &Secret) -> Option<String> {
    Some(content::<CertificateToken>(token)?.fingerprint)
}

fn content<T: DeserializeOwned>(token: &Secret) -> Option<T> {
    serde_json::from_slice(&STANDARD.decode(token.reveal()).ok()?).ok()
}

/// Whether a token stands for an identity that LXD has created in advance. Only those have a type.
fn is_of_identity(token: &Secret) -> bool {
    content::<Value>(token).is_some_and(|token| token["type"].as_str().is_some_and(|it| !it.is_empty()))
}

/// A new client certificate and its key, in PEM.
///
/// # Errors
/// When the system gives no random numbers.
pub fn new_identity() -> Result<(String, Secret), rcgen::Error> {
    let (mut parameters, key) = (CertificateParams::default(), KeyPair::generate_for(&PKCS_ECDSA_P384_SHA384)?);
    parameters.distinguished_name.push(DnType::CommonName, CLIENT_NAME);
    parameters.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    Ok((parameters.self_signed(&key)?.pem(), Secret::new(key.serialize_pem())))
}

/// LXD 5.0 and Seedbed take a token in place of the password.
pub(crate) fn has_token_field(info: &Info) -> bool {
    info.extensions.contains("explicit_trust_token") || product::of(info) == Some(Product::Incus)
}

/// Adds the certificate of `client` to the trust store of its server.
///
/// # Errors
/// When the server refuses the credential.
pub async fn enrol(client: &Client, info: &Info, proof: &TrustProof) -> Result<(), ClientError> {
    let body = match proof {
        TrustProof::Token(token) if is_of_identity(token) => {
            let path = format!("{}/auth/identities/tls", paths::SERVER);
            return write(client, Method::POST, &path, &json!({ "trust_token": token.reveal() })).await;
        }
        TrustProof::Token(token) if has_token_field(info) => json!({ "type": "client", "trust_token": token.reveal() }),
        TrustProof::Token(token) => json!({ "type": "client", "password": token.reveal() }),
        TrustProof::Password(password) => {
            json!({ "type": "client", "name": CLIENT_NAME, "password": password.reveal() })
        }
    };
    write(client, Method::POST, paths::CERTIFICATES, &body).await
}
