//! Finds out that the cluster was recovered or restored without this member, and follows.
//!
//! A member asks the others before it opens its ports, so that old members which come back together elect nobody. It asks
//! again when one of a later epoch calls, and as long as some are silent: the later epoch may have dropped this member.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::epoch_query::{EpochReply, query_epochs};
use super::fetch::fetch;
use super::switch;
use crate::context::DaemonContext;
use seedbed_api::ApiError;
use seedbed_client::Client;
use seedbed_kinds::member::id_of;
use seedbed_model::{MemberName, Object};
use seedbed_service::recovery::rewrite::name_of;
use seedbed_service::{Channel, LeaveReason, Server};
use seedbed_store::Epoch;

/// A member that is switched off delays the start of the others by this time.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(500);

/// Runs for ever.
pub async fn run(daemon: &DaemonContext, server: &Arc<Server>) {
    loop {
        let store = server.replica.store();
        let was_called = timeout(POLL_INTERVAL, store.superseded()).await.is_ok();
        let candidates = if was_called { others(server) } else { missed(server) };
        if !candidates.is_empty()
            && let Err(error) = follow_newer_epoch(daemon, server, candidates).await
        {
            tracing::error!(error = %error.message, "cannot follow the recovered cluster; trying again");
            sleep(POLL_INTERVAL).await;
        }
        if was_called {
            sleep(PAUSE).await;
        }
    }
}

/// The members that may be in another epoch. Those that answer this member's leader are not.
fn missed(server: &Server) -> Vec<(MemberName, Client)> {
    let (is_paused, liveness) = (server.undecided.borrow().is_some(), server.replica.liveness());
    if is_paused || server.replica.outdated().is_some() {
        return others(server);
    }
    if liveness.members.values().all(|seen| seen.reachable) {
        return Vec::new();
    }
    others(server).into_iter().filter(|(name, _)| !liveness.is_reachable(name)).collect()
}

/// Follows the latest epoch, if one of the `candidates` members is in a later one.
///
/// # Errors
/// When there is one, and this member is not in it yet. It stays paused then.
pub async fn follow_newer_epoch(
    daemon: &DaemonContext,
    server: &Arc<Server>,
    candidates: Vec<(MemberName, Client)>,
) -> Result<(), ApiError> {
    let Ok(cluster) = server.replica.cluster_id() else { return Ok(()) };
    let answers = query_epochs(candidates, &cluster, QUERY_TIMEOUT).await;
    let is_later = |epoch: u64| Epoch(epoch) > server.replica.store().epoch();
    let latest = answers.into_iter().max_by_key(|answer| answer.status.epoch);
    let Some(EpochReply { member, client, status }) = latest.filter(|it| is_later(it.status.epoch)) else {
        return Ok(());
    };
    if !status.is_member {
        tracing::error!(reported_by = %member, "the cluster was recovered, and this is no member of it any more: it leaves");
        return server.lifecycle.leave(LeaveReason::RemovedWhileOffline, "daemon").await;
    }
    let _one_at_a_time = daemon.busy.lock().await;
    if !is_later(status.epoch) || server.replica.cluster_id()? != cluster {
        return Ok(());
    }
    tracing::warn!(reported_by = %member, "the cluster was recovered or restored: this member sets its database aside, and follows");
    switch::pause(daemon, server).await;
    let (staged, _) = fetch(&daemon.dir, server.credentials.server(), &member, &client).await?;
    switch::replace(daemon, server, staged).await?;
    switch::resume(daemon, server).await
}

/// The other members.
pub fn others(server: &Server) -> Vec<(MemberName, Client)> {
    let (me, all) = (server.replica.node().id, server.replica.members().unwrap_or_default());
    let client = |it: &Object| Some((name_of(it), server.peers.client(it.spec.text("address"), Channel::Calls).ok()?));
    all.iter().filter(|member| id_of(member) != me).filter_map(client).collect()
}
