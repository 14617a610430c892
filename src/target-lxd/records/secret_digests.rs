//! Keyed digests of secrets, which tell whether a secret has changed. Pure.
//!
//! Nobody can test a guess without the key. It is derived from [that of the records](super::keys).

use std::collections::BTreeMap;

use data_encoding::HEXLOWER;
use ring::hmac;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::digests::leaves;
use super::secret_parts;
use seedbed_kinds::secrets::{self, SecretValues};
use seedbed_model::{Key, Secret, Spec};

/// The bytes of HMAC-SHA-256 that a digest keeps.
const DIGEST_BYTES: usize = 8;

/// The key of the digests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DigestKey {
    secret: Secret,
    /// Whether it ends with this process, so that no later command can use its digests.
    pub is_transient: bool,
    /// The key that may have made older digests.
    earlier: Option<Box<Self>>,
}

impl DigestKey {
    /// Derives it from random bytes that may have another use too.
    pub fn derived_from(material: &[u8]) -> Self {
        let key = hmac::Key::new(hmac::HMAC_SHA256, material);
        let derived = hmac::sign(&key, b"seedbed: digests of secrets");
        Self { secret: Secret::new(HEXLOWER.encode(derived.as_ref())), is_transient: false, earlier: None }
    }

    #[must_use]
    pub fn transient(self) -> Self {
        Self { is_transient: true, ..self }
    }

    #[must_use]
    pub fn with_earlier(self, earlier: Option<Self>) -> Self {
        Self { earlier: earlier.map(Box::new), ..self }
    }

    fn sign(&self, message: &Value) -> String {
        let key = hmac::Key::new(hmac::HMAC_SHA256, self.secret.reveal().as_bytes());
        let tag = hmac::sign(&key, message.to_string().as_bytes());
        HEXLOWER.encode(&tag.as_ref()[..DIGEST_BYTES])
    }

    fn id(&self) -> String {
        self.sign(&json!("id"))
    }
}

/// The secrets of one object, by the names under which a declaration marks them.
pub type ObjectSecrets = BTreeMap<String, Secret>;

/// The secrets in a spec: those with the name of a secret, those that one of the `declarations` marks, and the values with
/// [secret parts](secret_parts).
pub fn secrets_in(key: &Key, spec: &Spec, declarations: [Option<&Spec>; 2]) -> ObjectSecrets {
    let mut rest = spec.clone();
    let mut names = Vec::new();
    for declaration in declarations {
        names.extend(SecretValues::take(key, &mut rest, declaration).names());
    }
    let mut found = ObjectSecrets::new();
    for (path, value) in leaves(&rest.0) {
        if path.last().is_some_and(|name| secret_parts::masked(name, value).is_some()) {
            found.insert(name_at(&path), Secret::new(secret_parts::whole_text(value)));
        }
    }
    if !names.is_empty() {
        let mut whole = spec.clone();
        for name in names {
            let Some(value) = secrets::take(&mut whole, &name) else { continue };
            found.insert(name, Secret::new(value.as_str().unwrap_or_default()));
        }
    }
    found
}

/// The secrets in `stored` that a declaration gives the same value, or lists without a value, which keeps the stored one.
/// `earlier` is the last declaration.
pub fn declared_secrets(key: &Key, stored: &Spec, declared: &Spec, earlier: Option<&Spec>) -> ObjectSecrets {
    let with_values = secrets_in(key, declared, [earlier, None]);
    let is_listed = |name: &str| secrets::marked(declared).any(|listed| listed == name);
    let mut found = secrets_in(key, stored, [earlier, Some(declared)]);
    found.retain(|name, value| with_values.get(name).map_or_else(|| is_listed(name), |wanted| wanted == value));
    found
}

/// The name of the secret at a path of a spec.
pub fn name_at(path: &[&str]) -> String {
    path.strip_prefix(&["config"]).unwrap_or(path).join(".")
}

/// The digests of some secrets of one object.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SecretDigests {
    /// Tells a client whether its key has made them.
    key_id: String,
    /// The key of the object when they were made. It gives equal secrets of two objects different digests.
    salt: String,
    values: BTreeMap<String, String>,
}

