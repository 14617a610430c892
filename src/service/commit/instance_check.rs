//! Refuses an entry that would keep an instance from starting. Every entry passes here, whichever request has made it.

use crate::error::store_failed;
use seedbed_api::ApiError;
use seedbed_model::{Change, Key, Write};
use seedbed_plan::effective;
use seedbed_store::Store;

/// Checks an entry, and adds the preconditions under which the check holds.
///
/// # Errors
/// 400 with all obstacles.
pub fn admit(store: &Store, write: &mut Write) -> Result<(), ApiError> {
    let changes: Vec<&Change> = write.changes.iter().collect();
    if !effective::may_concern(&changes) {
        return Ok(());
    }
    let state = store.part(&|known| effective::read_set(&changes, known)).map_err(store_failed)?;
    // The caller may be restricted to the project of what it changes.
    let is_visible =
        |key: &Key| changes.iter().any(|it| matches!(it, Change::Put(put) if put.key.project == key.project));
    let violations: Vec<String> =
        effective::violations(&changes, &state).iter().map(|it| it.text(is_visible)).collect();
    if !violations.is_empty() {
        return Err(ApiError::bad_request(violations.join("; ")));
    }
    write.expect.extend(effective::preconditions(&changes, &state));
    Ok(())
}
