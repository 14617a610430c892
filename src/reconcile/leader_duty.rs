//! What the duties of the leader have in common.

use seedbed_model::{Config, Key};
use seedbed_store::{Store, StoreError};

/// Logs why a duty could not be done. The next look tries it again.
pub(super) fn log_failure(duty: &str, done: Result<(), StoreError>) {
    if let Err(error) = done {
        tracing::warn!(duty, %error, "the leader could not do this; the next attempt follows");
    }
}

/// The configuration that all members share.
pub(super) fn server_config(store: &Store) -> Result<Config, StoreError> {
    Ok(store.get(&Key::server())?.map(|server| server.spec.config()).unwrap_or_default())
}
