//! Replacing a dead member: one entry removes it and records its place, and the next join under its name takes that.

use crate::api::ApiError;
use crate::kinds::records::vacancy::Vacancy;
use crate::model::{Change, MemberName, ReadSet};
use crate::plan::membership::vacancy_of;
use crate::service::access::caller::Caller;
use crate::service::cluster::removal;
use crate::service::commit::commit_once;
use crate::service::error::store_failed;
use crate::service::objects::records;
use crate::service::server::Server;

/// Removes an offline member and keeps its place, unless that was done before; on the leader only.
///
/// # Errors
/// When there is no such member, or it is online or protected.
pub async fn vacate(server: &Server, caller: &Caller, name: &MemberName) -> Result<(), ApiError> {
    let (replica, store) = (&server.replica, server.replica.store());
    store.barrier().await.map_err(store_failed)?;
    if store.get(&Vacancy::key(name)).map_err(store_failed)?.is_some() {
        return Ok(());
    }
    let record = replica.member(name)?;
    records::not_protected(&record)?;
    if *name == replica.node().name || replica.liveness().is_reachable(name) {
        return Err(ApiError::conflict(format!(
            "member {name} is online, and only a dead one is replaced: nothing was changed. Move what it has to other \
             members and run `seedbed cluster remove {name}`, or switch it off first"
        )));
    }
    let state = store.part(&|_| ReadSet { placed: true, ..ReadSet::default() }).map_err(store_failed)?;
    let vacancy = records::record(Vacancy::key(name), records::spec_of(&vacancy_of(&record, &state))?);
    removal::forget_and_renew_certificate(server, caller, &record, vec![vacancy]).await?;
    server.peers.close_address(record.spec.text("address"));
    Ok(())
}

/// Drops the place that is kept for a replacement. Returns whether there was one.
///
/// # Errors
/// When the entry cannot be committed.
pub async fn give_up(server: &Server, by: &str, name: &MemberName) -> Result<bool, ApiError> {
    let Some(vacancy) = server.replica.store().get(&Vacancy::key(name)).map_err(store_failed)? else {
        return Ok(false);
    };
    commit_once(server, by, (vec![records::unchanged(&vacancy)], vec![Change::Forget { key: vacancy.key }])).await?;
    Ok(true)
}
