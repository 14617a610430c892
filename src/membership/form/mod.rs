//! Bootstraps clusters, joins and leaves them, as a preseed requests.

mod apply;
mod bootstrap;
mod found;
mod in_doubt;
mod join;
mod join_client;
pub mod join_journal;
mod leave;
mod leftovers;
pub mod missed_calls;
mod part;
mod preconfigured;
mod preflight;
mod removal_notice;
mod rename;
mod second_cluster;

use std::sync::Arc;

use crate::state::Membership;
use seedbed_api::joining::JoinPreflight;
use seedbed_api::{ApiError, ClusterPut, ClusterSection, InitOutcome, InitReply, InitRequest};
use seedbed_model::{Desired, is_same_address};
use seedbed_service::ServerCore;

pub use in_doubt::{resume, stand_by, waits_for};
pub use leave::{LeaveReason, leave};
pub use removal_notice::read as removal_notice;
pub use rename::follow as follow_rename;

use part::{ClusterIdentity, FormationRequest, MemberFormation};

/// Carries out a preseed, completely or not at all.
pub async fn init(membership: &Arc<Membership>, request: InitRequest, by: &str) -> Result<InitReply, ApiError> {
    let server = &membership.server;
    let _one_at_a_time = membership.busy.lock().await;
    let InitRequest { mut desired, cluster, timeout_ms, new_cluster } = request;
    let wanted = cluster.filter(is_meant).map(|section| part::read(server, &section, &desired)).transpose()?;
    let Some(part) = wanted else {
        let revision = apply::apply(server, desired, by, timeout_ms).await?;
        let outcome = if revision.is_some() { InitOutcome::Applied } else { InitOutcome::Unchanged };
        return Ok(InitReply { outcome, server_name: server.replica.node().name.clone(), revision });
    };
    part.write_into(&mut desired);
    if server.replica.is_clustered()? {
        return again(server, &part, desired, by, timeout_ms).await;
    }
    let formation = match part.formation.clone() {
        FormationRequest::Found(list) => found::decide(list, new_cluster, &server.credentials.identity()?).await?,
        formation @ (FormationRequest::Bootstrap | FormationRequest::Join(_)) => formation,
    };
    if !new_cluster && !matches!(formation, FormationRequest::Join(_)) {
        second_cluster::refuse(membership, &part).await?;
    }
    match formation {
        FormationRequest::Bootstrap | FormationRequest::Found(_) => {
            bootstrap::bootstrap(membership, &part, desired, by, timeout_ms).await
        }
        FormationRequest::Join(endpoints) => join::join(membership, &part, &endpoints, desired, timeout_ms).await,
    }
}

/// Checks the join that a preseed asks for, without changing anything.
pub async fn check_join(membership: &Arc<Membership>, request: InitRequest) -> Result<JoinPreflight, ApiError> {
    let server = &membership.server;
    let _one_at_a_time = membership.busy.lock().await;
    if server.replica.is_clustered()? {
        return Err(ApiError::conflict("This server is already clustered"));
    }
    let InitRequest { mut desired, cluster, .. } = request;
    let no_join = || ApiError::bad_request("the request names no cluster to join");
    let part = part::read(server, &cluster.ok_or_else(no_join)?, &desired)?;
    let FormationRequest::Join(endpoints) = &part.formation else { return Err(no_join()) };
    part.write_into(&mut desired);
    join::dry_run(server, &part, endpoints, desired).await
}

/// Whether a token has neither the certificate of this member's cluster nor the address of a member. Either may have
/// changed since this member joined with it.
fn is_for_another_cluster(server: &ServerCore, formation: &FormationRequest) -> Result<bool, ApiError> {
    let FormationRequest::Join(endpoints) = formation else { return Ok(false) };
    let ClusterIdentity::Fingerprint(fingerprint) = &endpoints.known else { return Ok(false) };
    let members = server.replica.members()?;
    let is_known = members
        .iter()
        .any(|member| endpoints.addresses.iter().any(|it| is_same_address(it, member.spec.text("address"))));
    Ok(!is_known && *fingerprint != server.credentials.fingerprint()?)
}

/// Carries out the request of LXD's API.
pub async fn put(membership: &Arc<Membership>, request: ClusterPut, by: &str) -> Result<InitReply, ApiError> {
    let server = &membership.server;
    let mut desired = Desired::default();
    let section = ClusterSection {
        enabled: request.enabled,
        server_name: request.server_name,
        server_address: request.server_address,
        cluster_address: request.cluster_address,
        cluster_certificate: request.cluster_certificate,
        cluster_password: request.cluster_password,
        member_config: request.member_config,
        ..ClusterSection::default()
    };
    let is_preconfigured = section.server_address.is_empty() && !section.cluster_address.is_empty();
    let objects = if is_preconfigured { preconfigured::objects(server)? } else { None };
    let request = |desired| InitRequest { desired, cluster: Some(section.clone()), ..InitRequest::default() };
    let Some(objects) = objects else { return init(membership, request(desired), by).await };
    desired.objects.extend(objects.objects.clone());
    preconfigured::check(server, &section, desired.clone()).await?;
    let joined = async {
        preconfigured::remove(server, &objects).await?;
        init(membership, request(desired), by).await
    };
    match Box::pin(joined).await {
        Ok(reply) => Ok(reply),
        Err(error) => Err(preconfigured::restore(server, objects, by, error).await),
    }
}

fn is_meant(section: &ClusterSection) -> bool {
    section.enabled || !section.cluster_address.is_empty() || !section.cluster_token.is_empty()
}

/// Handles a preseed of a member that is clustered already: reports how the file differs from the cluster, or applies
/// its objects.
async fn again(
    server: &Arc<ServerCore>,
    part: &MemberFormation,
    desired: Desired,
    by: &str,
    timeout_ms: Option<u64>,
) -> Result<InitReply, ApiError> {
    let node = server.replica.node();
    let record = server.replica.member(&node.name)?;
    let mut differences = Vec::new();
    if part.name != node.name {
        differences.push(format!("the file calls this member {}, the cluster calls it {}", part.name, node.name));
    }
    let address = record.spec.text("address");
    if !is_same_address(&part.address, address) {
        differences.push(format!("the file puts this member at {}, the cluster knows it at {address}", part.address));
    }
    if is_for_another_cluster(server, &part.formation)? {
        differences.push("the token is that of another cluster".to_owned());
    }
    if !differences.is_empty() {
        let text = differences.join("; ");
        return Err(ApiError::conflict(format!("This server is already clustered, and its file differs: {text}")));
    }
    if matches!(part.formation, FormationRequest::Join(_)) && !part.is_whole_cluster {
        crate::cluster::agreement::check(
            &server.replica,
            &desired,
            "this member has joined, and now its file and the cluster differ",
        )?;
        join::settle(server, "matches the file", apply::limit(timeout_ms)).await?;
        return Ok(InitReply { outcome: InitOutcome::Unchanged, server_name: node.name.clone(), revision: None });
    }
    let revision = apply::apply(server, desired, by, timeout_ms).await?;
    join::settle(server, "is stored as declared in the file", apply::limit(timeout_ms)).await?;
    let outcome = if revision.is_some() { InitOutcome::Applied } else { InitOutcome::Unchanged };
    Ok(InitReply { outcome, server_name: node.name.clone(), revision })
}
