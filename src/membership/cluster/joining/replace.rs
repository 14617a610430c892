//! Replacing a dead member: one entry removes it and records its place, and the next join under its name takes that.

use std::sync::Arc;

use crate::cluster::removal;
use crate::state::Membership;
use seedbed_api::ApiError;
use seedbed_kinds::member::id_of;
use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_kinds::records::vacancy::Vacancy;
use seedbed_model::{Change, MemberName, Object, ReadSet, suggest};
use seedbed_plan::membership::vacancy_of;
use seedbed_service::access::caller::Caller;
use seedbed_service::cluster::configuration::offline_after_ms;
use seedbed_service::commit::commit_once;
use seedbed_service::error::store_failed;
use seedbed_service::objects::records;
use seedbed_service::replica::Replica;
use seedbed_service::server::ServerCore;

/// Removes an offline member and keeps its place, unless that was done before; on the leader only.
///
/// # Errors
/// When there is no such member, or it is online or protected.
pub async fn vacate(membership: &Arc<Membership>, caller: &Caller, name: &MemberName) -> Result<(), ApiError> {
    let server = &membership.server;
    let (replica, store) = (&server.replica, server.replica.store());
    store.read_index().await.map_err(store_failed)?;
    if open_vacancy(replica, name)?.is_some() {
        return Ok(());
    }
    let record = replica.member(name)?;
    records::not_protected(&record)?;
    refuse_if_online(replica, name)?;
    removal::refuse_before_failover(replica, name)?;
    let keys = [record.key.clone(), Evacuation::key(id_of(&record))].into();
    let reads = ReadSet { keys, placed: true, ..ReadSet::default() };
    let state = store.part(&|_| reads.clone()).map_err(store_failed)?;
    let vacancy = records::record(Vacancy::key(name), records::spec_of(&vacancy_of(&record, &state))?);
    removal::forget_and_renew_certificate(membership, caller, &record, vec![vacancy]).await?;
    server.peers.close_address(record.spec.text("address"));
    Ok(())
}

/// A member that restarts is silent, too: only one that is shown as offline counts as dead.
fn refuse_if_online(replica: &Replica, name: &MemberName) -> Result<(), ApiError> {
    let (liveness, threshold_ms) = (replica.liveness(), offline_after_ms(replica)?);
    if !liveness.is_reachable(name) && liveness.silent_ms(name).is_some_and(|silent_ms| silent_ms >= threshold_ms) {
        return Ok(());
    }
    Err(ApiError::conflict(format!(
        "member {name} is online until it has been silent for {} s, and only an offline member can be replaced: \
         nothing was changed. If it works, move what it has and run `{}`",
        threshold_ms / 1000,
        suggest!("cluster remove {}", name)
    )))
}

/// The place that is kept for a name. A restored backup may have one that a member has taken since.
fn open_vacancy(replica: &Replica, name: &MemberName) -> Result<Option<Object>, ApiError> {
    let is_taken = replica.members()?.iter().any(|member| member.key.name == name.as_str());
    Ok(replica.store().get(&Vacancy::key(name)).map_err(store_failed)?.filter(|_| !is_taken))
}

/// Drops the place that is kept for a replacement. Returns whether there was one.
///
/// # Errors
/// When the entry cannot be committed.
pub async fn give_up(server: &ServerCore, by: &str, name: &MemberName) -> Result<bool, ApiError> {
    let Some(vacancy) = open_vacancy(&server.replica, name)? else {
        return Ok(false);
    };
    commit_once(server, by, (vec![records::unchanged(&vacancy)], vec![Change::Forget { key: vacancy.key }])).await?;
    Ok(true)
}
