//! Clients write to the files of an instance only while it stays where it is. A move or a switchover deletes the
//! original, with whatever was written after its copy.

use super::place::member_of;
use super::replace::refuse_second;
use seedbed_api::ApiError;
use seedbed_host::{HostError, HostFuture};
use seedbed_kinds::instance::power::is_up;
use seedbed_kinds::replication::Replication;
use seedbed_model::{Object, suggest};
use seedbed_service::error::store_failed;
use seedbed_service::server::ServerCore;

/// Runs a write, and returns its result.
///
/// # Errors
/// When the instance is moved or replaced before the write has ended. The write is dropped then.
pub async fn write_while_staying(
    server: &ServerCore,
    instance: &Object,
    mut write: HostFuture<'_, ()>,
) -> Result<Result<(), HostError>, ApiError> {
    let mut applied = server.replica.store().applied();
    loop {
        let checked = *applied.borrow_and_update();
        refuse_leaving(server, instance)?;
        tokio::select! {
            biased;
            Ok(()) = applied.changed() => {}
            written = &mut write => {
                if *applied.borrow() != checked {
                    refuse_leaving(server, instance)?;
                }
                return Ok(written);
            }
        }
    }
}

/// Refuses an instance whose files on this member are about to be replaced or deleted.
///
/// # Errors
/// 409 with what happens to it.
pub fn refuse_leaving(server: &ServerCore, instance: &Object) -> Result<(), ApiError> {
    let (key, store) = (&instance.key, server.replica.store());
    // The record comes first: the entry that ends a switchover removes it, and replaces the instance.
    let record = store.get(&Replication::key(key)).map_err(store_failed)?.as_ref().and_then(Replication::of);
    if let Some(Replication { standby, .. }) = record.filter(|it| it.uid == instance.uid && it.resumes_as.is_some()) {
        return Err(ApiError::conflict(format!(
            "{key} is being switched over to {standby}: try again when it has arrived; see: {}",
            suggest!("failover list")
        )));
    }
    match store.get(key).map_err(store_failed)? {
        Some(now) if now.uid == instance.uid && member_of(&now) == member_of(instance) => {
            if now.is_moving() && !now.has_arrived() {
                return Err(ApiError::conflict(format!(
                    "{key} is moving: try again when it has arrived; to see how far it is: {}",
                    suggest!("status {}", key)
                )));
            }
            // Only a stopped instance is replaced, and the search reads all instances.
            if is_up(&now) { Ok(()) } else { refuse_second(server, &now) }
        }
        _ => Err(ApiError::conflict(format!(
            "{key} was moved, renamed or deleted meanwhile, and may lack the change: repeat it"
        ))),
    }
}
