//! The section `certificates`. The fingerprint names an entry: its `name` is only a label.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};

use crate::yaml::pem::{self, Pasted};

/// The fingerprint and the PEM of the certificate of an entry.
///
/// # Errors
/// Why the text is not exactly one certificate.
pub fn read(text: &str) -> Result<(String, String), &'static str> {
    // The API takes the base64 alone, and so do preseed files.
    let is_bare = !text.trim().is_empty() && STANDARD.decode(text.split_whitespace().collect::<String>()).is_ok();
    let marked = format!("{}\n{text}\n{}", pem::BEGIN, pem::END);
    let (Pasted::Good(pem) | Pasted::Folded(pem)) = pem::normalise(if is_bare { &marked } else { text })?;
    match ::pem::parse_many(&pem).unwrap_or_default().as_slice() {
        [only] => Ok((HEXLOWER.encode(&Sha256::digest(only.contents())), pem)),
        _ => Err("it contains several certificates, and an entry takes one"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_of_a_certificate_has_one_fingerprint() {
        let made = rcgen::generate_simple_self_signed(["ci".to_owned()]).expect("a certificate").cert;
        let (pem, bare) = (made.pem().replace("\r\n", "\n"), STANDARD.encode(made.der()));
        let expected = (HEXLOWER.encode(&Sha256::digest(made.der())), pem.clone());
        for text in [pem.clone(), pem.replace('\n', "\r\n"), pem.replace('\n', " "), format!("{bare}\n"), bare] {
            assert_eq!(read(&text), Ok(expected.clone()), "{text}");
        }
        assert_eq!(read(&pem.repeat(2)), Err("it contains several certificates, and an entry takes one"));
        assert_eq!(read("MIIB"), Err("the base64 does not contain a certificate"));
        assert_eq!(read(" "), Err("it is empty"));
    }
}
