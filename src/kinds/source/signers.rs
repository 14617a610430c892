//! Recognises a file of signers that can never verify a commit.

/// The starts of the names of SSH's key types.
const KEY_TYPES: [&str; 4] = ["ssh-", "ecdsa-", "sk-", "rsa-"];

/// How to write such a file.
pub const FORMAT: &str = "only SSH signatures are checked: write a line for each signer, as EMAIL ssh-ed25519 KEY";

/// Why a text names no signer, in words that follow the name of its file.
pub fn fault(text: &str) -> Option<&'static str> {
    let is_key_type = |word: &str| KEY_TYPES.iter().any(|start| word.starts_with(start));
    let is_signer =
        |line: &str| !line.trim_start().starts_with('#') && line.split_whitespace().skip(1).any(is_key_type);
    if text.lines().any(is_signer) {
        None
    } else if text.contains("-----BEGIN PGP") {
        Some("is an OpenPGP key, and names no SSH signer")
    } else {
        Some("names no signer")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signer_is_a_name_with_an_ssh_key() {
        assert_eq!(fault("# ours\r\nops@example.org namespaces=\"git\" ssh-ed25519 AAAA\r\n"), None);
        for text in ["", "# ops@example.org ssh-ed25519 AAAA", "ssh-ed25519 AAAA ops@example.org"] {
            assert_eq!(fault(text), Some("names no signer"), "{text}");
        }
        assert!(fault("-----BEGIN PGP PUBLIC KEY BLOCK-----\n").is_some_and(|why| why.contains("OpenPGP")));
    }
}
