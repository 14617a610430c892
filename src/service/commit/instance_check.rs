//! Refuses an entry that would keep an instance from starting. Every entry passes here, whichever request has made it.

use crate::blocking::bulk;
use crate::error::store_failed;
use seedbed_api::ApiError;
use seedbed_model::{Change, Key, Write};
use seedbed_plan::effective;
use seedbed_store::Store;

/// To read the objects of fewer changes is cheaper than a change of the thread.
const BULK_CHANGES_MIN: usize = 64;

/// Checks an entry, and adds the preconditions under which the check holds.
///
/// # Errors
/// 400 with all obstacles.
pub fn admit(store: &Store, write: &mut Write) -> Result<(), ApiError> {
    let changes: Vec<&Change> = write.changes.iter().collect();
    if !effective::may_concern(&changes) {
        return Ok(());
    }
    let read = || store.part(&|known| effective::read_set(&changes, known));
    let state = if changes.len() < BULK_CHANGES_MIN { read() } else { bulk(read) }.map_err(store_failed)?;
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
