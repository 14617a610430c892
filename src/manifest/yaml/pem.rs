//! Repairs certificates that were pasted into YAML: with doubled newlines, on a single line, or indented.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use pem::{EncodeConfig, LineEnding, Pem};
use x509_parser::parse_x509_certificate;

/// The first line of a certificate.
pub const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
/// Its last line.
pub const END: &str = "-----END CERTIFICATE-----";

/// A repaired certificate.
#[derive(Debug, PartialEq, Eq)]
pub enum Pasted {
    /// Valid, or with newlines that could be repaired unambiguously.
    Good(String),
    /// All newlines had become spaces; repaired.
    Folded(String),
}

/// The certificates of a text in strict PEM format.
///
/// Line ends and indentation have no meaning in PEM, so the base64 is wrapped again.
///
/// # Errors
/// The problem, in words.
pub fn normalise(text: &str) -> Result<Pasted, &'static str> {
    let mut rest = text.trim();
    if rest.is_empty() {
        return Err("it is empty");
    }
    if rest.contains("PRIVATE KEY-----") {
        return Err("it contains a private key, which belongs in no manifest");
    }
    let is_folded = rest.contains(END) && !rest.contains('\n');
    let mut all = String::new();
    while !rest.is_empty() {
        let body = rest.strip_prefix(BEGIN).ok_or(match rest.contains(BEGIN) {
            true => "it does not start with `-----BEGIN CERTIFICATE-----`",
            false => "it has no line `-----BEGIN CERTIFICATE-----`",
        })?;
        let (body, after) = body.split_once(END).ok_or("it has no line `-----END CERTIFICATE-----`")?;
        let body: String = body.split_whitespace().collect();
        if body.contains("...") {
            return Err("its middle was replaced by `...`");
        }
        let der = STANDARD.decode(body).map_err(|_| "the text between the marks is not base64")?;
        if parse_x509_certificate(&der).is_err() {
            return Err("the base64 does not contain a certificate");
        }
        let config = EncodeConfig::new().set_line_ending(LineEnding::LF);
        all.push_str(&pem::encode_config(&Pem::new("CERTIFICATE", der), config));
        rest = after.trim_start();
    }
    Ok(if is_folded { Pasted::Folded(all) } else { Pasted::Good(all) })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn certificate() -> String {
        rcgen::generate_simple_self_signed(["node1".to_owned()])
            .expect("a certificate")
            .cert
            .pem()
            .replace("\r\n", "\n")
    }

    #[test]
    fn doubled_newlines_and_indentation_do_no_harm() {
        let plain = certificate();
        for text in [plain.clone(), plain.replace('\n', "\n\n"), plain.replace('\n', "\r\n    "), format!("\n{plain}")]
        {
            assert_eq!(normalise(&text), Ok(Pasted::Good(plain.clone())));
        }
        assert_eq!(normalise(&plain.replace('\n', " ")), Ok(Pasted::Folded(plain.clone())));
        assert_eq!(normalise(&(plain.clone() + &plain)), Ok(Pasted::Good(plain.clone() + &plain)));
    }

    #[test]
    fn what_is_no_certificate_is_refused_with_the_reason() {
        let plain = certificate();
        for (text, reason) in [
            (String::new(), "it is empty"),
            ("MIIB".to_owned(), "it has no line `-----BEGIN CERTIFICATE-----`"),
            (format!("{plain}-----BEGIN PRIVATE KEY-----"), "it contains a private key, which belongs in no manifest"),
            (plain[..100].to_owned(), "it has no line `-----END CERTIFICATE-----`"),
            (format!("{BEGIN}\nMIIB\n...\n{END}"), "its middle was replaced by `...`"),
            (format!("{BEGIN}\n<cert>\n{END}"), "the text between the marks is not base64"),
            (format!("{BEGIN}\nUExBQ0VIT0xERVI=\n{END}"), "the base64 does not contain a certificate"),
        ] {
            assert_eq!(normalise(&text), Err(reason));
        }
    }
}
