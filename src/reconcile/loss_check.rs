//! Refuses an entry that loses data without permission, and retires the data that is kept. Every entry passes here.

use seedbed_model::{Command, Reply, Write};
use seedbed_plan::{AcceptedLosses, kept};
use seedbed_store::{Store, StoreError, block_in_place};

/// Checks and completes an entry. The inner error says why it is refused.
///
/// # Errors
/// When the state cannot be read.
pub fn admit(store: &Store, write: &mut Write, accepted: &AcceptedLosses) -> Result<Result<(), String>, StoreError> {
    if !kept::may_concern(&write.changes) {
        return Ok(Ok(()));
    }
    block_in_place(|| {
        let state = store.part(&|known| kept::read_set(&write.changes, known))?;
        Ok(kept::admit(write, accepted, &state))
    })
}

/// Submits an entry of one of the leader's loops, which may lose no data. One that would is logged, and has no effect.
pub(crate) async fn submit(store: &Store, mut write: Write) -> Result<Reply, StoreError> {
    if let Err(refusal) = admit(store, &mut write, &AcceptedLosses::Nothing)? {
        tracing::error!(refusal, "an entry of the leader is refused");
        return Ok(Reply::Nothing);
    }
    store.submit(Command::Write(write)).await
}
