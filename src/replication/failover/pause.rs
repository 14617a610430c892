//! Pauses and resumes automatic failover.

use crate::records::{self, OWN_KINDS, StoredReplication};
use crate::state::ReplicationService;
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::replication::{MODE, Replication, ReplicationPhase};
use seedbed_model::{Key, suggest};
use seedbed_service::commit::commit_changes;

/// Pauses or resumes it for one instance, or for all that are replicated now.
pub async fn set_paused(
    service: &ReplicationService,
    instance: Option<&Key>,
    is_paused: bool,
    by: &str,
) -> Result<(), ApiError> {
    let decide = || {
        let state = records::read(&service.server.replica, &[Replication::KIND, Instance::KIND])?;
        let mut all = instance.map_or_else(
            || Ok(StoredReplication::all(&state).collect()),
            |key| StoredReplication::named(key, &state).map(|it| vec![it]),
        )?;
        all.retain(|stored| stored.it.is_automatic || stored.it.is_paused);
        if all.is_empty() {
            let subject = instance.map_or_else(|| "no instance has".to_owned(), |key| format!("{key} does not have"));
            return Err(ApiError::bad_request(format!("{subject} `{MODE}: auto`; see: {}", suggest!("failover list"))));
        }
        let change = |stored: &StoredReplication| {
            let phase = if is_paused && stored.it.needs_lease() { ReplicationPhase::Ready } else { stored.it.phase };
            stored.change_to(&Replication { is_paused, ..stored.it.in_phase(phase) })
        };
        Ok(all.iter().filter(|stored| stored.it.is_paused != is_paused).map(change).unzip())
    };
    commit_changes(&service.server, by, decide).await.map(drop)
}

/// Lets frozen instances of this member run until it reaches the quorum again. That needs no quorum.
pub fn run_alone(service: &ReplicationService, instance: Option<&Key>, by: &str) -> Result<(), ApiError> {
    let (guard, state) = (&service.server.host.guard, records::read(&service.server.replica, &OWN_KINDS)?);
    let ended = guard.leases().into_values().filter(|lease| lease.until <= guard.now());
    let is_own = |lease: &seedbed_host::replication::ContainerLease| {
        state.get(&Replication::key(&lease.instance)).and_then(Replication::of).is_some_and(|it| it.uid == lease.uid)
    };
    let frozen: Vec<Key> =
        ended.filter(is_own).map(|lease| lease.instance).filter(|key| instance.is_none_or(|it| it == key)).collect();
    if frozen.is_empty() {
        let subject = instance.map_or_else(|| "no instance is".to_owned(), |key| format!("{key} is not"));
        return Err(ApiError::bad_request(format!(
            "{subject} frozen for its lease on {}: run this on its member",
            service.me()
        )));
    }
    frozen
        .iter()
        .for_each(|key| tracing::warn!(object = %key, by, "it runs without a lease, at an operator's request"));
    service.alone.lock().extend(frozen);
    Ok(())
}
