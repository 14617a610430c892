//! Leaves a cluster: the member becomes standalone again.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;

use super::removal_notice;
use crate::error::failed;
use crate::state::Membership;
use seedbed_api::ApiError;
use seedbed_host::{ContainerStep, Containers, DesiredContainer, Power};
use seedbed_kinds as kinds;
use seedbed_model::{Config, Key, LivenessReport, Object, PlacementPolicy, ReadSet, suggest};
use seedbed_service::cluster::listen::listen_on;
use seedbed_service::{HeardReport, ServerCore, cluster_disabled, store_failed};

/// So long the containers of a removed member may take to stop.
const STOP_MAX: Duration = Duration::from_secs(5);

/// Why a member leaves its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaveReason {
    /// A client has requested it on this member, which must be the last one.
    Requested,
    /// The leader has removed it, and it was online.
    Removed,
    /// The leader has removed it by force, or while it was offline. Its database is kept as a backup.
    RemovedWhileOffline,
}

/// Leaves the cluster, and starts with an empty store.
pub async fn leave(membership: &Arc<Membership>, why: LeaveReason, by: &str) -> Result<(), ApiError> {
    let server = &membership.server;
    let _one_at_a_time = membership.busy.lock().await;
    if !server.replica.is_clustered()? {
        return Ok(());
    }
    if why == LeaveReason::Requested {
        refuse_if_needed(server)?;
    }
    let name = server.replica.node().name.clone();
    let text = format!("{name} is leaving its cluster, and will be standalone in a moment: try again then");
    server.undecided.send_replace(Some(text));
    let left = stand_alone(membership, why).await;
    server.undecided.send_replace(None);
    left?;
    server.events.pass_on(cluster_disabled(&name, server.replica.now(), by));
    Ok(())
}

async fn stand_alone(membership: &Arc<Membership>, why: LeaveReason) -> Result<(), ApiError> {
    let server = &membership.server;
    let node = server.replica.node();
    membership.end_loops().await;
    // Before the database goes: after a crash the member finds out again that it was removed.
    if why != LeaveReason::Requested {
        stop_all(server.host.containers.as_ref()).await;
    }
    listen_on(server, &Config::default()).await?;
    node.store.shutdown().await;
    match why {
        LeaveReason::Requested | LeaveReason::Removed => {
            removal_notice::clear(&membership.dir)?;
            membership.dir.drop_database().map_err(failed)?;
        }
        LeaveReason::RemovedWhileOffline => {
            removal_notice::write(&membership.dir, &node.name)?;
            let kept = membership.dir.set_database_aside().map_err(failed)?;
            tracing::error!(member = %node.name, kept, "this member is standalone now; its old database is kept");
        }
    }
    membership.dir.set_pair("cluster", None).map_err(failed)?;
    server.credentials.set_cluster(None);
    server.peers.forget();
    let place = membership.open_place().await.map_err(failed)?;
    server.replica.liveness_report.send_replace(HeardReport::now(LivenessReport::default()));
    server.replica.node.send_replace(Arc::new(place));
    server.trust.refresh(&server.replica.store());
    membership.restart_loops().await;
    Ok(())
}

/// Stops the containers of a removed member: the cluster may run them elsewhere by now. Their files stay.
pub async fn stop_all(containers: &dyn Containers) {
    let stop = |container: DesiredContainer| async move {
        tracing::warn!(container = container.name, "it is stopped, because its member was removed; its files stay");
        if containers.act(&container, &ContainerStep::Stop { within: STOP_MAX }).await.is_err()
            && let Err(error) = containers.act(&container, &ContainerStep::Kill).await
        {
            tracing::error!(%error, "a container may run twice: switch this machine off");
        }
    };
    let all = containers.list().await;
    let all = all.inspect_err(|error| tracing::error!(%error, "containers may run twice: switch this machine off"));
    let running = all.into_iter().flatten().filter(|entry| entry.power != Power::Stopped);
    join_all(running.map(|entry| stop(DesiredContainer::bare(entry.name, entry.uid.unwrap_or_default())))).await;
}

/// Refuses to leave when other members have to remove this one, or when the last member has objects that would be lost.
fn refuse_if_needed(server: &ServerCore) -> Result<(), ApiError> {
    let name = server.replica.node().name.clone();
    if server.replica.members()?.len() > 1 {
        return Err(ApiError::bad_request(format!(
            "this member is still part of its cluster: remove it with `{}`",
            suggest!("cluster remove {}", name)
        )));
    }
    let state =
        server.replica.store().part(&|_| ReadSet { placed: true, ..ReadSet::default() }).map_err(store_failed)?;
    let has_node = |key: &Key| kinds::of(key).is_none_or(|kind| kind.actuator().is_some());
    let is_on_host = |object: &&Object| object.placement_policy != PlacementPolicy::Record && has_node(&object.key);
    let kept: Vec<String> = state.objects.values().filter(is_on_host).map(|object| object.key.to_string()).collect();
    if kept.is_empty() {
        return Ok(());
    }
    Err(ApiError::bad_request(format!("leaving would lose what this member has: delete {} first", kept.join(", "))))
}
