//! The digests of secrets that an apply does not write, because the server has them already. Pure.
//!
//! They are missing after an apply of an earlier release, and useless after one with another key.

use std::collections::BTreeMap;

use super::inventory::{Inventory, declarations};
use super::secret_digests::{ObjectSecrets, SecretDigests, secrets_in};
use seedbed_api::PlanRequest;
use seedbed_model::{ClusterState, Key};

/// The declared secrets that a server has with their declared values, by their objects.
#[derive(Clone, Debug, Default)]
pub struct SecretsInPlace(BTreeMap<Key, ObjectSecrets>);

impl SecretsInPlace {
    /// `state` is the one that the request was planned on. A merge declares nothing.
    pub fn of(request: &PlanRequest, state: &ClusterState) -> Self {
        if request.merge {
            return Self::default();
        }
        let declarations = declarations(&request.desired, state);
        let mut found = BTreeMap::new();
        for (key, object) in &state.objects {
            let Some(declared) = declarations.get(key).or_else(|| declarations.get(&key.unlocated())) else { continue };
            let mut secrets = secrets_in(key, &declared.spec, [None, None]);
            if secrets.is_empty() {
                continue;
            }
            let stored = secrets_in(key, &object.spec, [Some(&declared.spec), None]);
            secrets.retain(|name, value| stored.get(name) == Some(value));
            if !secrets.is_empty() {
                found.insert(key.clone(), secrets);
            }
        }
        Self(found)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Inventory {
    /// Records the digests of these secrets in the entries that have a declaration. Returns whether that has changed any.
    pub fn record_secrets(&mut self, in_place: &SecretsInPlace) -> bool {
        let Some(digest_key) = self.digest_key.clone() else { return false };
        let mut has_changed = false;
        for (key, secrets) in &in_place.0 {
            if self.get(key).is_none_or(|entry| entry.digests.is_none()) {
                continue;
            }
            let entry = self.entry(key);
            let digests = SecretDigests::extended(entry.secrets.as_ref(), &digest_key, key, secrets);
            has_changed |= digests != entry.secrets;
            entry.secrets = digests;
        }
        has_changed
    }
}
