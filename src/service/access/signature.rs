//! Signatures of the cluster on files that it hands out and accepts again: HMAC-SHA256 with a key that only members
//! know.

use data_encoding::HEXLOWER;

use super::credentials::Credentials;
use seedbed_client::signature::{hmac, is_same};

/// Signs a text.
pub fn sign(credentials: &Credentials, text: &str) -> String {
    HEXLOWER.encode(&hmac(&key(credentials), text.as_bytes()))
}

/// Whether this cluster has signed exactly this text.
pub fn is_signed(credentials: &Credentials, text: &str, found: &str) -> bool {
    is_same(sign(credentials, text).as_bytes(), found.as_bytes())
}

/// The signing key. It is derived from the private key that all members share, or from this member's own outside of a
/// cluster.
fn key(credentials: &Credentials) -> [u8; 32] {
    let pair = credentials.presented();
    hmac(b"seedbed saved plan", pair.key.reveal().as_bytes())
}
