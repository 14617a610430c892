//! What the journal and a failure record of an object, to tell later whether it has changed. No secret can be guessed from it. Pure.

use serde::{Deserialize, Serialize};

use super::secret_digests::{DigestKey, SecretDigests, secrets_in};
use crate::state;
use seedbed_model::{Generation, Object, Spec};

/// An object at one moment. The default stands for none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ObjectVersion {
    /// It does not cover the values of the secrets, except in the records of 0e951351 and earlier releases.
    pub generation: Option<Generation>,
    /// The secrets that the generation leaves out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stored_secrets: Option<SecretDigests>,
}

/// How an object relates to a version of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VersionComparison {
    Same,
    Changed,
    /// All else is the same, and the digests of its secrets were made with another key.
    SecretsUnknown,
}

impl ObjectVersion {
    /// `declarations` mark the secrets that no name gives away.
    pub fn of(object: &Object, declarations: [Option<&Spec>; 2], key: Option<&DigestKey>) -> Self {
        let secrets = secrets_in(&object.key, &object.spec, declarations);
        let stored_secrets = key.and_then(|key| SecretDigests::of(key, &object.key, &secrets));
        // A reader has only these marks to derive the generation from.
        let marks = stored_secrets.as_ref().map(SecretDigests::marks);
        let declarations = marks.as_ref().map_or(declarations, |marks| [Some(marks), None]);
        Self { generation: Some(state::generation_without_secrets(object, declarations)), stored_secrets }
    }

    pub fn exists(&self) -> bool {
        self.generation.is_some()
    }

    /// `object` comes from [`state::of`], so its own generation covers its secrets.
    pub fn compare(&self, object: Option<&Object>, key: Option<&DigestKey>) -> VersionComparison {
        if self.generation == object.map(|object| object.generation) {
            return VersionComparison::Same;
        }
        let Some((object, digests)) = object.zip(self.stored_secrets.as_ref()) else {
            return VersionComparison::Changed;
        };
        let marks = digests.marks();
        let declarations = [Some(&marks), None];
        if self.generation != Some(state::generation_without_secrets(object, declarations)) {
            return VersionComparison::Changed;
        }
        for (name, value) in secrets_in(&object.key, &object.spec, declarations) {
            match digests.matches(key, &name, value.reveal()) {
                Some(true) => {}
                Some(false) => return VersionComparison::Changed,
                None => return VersionComparison::SecretsUnknown,
            }
        }
        VersionComparison::Same
    }
}
