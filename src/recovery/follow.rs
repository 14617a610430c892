//! Finds out that the cluster was recovered or restored without this member, and follows.
//!
//! A member asks the others before it opens its ports, so that old members which come back together elect nobody. It asks
//! again when one of a later epoch calls, and as long as some are silent: the later epoch may have dropped this member.

use std::sync::Arc;
use std::time::Duration;

use super::epoch_query::{EpochReply, query_epochs};
use super::fetch::fetch;
use super::switch;
use crate::rewrite::name_of;
use seedbed_api::ApiError;
use seedbed_client::Client;
use seedbed_kinds::member::id_of;
use seedbed_membership::form;
use seedbed_membership::form::LeaveReason;
use seedbed_membership::state::Membership;
use seedbed_model::{MemberName, Object};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::{Channel, ServerCore};
use seedbed_store::Epoch;

/// A member that is switched off delays the start of the others by this time.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(500);
/// How many silent members one round asks, in turn. If all asked all, a large cluster that has lost its leader would be busy
/// with TLS handshakes instead of the election.
const POLLED_MAX: usize = 4;

/// The loop.
pub struct EpochFollower {
    membership: Arc<Membership>,
    /// Whether a member of a later epoch has called.
    was_called: bool,
    /// Where the next round continues among the silent members.
    next_polled: usize,
}

impl EpochFollower {
    pub fn new(membership: Arc<Membership>) -> Self {
        let next_polled = usize::try_from(membership.server.replica.node().id.0).unwrap_or_default();
        Self { membership, was_called: false, next_polled }
    }

    /// The silent members whose turn it is.
    fn polled(&mut self) -> Vec<(MemberName, Client)> {
        let mut missed = missed(&self.membership.server);
        let first = self.next_polled.checked_rem(missed.len()).unwrap_or_default();
        self.next_polled = first + POLLED_MAX;
        missed.rotate_left(first);
        missed.truncate(POLLED_MAX);
        missed
    }
}

impl BackgroundLoop for EpochFollower {
    const SCHEDULE: Schedule = Schedule {
        delay: PAUSE,
        settle: PAUSE,
        retry: POLL_INTERVAL,
        is_cancellable: true,
        ..Schedule::named("epoch")
    };

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let candidates =
            if std::mem::take(&mut self.was_called) { others(&self.membership.server) } else { self.polled() };
        if !candidates.is_empty() {
            let note = |error: &ApiError| tracing::error!(error = %error.message, "cannot follow the recovered cluster; trying again");
            follow_newer_epoch(&self.membership, candidates).await.inspect_err(note)?;
        }
        Ok(NextRound::After(POLL_INTERVAL))
    }

    async fn woken(&mut self) {
        self.membership.server.replica.store().superseded().await;
        self.was_called = true;
    }
}

/// The members that may be in another epoch. Those that answer this member's leader are not.
fn missed(server: &ServerCore) -> Vec<(MemberName, Client)> {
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
    membership: &Arc<Membership>,
    candidates: Vec<(MemberName, Client)>,
) -> Result<(), ApiError> {
    let server = &membership.server;
    let Ok(cluster) = server.replica.cluster_id() else { return Ok(()) };
    let answers = query_epochs(candidates, &cluster, QUERY_TIMEOUT).await;
    let is_later = |epoch: u64| Epoch(epoch) > server.replica.store().epoch();
    let latest = answers.into_iter().max_by_key(|answer| answer.status.epoch);
    let Some(EpochReply { member, client, status }) = latest.filter(|it| is_later(it.status.epoch)) else {
        return Ok(());
    };
    if !status.is_member {
        tracing::error!(reported_by = %member, "the cluster was recovered, and this is no member of it any more: it leaves");
        return form::leave(membership, LeaveReason::RemovedWhileOffline, "daemon").await;
    }
    let _one_at_a_time = membership.busy.lock().await;
    if !is_later(status.epoch) || server.replica.cluster_id()? != cluster {
        return Ok(());
    }
    tracing::warn!(reported_by = %member, "the cluster was recovered or restored: this member sets its database aside, and follows");
    switch::pause(membership).await;
    let (staged, _) = fetch(&membership.dir, server.credentials.server(), &member, &client).await?;
    switch::replace(membership, staged).await?;
    switch::resume(membership).await
}

/// The other members.
pub fn others(server: &ServerCore) -> Vec<(MemberName, Client)> {
    let (me, all) = (server.replica.node().id, server.replica.members().unwrap_or_default());
    let client = |it: &Object| Some((name_of(it), server.peers.client(it.spec.text("address"), Channel::Calls).ok()?));
    all.iter().filter(|member| id_of(member) != me).filter_map(client).collect()
}
