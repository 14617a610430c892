//! Renames a member. One entry does it; the member follows when it has applied that.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::state::Membership;
use seedbed_api::{ApiError, Cluster, internal, paths};
use seedbed_kinds::tables::value::member_name_fault;
use seedbed_model::{LivenessReport, MemberName};
use seedbed_plan::membership as decide;
use seedbed_service::commit::commit_changes;
use seedbed_service::error::store_failed;
use seedbed_service::peers::fanout;
use seedbed_service::server::ServerCore;

/// How long the response waits for the members to use the new name. They do so in any case.
const FOLLOW_LIMIT: Duration = Duration::from_secs(15);
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
const QUERY_INTERVAL: Duration = Duration::from_millis(50);

/// Renames a member that is online; on the leader only.
///
/// # Errors
/// Why it cannot have that name, or not now.
pub async fn rename(
    membership: &Arc<Membership>,
    by: &str,
    from: &MemberName,
    to: &MemberName,
) -> Result<(), ApiError> {
    let server = &membership.server;
    let replica = &server.replica;
    replica.member(from)?;
    if !replica.is_clustered()? {
        return Err(ApiError::bad_request("Clustering isn't enabled"));
    }
    if let Some(fault) = member_name_fault(to.as_str()) {
        return Err(ApiError::bad_request(format!("`{to}` cannot name a member: {fault}")));
    }
    commit_changes(server, by, || {
        // The record is read first: what is placed on the member after that fails its precondition.
        let record = replica.member(from)?;
        if *from != replica.node().name && !replica.liveness().is_reachable(from) {
            return Err(ApiError::unavailable(format!("member {from} is offline: rename it when it is back")));
        }
        let state = replica.store().state().map_err(store_failed)?;
        decide::rename(&record, to, &state).map_err(|why| ApiError::conflict(format!("{why}; {from} keeps its name")))
    })
    .await?;
    membership.members_changed.notify_one();
    let deadline = Instant::now() + FOLLOW_LIMIT;
    while !is_in_use(server, to).await? && Instant::now() < deadline {
        sleep(QUERY_INTERVAL).await;
    }
    Ok(())
}

/// Whether the member answers to its new name, and all that are online know it to be online.
async fn is_in_use(server: &ServerCore, name: &MemberName) -> Result<bool, ApiError> {
    let here = Cluster { server_name: server.replica.node().name.0.clone(), ..Cluster::default() };
    let names = fanout::get(server, paths::CLUSTER, QUERY_TIMEOUT, std::future::ready(Ok(here))).await?;
    let here: LivenessReport = server.replica.liveness_report.borrow().report.clone();
    let reports = fanout::get(server, internal::LIVENESS, QUERY_TIMEOUT, std::future::ready(Ok(here))).await?;
    Ok(names.into_iter().flat_map(|(_, answer)| answer).any(|cluster| cluster.server_name == name.as_str())
        && reports.into_iter().flat_map(|(_, answer)| answer).all(|report| report.members.contains_key(name)))
}
