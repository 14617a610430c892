//! Refuses the ciphertext of SOPS as a secret of the cluster. Every entry passes here, whichever request has made it.

use crate::error::store_failed;
use seedbed_api::ApiError;
use seedbed_kinds::{self as kinds, directives};
use seedbed_model::{Change, Key, Spec, Write, ciphertext};
use seedbed_store::Store;

/// Checks an entry. A value that is stored already blocks no other change.
pub fn admit(store: &Store, write: &Write) -> Result<(), ApiError> {
    for change in &write.changes {
        let Change::Put(put) = change else { continue };
        for (name, value) in
            texts(&put.spec).filter(|(name, it)| ciphertext::is_in(it) && is_own_secret(&put.key, name))
        {
            let stored = store.get(&put.key).map_err(store_failed)?;
            if !stored.is_some_and(|stored| texts(&stored.spec).any(|it| it == (name, value))) {
                return Err(refusal(&put.key, name));
            }
        }
    }
    Ok(())
}

/// The error for one key or field.
pub fn refusal(key: &Key, name: &str) -> ApiError {
    ApiError::bad_request(format!("cannot set `{name}` of {key}: {}", ciphertext::REFUSAL))
}

fn texts(spec: &Spec) -> impl Iterator<Item = (&str, &str)> {
    spec.0.iter().filter_map(|(field, value)| Some((field.as_str(), value.as_str()?))).chain(spec.config_entries())
}

/// Instances and other programs may decrypt their own values.
fn is_own_secret(key: &Key, name: &str) -> bool {
    kinds::is_secret(key.kind.as_str(), name)
        && !name.starts_with("user.")
        && !directives::has(key, directives::SECRETS)
}
