//! Checks a file of SOPS as far as that needs no key. SOPS leaves the names of values and its own metadata readable. Pure.
//!
//! No finding quotes a value, because it may be a secret in plain text.

use crate::loaded::InputLimits;
use crate::source::Source;
use crate::yaml::dom::YamlNode;
use crate::yaml::parse::parse;
use seedbed_model::{Code, Finding, ciphertext, decode, printable, text_file};

/// The settings that leave values unencrypted, apart from `unencrypted_suffix`.
const SELECTORS: [&str; 5] = [
    "encrypted_suffix",
    "encrypted_regex",
    "unencrypted_regex",
    "encrypted_comment_regex",
    "unencrypted_comment_regex",
];

/// Values, each after its path with dots.
type NamedValues = Vec<(String, String)>;

/// A parsed file.
pub struct SopsFile {
    path: String,
    values: NamedValues,
    metadata: NamedValues,
    is_well_formed: bool,
}

impl SopsFile {
    /// Parses a file in the format that `sops` derives from its name.
    pub fn parse(path: &str, text: &str) -> Self {
        let ending = path.rsplit_once('.').map(|(_, ending)| ending);
        let is_well_formed = match ending {
            Some("env") => text.lines().all(|line| line.is_empty() || line.starts_with('#') || line.contains('=')),
            Some("ini" | "yaml" | "yml") => true,
            _ => decode::text::<serde::de::IgnoredAny>(text).is_ok(),
        };
        let (all, prefix) = match ending {
            Some("env") => (dotenv_values(text), "sops_"),
            Some("ini") => (ini_values(text), "sops."),
            _ => {
                let (source, mut all) = (Source::new(path, text), Vec::new());
                let parsed = parse(&source, &InputLimits::default());
                parsed.documents.iter().for_each(|document| tree_values(&document.root, "", &mut all));
                (all, "sops.")
            }
        };
        let (metadata, values): (NamedValues, _) = all.into_iter().partition(|(name, _)| name.starts_with(prefix));
        let metadata = metadata.into_iter().map(|(name, value)| (name[prefix.len()..].to_owned(), value)).collect();
        Self { path: printable(path).into_owned(), values, metadata, is_well_formed }
    }

    /// Why `sops` cannot decrypt the file with any key.
    pub fn fault(&self) -> Option<Finding> {
        let path = &self.path;
        let damaged = |why: &str| {
            let finding = Code::UnreadableSecret.error(format!("`sops` cannot decrypt `{path}`: {why}"));
            Some(finding.helping(format!("restore the file as `sops` wrote it, and change it only with: sops {path}")))
        };
        let Some(modified) = self.setting("mac").and(self.setting("lastmodified")) else {
            return damaged("its metadata is missing, or its format does not match the ending of its name");
        };
        if modified.ends_with('\r') {
            return damaged("its lines end in CRLF");
        }
        if !self.is_well_formed {
            return damaged("it is not valid in the format that the ending of its name stands for");
        }
        if !modified.contains('T') || modified.parse::<jiff::Timestamp>().is_err() {
            return damaged("its `lastmodified` is not a time in the form of RFC 3339");
        }
        if !self.metadata.iter().any(|(name, _)| name.ends_with("enc")) {
            return damaged("it is encrypted for no key");
        }
        let mut all = self.values.iter().chain(&self.metadata);
        if let Some((name, _)) = all.find(|(_, it)| ciphertext::is_in(it) && !ciphertext::is_complete(it)) {
            return damaged(&format!("the value of `{}` is damaged", printable(name)));
        }
        let (name, _) = self.values.iter().find(|(name, value)| is_plain(value) && !self.may_be_plain(name))?;
        let finding = Code::UnencryptedSecret.error(format!("`{}` in `{path}` is not encrypted", printable(name)));
        Some(finding.helping(format!("remove it, and add it again with: sops {path}")))
    }

    /// The finding on the value with this key; an empty key means the whole file.
    pub fn check_key(&self, key: &str) -> Option<Finding> {
        let (path, shown) = (&self.path, printable(key));
        match self.values.iter().find(|(name, _)| name == key) {
            _ if key.is_empty() => None,
            None => Some(Code::UnreadableSecret.error(format!("`{path}` has no value `{shown}`"))),
            Some((_, value)) => is_plain(value).then(|| {
                Code::UnencryptedSecret
                    .warning(format!("`{shown}` in `{path}` is not encrypted: the settings of the file leave it out"))
                    .helping(
                        "if it is a secret, rename it or change the rules in .sops.yaml, and encrypt the file again",
                    )
            }),
        }
    }

    fn setting(&self, name: &str) -> Option<&str> {
        self.metadata.iter().find(|(it, value)| it == name && !value.is_empty()).map(|(_, value)| value.as_str())
    }

    fn may_be_plain(&self, name: &str) -> bool {
        let suffix = self.setting("unencrypted_suffix").unwrap_or("_unencrypted");
        name.contains(suffix) || SELECTORS.iter().any(|it| self.setting(it).is_some())
    }
}

/// SOPS does not encrypt empty values.
fn is_plain(value: &str) -> bool {
    !value.is_empty() && !ciphertext::is_in(value)
}

/// SOPS knows neither quotes nor `export`, and trims nothing.
fn dotenv_values(text: &str) -> NamedValues {
    let pairs = text.split('\n').filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once('='));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

fn ini_values(text: &str) -> NamedValues {
    let (mut values, mut section, mut is_quoted) = (Vec::new(), "DEFAULT", false);
    for line in text_file::without_mark(text).lines().map(str::trim) {
        let is_skipped = is_quoted || line.starts_with(['#', ';']);
        is_quoted ^= line.matches("\"\"\"").count() == 1;
        match (line.strip_prefix('[').and_then(|it| it.strip_suffix(']')), line.split_once('=')) {
            _ if is_skipped => {}
            (Some(name), _) => section = name,
            (None, Some((name, value))) => {
                values.push((
                    format!("{section}.{}", name.trim().trim_matches('`')),
                    value.trim().trim_matches(['"', '\'']).to_owned(),
                ));
            }
            (None, None) => {}
        }
    }
    values
}

fn tree_values(node: &YamlNode<'_>, path: &str, values: &mut NamedValues) {
    values.extend(node.text().filter(|_| !node.is_null()).map(|text| (path.to_owned(), text.to_owned())));
    node.items().iter().for_each(|item| tree_values(item, &format!("{path}[]"), values));
    let dot = if path.is_empty() { "" } else { "." };
    node.entries().iter().for_each(|entry| tree_values(&entry.value, &format!("{path}{dot}{}", entry.key), values));
}