impl SecretDigests {
    /// `None` for an object without secrets.
    pub fn of(key: &DigestKey, object: &Key, secrets: &ObjectSecrets) -> Option<Self> {
        if secrets.is_empty() {
            return None;
        }
        let mut digests = Self { key_id: key.id(), salt: object.to_string(), values: BTreeMap::new() };
        digests.insert(key, secrets);
        Some(digests)
    }

    /// Adds secrets to the `held` digests. Those of another key are replaced.
    pub fn extended(held: Option<&Self>, key: &DigestKey, object: &Key, secrets: &ObjectSecrets) -> Option<Self> {
        let Some(own) = held.filter(|held| held.is_made_with(key)) else { return Self::of(key, object, secrets) };
        let mut digests = own.clone();
        digests.insert(key, secrets);
        Some(digests)
    }

    fn insert(&mut self, key: &DigestKey, secrets: &ObjectSecrets) {
        for (name, value) in secrets {
            let digest = self.digest(key, name, value.reveal());
            self.values.insert(name.clone(), digest);
        }
    }

    fn digest(&self, key: &DigestKey, name: &str, value: &str) -> String {
        key.sign(&json!([self.salt, name, value]))
    }

    fn is_made_with(&self, key: &DigestKey) -> bool {
        self.key_id == key.id()
    }

    pub fn has(&self, name: &str) -> bool {
        self.values.contains_key(name)
    }

    /// A declaration that only marks these secrets.
    pub fn marks(&self) -> Spec {
        let mut marks = Spec::default();
        secrets::mark(&mut marks, self.values.keys().cloned());
        marks
    }

    /// Whether a secret still has its value; `None` without its digest, or without the key that has made it.
    pub fn matches(&self, key: Option<&DigestKey>, name: &str, value: &str) -> Option<bool> {
        let key = [key, key?.earlier.as_deref()].into_iter().flatten().find(|key| self.is_made_with(key))?;
        let recorded = self.values.get(name)?;
        Some(*recorded == self.digest(key, name, value))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn one(name: &str, value: &str) -> ObjectSecrets {
        [(name.to_owned(), Secret::new(value))].into()
    }

    #[test]
    fn only_its_key_compares_a_digest() {
        let [own, other] = [b"own", b"one"].map(|material| DigestKey::derived_from(material));
        let digests = SecretDigests::of(&own, &Key::new("profile", "web"), &one("user.a", "hush")).expect("digests");
        assert_eq!(digests.matches(Some(&own), "user.a", "hush"), Some(true));
        assert_eq!(digests.matches(Some(&own), "user.a", "hush!"), Some(false));
        assert_eq!(digests.matches(Some(&own), "user.b", "hush"), None);
        assert_eq!(digests.matches(Some(&other), "user.a", "hush"), None);
        assert_eq!(digests.matches(None, "user.a", "hush"), None);
    }

    #[test]
    fn equal_secrets_have_different_digests_under_other_keys_objects_and_names() {
        let digest = |material: &str, object: &str, name: &str| {
            let key = DigestKey::derived_from(material.as_bytes());
            let digests = SecretDigests::of(&key, &Key::new("profile", object), &one(name, "hush")).expect("digests");
            digests.values[name].clone()
        };
        let first = digest("key", "web", "user.a");
        assert_ne!(first, digest("other", "web", "user.a"));
        assert_ne!(first, digest("key", "db", "user.a"));
        assert_ne!(first, digest("key", "web", "user.b"));
    }

    #[test]
    fn a_stored_digest_keeps_its_meaning() {
        let stored =
            json!({"key_id": "b43ab3f6dcdee0ec", "salt": "profile/web", "values": {"user.a": "c7f365df8ba1db44"}});
        let digests: SecretDigests = serde_json::from_value(stored).expect("digests");
        assert_eq!(digests.matches(Some(&DigestKey::derived_from(b"key")), "user.a", "hush"), Some(true));
    }
}
