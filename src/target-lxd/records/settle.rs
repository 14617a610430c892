//! Tells from an object what became of an intent. Where a change may be incomplete, both declarations count: the next apply
//! can then remove the keys of either, and the secrets of either stay hidden.

use serde_json::{Value, json};

use super::journal::WriteIntent;
use super::object_version::VersionComparison;
use super::secret_digests::DigestKey;
use seedbed_kinds::directives::IMAGE;
use seedbed_kinds::secrets;
use seedbed_kinds::tables::treatment::is_hidden_server_key;
use seedbed_model::{ClusterState, Key, Object, Spec};

/// Whether the server has taken any part of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IntentOutcome {
    Written,
    Unwritten,
    /// It may have taken the new value of a secret, and nothing else. Only the key of that apply could tell.
    SecretInDoubt,
}

pub fn outcome(key: &Key, intent: &WriteIntent, state: &ClusterState, digest_key: Option<&DigestKey>) -> IntentOutcome {
    let is_written = match (state.get(key), intent.earlier_key()) {
        (object, _) if intent.management.is_none() => object.is_none(),
        (Some(_), Some(old)) => state.get(&old).is_none(),
        (Some(object), None) => match intent.before.compare(Some(object), digest_key) {
            VersionComparison::SecretsUnknown if intent.changes_secret => return IntentOutcome::SecretInDoubt,
            VersionComparison::SecretsUnknown | VersionComparison::Same => false,
            VersionComparison::Changed => true,
        },
        (None, _) => false,
    };
    if is_written { IntentOutcome::Written } else { IntentOutcome::Unwritten }
}

/// Adds to a new declaration what the object still has of the `held` one. `root` is the image that a rebuild replaces.
pub fn keep_unwritten(digests: &mut Spec, held: &Spec, (object, root): (&Object, Option<&str>)) {
    keep_stored(digests, held, object);
    let mut stored = object.spec.clone();
    secrets::mark(
        digests,
        secrets::marked(held).filter(|name| secrets::take(&mut stored, name).is_some()).map(str::to_owned),
    );
    if root == Some(object.spec.text(IMAGE)) {
        digests.0.insert(IMAGE.to_owned(), held.0.get(IMAGE).cloned().unwrap_or_else(|| json!(root)));
    }
}

/// Adds those keys and devices of `other` that the object has.
pub fn keep_stored(digests: &mut Spec, other: &Spec, object: &Object) {
    for field in ["config", "devices"] {
        for (name, digest) in other.0.get(field).and_then(Value::as_object).into_iter().flatten() {
            if object.spec.0.get(field).is_some_and(|stored| stored.get(name).is_some())
                && let Value::Object(map) = digests.0.entry(field).or_insert_with(|| json!({}))
            {
                map.entry(name).or_insert_with(|| digest.clone());
            }
        }
    }
}

/// A hidden password looks the same after a write. Without its hash, the next apply writes it again.
pub fn doubt_passwords(held: &mut Spec, intended: &Spec) {
    let intended = intended.config();
    for (name, hash) in held.0.get_mut("config").and_then(Value::as_object_mut).into_iter().flatten() {
        if is_hidden_server_key(name) && hash.as_str() != intended.value(name) {
            *hash = json!("");
        }
    }
}
