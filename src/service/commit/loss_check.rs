//! Refuses an entry that loses data without saying so, and retires the data that is kept. Every entry passes here.

use crate::blocking::block_in_place;
use crate::error::store_failed;
use seedbed_api::ApiError;
use seedbed_model::Write;
use seedbed_plan::{AcceptedLosses, kept};
use seedbed_store::Store;

/// Checks and completes an entry.
pub fn admit(store: &Store, write: &mut Write, accepted: &AcceptedLosses) -> Result<(), ApiError> {
    if !kept::may_concern(&write.changes) {
        return Ok(());
    }
    block_in_place(|| {
        let state = store.part(&|known| kept::read_set(&write.changes, known)).map_err(store_failed)?;
        kept::admit(write, accepted, &state, store.level()).map_err(ApiError::conflict)
    })
}
