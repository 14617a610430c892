//! Compares the secrets of one object with their keyed digests, or else with the text that its manifest has for them.

use serde::Serialize;

use crate::mapping;
use crate::records::digests::{self, leaves};
use crate::records::inventory::Inventory;
use crate::records::secret_digests::name_at;
use crate::snapshot::guest_files::{GuestFile, GuestFiles};
use crate::state::HIDDEN;
use crate::state::service::is_written_once;
use seedbed_kinds::instance::service::FILES;
use seedbed_kinds::{directives, secrets};
use seedbed_model::{Declared, Key, Object, Spec};

/// A secret that is set, and may have changed unseen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct UncomparedSecret {
    /// Its object.
    pub key: Key,
    /// Its path in the object.
    pub field: String,
    /// Why it was not compared.
    pub reason: UncomparedReason,
}

/// Why a secret was not compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum UncomparedReason {
    /// No apply has recorded its digest.
    NoDigest,
    /// Its digest was made with a key that this client lacks.
    OtherKey,
    /// The server shows only that it is set.
    HiddenByServer,
}

impl UncomparedReason {
    /// Whether an apply, or a copy of the key, makes the comparison possible.
    pub fn can_be_corrected(self) -> bool {
        self != Self::HiddenByServer
    }
}

#[derive(Default)]
pub struct SecretFindings {
    /// The paths of the secrets that have another value.
    pub changed: Vec<String>,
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
            let is_same = match path.as_slice() {
                [FILES, file, secrets::SECRET] => self.compare_file(&path, files.get(key, file)),
                [field, .., name] if fields.contains(field) && (digest == "" || digests::is_hidden(key, name)) => {
                    let found = digests::value_at(&self.object.spec, &path).and_then(|value| value.as_str());
                    found.map(|found| self.compare(&path, found))
                }
                _ => None,
            };
            let field = || path.join(".");
            match is_same {
                None | Some(Ok(true)) => {}
                Some(Ok(false)) => findings.changed.push(field()),
                Some(Err(reason)) => {
                    findings.uncompared.push(UncomparedSecret { key: key.clone(), field: field(), reason });
                }
            }
        }
        findings
    }

    /// `None` for a file that belongs to its guest, is missing, or was not read.
    fn compare_file(&self, path: &[&str], found: Option<&GuestFile>) -> Option<Result<bool, UncomparedReason>> {
        if digests::value_at(self.declaration, &path[..2]).is_some_and(is_written_once) {
            return None;
        }
        match found? {
            GuestFile::Regular { text, .. } => {
                Some(str::from_utf8(text).map_or(Ok(false), |text| self.compare(path, text)))
            }
            GuestFile::Symlink(_) | GuestFile::Directory => Some(Ok(false)),
            GuestFile::Missing | GuestFile::Unreadable => None,
        }
    }

    /// Whether a secret has the value of its last apply.
    fn compare(&self, path: &[&str], found: &str) -> Result<bool, UncomparedReason> {
        if found == HIDDEN {
            return Err(UncomparedReason::HiddenByServer);
        }
        let name = name_at(path);
        let recorded = self.inventory.get(&self.object.key).and_then(|entry| entry.secrets.as_ref());
        let by_digest = recorded.and_then(|digests| digests.matches(self.inventory.digest_key.as_ref(), &name, found));
        if let Some(is_same) = by_digest.or_else(|| self.literal(path).map(|literal| literal == found)) {
            return Ok(is_same);
        }
        if recorded.is_some_and(|digests| digests.has(&name)) {
            Err(UncomparedReason::OtherKey)
        } else {
            Err(UncomparedReason::NoDigest)
        }
    }

    /// A secret that the manifest of an instance or a profile has as text. References are not resolved to find drift.
    fn literal(&self, path: &[&str]) -> Option<&str> {
        let text = digests::value_at(&self.declared?.spec, path)?.as_str()?;
        let is_literal = directives::has(&self.object.key, directives::SECRETS) && !secrets::is_reference(text);
        is_literal.then(|| secrets::unescaped(text))
    }
}
