//! Push hooks: a git server asks for a sync, and proves the secret of the source. The content of its message is not used.

use data_encoding::HEXLOWER;
use hyper::HeaderMap;

use seedbed_client::signature::{hmac, is_same};

/// Whether a message proves the secret, in the way of GitHub, Gitea or GitLab.
pub fn is_proven(secret: &str, headers: &HeaderMap, body: &[u8]) -> bool {
    let signature = HEXLOWER.encode(&hmac(secret.as_bytes(), body));
    let proofs = [
        ("x-hub-signature-256", format!("sha256={signature}")),
        ("x-gitea-signature", signature),
        ("x-gitlab-token", secret.to_owned()),
    ];
    proofs
        .iter()
        .any(|(name, proof)| headers.get(*name).is_some_and(|found| is_same(found.as_bytes(), proof.as_bytes())))
}

#[cfg(test)]
mod tests {
    use super::*;

    // The secret, the message and the signature are the test values of GitHub's documentation.
    #[test]
    fn each_server_has_its_proof() {
        let secret = "It's a Secret to Everybody";
        let signature = "757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17";
        let proves = |name: &'static str, value: &str, body: &str| {
            let headers = HeaderMap::from_iter([(name.parse().unwrap(), value.parse().unwrap())]);
            is_proven(secret, &headers, body.as_bytes())
        };
        assert!(proves("x-hub-signature-256", &format!("sha256={signature}"), "Hello, World!"));
        assert!(proves("x-gitea-signature", signature, "Hello, World!"));
        assert!(proves("x-gitlab-token", secret, "anything"));
        assert!(!proves("x-gitea-signature", signature, "Hello, World?"));
        assert!(!proves("x-gitlab-token", signature, "Hello, World!"));
        assert!(!is_proven(secret, &HeaderMap::new(), b""));
    }
}
