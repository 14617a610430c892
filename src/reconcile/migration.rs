//! Whether a member may act on its state: the cluster has the lowest level that runs, and its records have today's form.

use seedbed_model::{Level, Timestamp};
use seedbed_plan::Migration;
use seedbed_store::{Store, StoreError};

/// What is left to migrate in this member's state.
///
/// # Errors
/// When the state cannot be read.
pub fn due(store: &Store, now: Timestamp) -> Result<Migration, StoreError> {
    Ok(Migration::of_records(&store.part(&Migration::reads_of_records)?, now))
}

/// Whether the level is reached, and nothing is left to migrate.
///
/// # Errors
/// When the state cannot be read.
pub fn is_done(store: &Store) -> Result<bool, StoreError> {
    Ok(store.level() >= Level::FLOOR && due(store, Timestamp::default())?.changes.is_empty())
}
