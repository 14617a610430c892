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
use seedbed_membership::PollSchedule;
use seedbed_membership::form;
use seedbed_membership::form::LeaveReason;
use seedbed_membership::state::Membership;
use seedbed_model::{MemberName, Object};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::{Channel, ServerCore};
use seedbed_store::{Epoch, Role};

/// A member that is switched off delays the start of the others by this time.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(500);

/// The loop.
pub struct EpochFollower {
    membership: Arc<Membership>,
    /// Whether a member of a later epoch has called.
    was_called: bool,
    polls: PollSchedule,
}

impl EpochFollower {
    pub fn new(membership: Arc<Membership>) -> Self {
        let polls = PollSchedule::of(membership.server.replica.node().id);
        Self { membership, was_called: false, polls }
    }

    /// The silent members whose turn it is. Voters are always among them: a recovery most likely runs on one of those.
    fn polled(&mut self) -> Vec<(MemberName, Client)> {
        let server = &self.membership.server;
        if !is_paused(server) && !self.polls.begin_round(&server.replica.node()) {
            return Vec::new();
        }
        let mut voters = server.replica.store().peers();
        voters.retain(|it| it.role == Role::Voter);
        let is_voter = |member: &Object| voters.iter().any(|it| it.peer.id == id_of(member));
        clients(server, &self.polls.select_with(missed(server), is_voter))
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

fn is_paused(server: &ServerCore) -> bool {
    server.undecided.borrow().is_some()
}

/// The members that may be in another epoch. Those that answer this member's leader are not.
fn missed(server: &ServerCore) -> Vec<Object> {
    if is_paused(server) || server.replica.outdated().is_some() {
        return other_records(server);
    }
    let liveness = server.replica.liveness();
    if liveness.members.values().all(|seen| seen.reachable) {
        return Vec::new();
    }
    other_records(server).into_iter().filter(|member| !liveness.is_reachable(&name_of(member))).collect()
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
        tracing::error!(reported_by = %member, "the cluster was recovered without this member, which leaves it");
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
    clients(server, &other_records(server))
}

fn other_records(server: &ServerCore) -> Vec<Object> {
    let (me, all) = (server.replica.node().id, server.replica.members().unwrap_or_default());
    all.into_iter().filter(|member| id_of(member) != me).collect()
}

/// A new client loads the private key, which costs about as much as a signature.
fn clients(server: &ServerCore, members: &[Object]) -> Vec<(MemberName, Client)> {
    let client = |it: &Object| Some((name_of(it), server.peers.client(it.spec.text("address"), Channel::Calls).ok()?));
    members.iter().filter_map(client).collect()
}
