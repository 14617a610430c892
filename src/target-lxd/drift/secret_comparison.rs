//! Compares the secrets of one object with their keyed digests, or else with the text that its manifest has for them.

use serde_json::Value;

use crate::mapping;
use crate::records::digests::{self, leaves};
use crate::records::inventory::Inventory;
use crate::records::secret_digests::name_at;
use crate::records::secret_parts::whole_text;
use crate::snapshot::guest_files::{GuestFile, GuestFiles};
use crate::state::HIDDEN;
use crate::state::service::is_written_once;
use seedbed_kinds::instance::service::FILES;
use seedbed_kinds::instance::service::files::CONTENT;
use seedbed_kinds::{directives, secrets};
use seedbed_model::{Declared, FieldPath, Object, Spec};
use seedbed_target::{UncomparedReason, UncomparedSecret};

/// Whether a secret has the value of its last apply, or why that is unknown.
type Comparison = Result<bool, UncomparedReason>;

#[derive(Default)]
pub struct SecretFindings {
    /// The paths of the secrets that have another value.
    pub changed: Vec<FieldPath>,
    pub uncompared: Vec<UncomparedSecret>,
}

pub struct SecretComparison<'a> {
    pub object: &'a Object,
    /// The digests of its last declaration, which name the secrets.
    pub declaration: &'a Spec,
    pub declared: Option<&'a Declared>,
    pub inventory: &'a Inventory,
}

impl SecretComparison<'_> {
    /// A secret that is missing is left to the comparison of the other values.
    pub fn findings(&self, files: &GuestFiles) -> SecretFindings {
        let key = &self.object.key;
        let fields = mapping::of(key).map(|api| api.fields).unwrap_or_default();
        let mut findings = SecretFindings::default();
        for (path, digest) in leaves(&self.declaration.0) {
            let Some(digest) = digest.as_str() else { continue };
            let is_same = match path.as_slice() {
                [FILES, file, secrets::SECRET | CONTENT] => self.compare_file(&path, digest, files.get(key, file)),
                [field, ..] if fields.contains(field) => {
                    digests::value_at(&self.object.spec, &path).and_then(|found| self.compare(&path, digest, found))
                }
                _ => None,
            };
            match is_same {
                None | Some(Ok(true)) => {}
                Some(Ok(false)) => findings.changed.push(FieldPath::new(&path)),
                Some(Err(reason)) => {
                    findings.uncompared.push(UncomparedSecret { key: key.clone(), field: path.join("."), reason });
                }
            }
        }
        findings
    }

    /// `None` for a file that belongs to its guest, is missing, or was not read.
    fn compare_file(&self, path: &[&str], digest: &str, found: Option<&GuestFile>) -> Option<Comparison> {
        if digests::value_at(self.declaration, &path[..2]).is_some_and(is_written_once) {
            return None;
        }
        let text = match found? {
            GuestFile::Regular { text, .. } => str::from_utf8(text).ok(),
            GuestFile::Symlink(_) | GuestFile::Directory => None,
            GuestFile::Missing | GuestFile::Unreadable => return None,
        };
        match text {
            Some(text) => self.compare(path, digest, &text.into()),
            None => digest.is_empty().then_some(Ok(false)),
        }
    }

    /// `None` where the `digest` without a key decides: the value has no secret, or differs in another part.
    fn compare(&self, path: &[&str], digest: &str, found: &Value) -> Option<Comparison> {
        let last = path.last()?;
        let is_secret = digest.is_empty() || digests::is_hidden(&self.object.key, last);
        if !is_secret && !digests::leaves_parts_open(digest, last, found) {
            return None;
        }
        if found == HIDDEN {
            return Some(Err(UncomparedReason::HiddenByServer));
        }
        let name = name_at(path);
        let found = whole_text(found);
        let recorded = self.inventory.get(&self.object.key).and_then(|entry| entry.secrets.as_ref());
        let by_digest = recorded.and_then(|digests| digests.matches(self.inventory.digest_key.as_ref(), &name, &found));
        let by_manifest = || self.literal(path, is_secret).map(|literal| literal == found);
        let has_digest = recorded.is_some_and(|digests| digests.has(&name));
        let reason = if has_digest { UncomparedReason::OtherKey } else { UncomparedReason::NoDigest };
        Some(by_digest.or_else(by_manifest).ok_or(reason))
    }

    /// The value that the manifest has as text. References are not resolved to find drift, and only in an instance or a profile
    /// does the text of a whole secret show whether it is one.
    fn literal(&self, path: &[&str], is_secret: bool) -> Option<String> {
        let text = whole_text(digests::value_at(&self.declared?.spec, path)?);
        let may_be_literal = !is_secret || directives::has(&self.object.key, directives::SECRETS);
        (may_be_literal && !secrets::is_reference(&text)).then(|| secrets::unescaped(&text).to_owned())
    }
}
