//! Hides the secrets of a declaration, and finds the values that only an apply knows. Pure.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use seedbed_kinds::instance::service::files::{self, DeclaredFile};
use seedbed_kinds::tables::key_table::SECRET_WORDS;
use seedbed_kinds::{self as kinds, directives, secrets};
use seedbed_manifest::included::EncryptedValue;
use seedbed_model::{Declared, FieldPath, Key, SecretReference};
use seedbed_plan::masked_text::{self, MASK};

/// Whether secrets in plain text are printed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum SecretDisplay {
    Masked,
    /// Also every environment variable, as in the plans for LXD and Incus.
    MaskedWithVariables,
    Shown,
}

/// Why a value is not printed as the server will get it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Concealed {
    /// It is read or decrypted by the apply, or the stored one stays.
    Reference,
    /// It is a secret.
    Masked,
    /// Some of its lines may be secrets.
    MaskedInPart,
}

impl Concealed {
    pub fn is_masked(self) -> bool {
        self != Self::Reference
    }
}

/// Such values by their paths.
pub type ConcealedValues = BTreeMap<String, Concealed>;

struct MaskingWalk<'a> {
    key: &'a Key,
    display: SecretDisplay,
    /// The paths that the declaration lists under `secrets`, and that were not met yet.
    marked: BTreeSet<String>,
    /// The paths of the texts of files that only their owner or group may read.
    private_files: BTreeSet<String>,
    found: ConcealedValues,
}

/// Masks a declaration in place.
pub fn conceal(key: &Key, declared: &mut Declared, display: SecretDisplay) -> ConcealedValues {
    let is_private =
        |(_, file): &(String, DeclaredFile)| u32::from_str_radix(&file.mode, 8).is_ok_and(|mode| mode & 0o004 == 0);
    let private_files = files::of(&declared.spec).into_iter().filter(is_private);
    let mut walk = MaskingWalk {
        key,
        display,
        marked: secrets::paths([&declared.spec]),
        private_files: private_files.map(|(path, _)| format!("{}.{path}.{}", secrets::FILES, files::CONTENT)).collect(),
        found: BTreeMap::new(),
    };
    for (field, value) in &mut declared.spec.0 {
        walk.value(field, field, value);
    }
    for (name, text) in &mut declared.here.0 {
        walk.text(&format!("config.{name}"), name, text);
    }
    for (member, config) in &mut declared.members {
        for (name, text) in &mut config.0 {
            walk.text(&format!("members.{member}.{name}"), name, text);
        }
    }
    let MaskingWalk { marked, mut found, .. } = walk;
    found.extend(marked.into_iter().map(|path| (path, Concealed::Reference)));
    found
}

/// A token or a password of the `cluster:` section as it is printed.
pub fn cluster_secret(text: &str, display: SecretDisplay) -> &str {
    if display == SecretDisplay::Shown || SecretReference::parse(text).is_some() { text } else { MASK }
}

impl MaskingWalk<'_> {
    fn value(&mut self, path: &str, name: &str, value: &mut Value) {
        match value {
            Value::Object(map) => {
                for (name, value) in map {
                    self.value(&format!("{path}.{name}"), name, value);
                }
            }
            Value::Array(items) => {
                for (index, item) in items.iter_mut().enumerate() {
                    self.value(&format!("{path}.{index}"), name, item);
                }
            }
            Value::String(text) => match EncryptedValue::of(text) {
                Some(EncryptedValue { sops, key, .. }) => {
                    *value = if key.is_empty() { json!({ "sops": sops }) } else { json!({ "sops": sops, "key": key }) };
                    self.found.insert(path.to_owned(), Concealed::Reference);
                }
                None => self.text(path, name, text),
            },
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }

    fn text(&mut self, path: &str, name: &str, text: &mut String) {
        if text.is_empty() {
            return;
        }
        let has_free_values = directives::has(self.key, directives::SECRETS);
        let is_secret = self.marked.remove(path) || kinds::is_secret(self.key.kind.as_str(), name);
        let concealed = if (has_free_values || is_secret) && secrets::is_reference(text) {
            Concealed::Reference
        } else if self.display == SecretDisplay::Shown {
            return;
        } else if is_secret
            || self.private_files.contains(path)
            || is_secret_file(path)
            || self.display == SecretDisplay::MaskedWithVariables && path.starts_with("config.environment.")
            || masked_text::may_be_secret(self.key.kind.as_str(), path, text)
        {
            MASK.clone_into(text);
            Concealed::Masked
        } else {
            let (_, shown) = masked_text::pair(path, None, Some(text));
            let shown = if path.ends_with("network-config") { Some(masked_lines(text)) } else { shown };
            // Elsewhere, a text of several lines is a certificate or a list of public keys.
            let may_have_secrets = has_free_values || text.contains("PRIVATE KEY") || masked_text::is_user_data(path);
            let Some(shown) = shown.filter(|shown| may_have_secrets && shown != text) else { return };
            *text = shown;
            Concealed::MaskedInPart
        };
        self.found.insert(path.to_owned(), concealed);
    }
}

/// The output may become an artifact of a pipeline, so it lacks the files whose changes a plan has to show.
fn is_secret_file(path: &str) -> bool {
    let name = files::path_of_text(&FieldPath::parse(path)).unwrap_or_default().to_ascii_lowercase();
    SECRET_WORDS.iter().any(|word| name.contains(word)) && !name.ends_with("authorized_keys")
}

fn masked_lines(text: &str) -> String {
    masked_text::masked(&text.split('\n').collect::<Vec<_>>()).join("\n")
}
