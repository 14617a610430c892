//! The orderly end of a member: it tells the others, and does not stop on request when they need it for their quorum.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;

use crate::cluster::poll_schedule::takes_turns;
use crate::cluster::removal::step_down;
use seedbed_api::{ApiError, internal};
use seedbed_kinds::member::id_of;
use seedbed_model::{CollectMap as _, MemberId, suggest};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::cluster::roles::voters;
use seedbed_service::error::store_failed;
use seedbed_service::loop_context::LoopContext;
use seedbed_service::peers::connections::Channel;
use seedbed_service::server::ServerCore;
use seedbed_store::{Peer, Role};

/// How long a member may take to answer before it does not count for the quorum.
const ANSWER_LIMIT: Duration = Duration::from_secs(3);
/// The same when nothing is decided on the answers: a dead member must not delay a machine that shuts down.
const NOTICE_LIMIT: Duration = Duration::from_millis(300);

/// The other members that have answered, and whether they stop, too.
type Answers = BTreeMap<MemberId, bool>;

/// Tells the others that this member stops, so that they give it no role back.
pub async fn announce_stop(server: &ServerCore) {
    announce(server, true, NOTICE_LIMIT).await;
}

/// Tells the others that this member can have roles again.
pub struct StartAnnouncement(pub LoopContext);

impl BackgroundLoop for StartAnnouncement {
    const SCHEDULE: Schedule = Schedule { is_cancellable: true, ..Schedule::named("start-announcement") };

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        announce(&self.0.server, false, ANSWER_LIMIT).await;
        Ok(NextRound::Never)
    }
}

/// Makes sure that the others keep their quorum without this member, by a hand-over if that is needed.
///
/// # Errors
/// 409 when they would lose it. This member then goes on.
pub async fn secure_quorum(server: &ServerCore) -> Result<(), ApiError> {
    // Each member announces before it counts, so of two that stop together at least one knows of the other.
    let answers = announce(server, true, ANSWER_LIMIT).await;
    let secured = hand_over_if_needed(server, &answers).await;
    if secured.is_err() {
        announce(server, false, ANSWER_LIMIT).await;
    }
    secured
}

async fn hand_over_if_needed(server: &ServerCore, answers: &Answers) -> Result<(), ApiError> {
    let node = server.replica.node();
    let before = voters(&node.store);
    if !is_needed(node.id, &before, answers) {
        return Ok(());
    }
    let staying: BTreeSet<MemberId> = answers.iter().filter(|(_, stops)| !**stops).map(|(id, _)| *id).collect();
    if !staying.is_subset(&before) {
        step_down(server).await?;
        node.store.read_index().await.map_err(store_failed)?;
    }
    let now = voters(&node.store);
    if !is_needed(node.id, &now, answers) {
        return Ok(());
    }
    let is_away = |id: MemberId| id != node.id && now.contains(&id) && !staying.contains(&id);
    let members = server.replica.members()?;
    let away: Vec<&str> = members.iter().filter(|it| is_away(id_of(it))).map(|it| it.key.name.as_str()).collect();
    let remedy = if away.is_empty() { "Try again".to_owned() } else { format!("Bring {} back first", away.join(", ")) };
    Err(ApiError::conflict(format!(
        "{} keeps running: without it the cluster would lose its quorum, {} of {} voters. {remedy}, or stop it all \
         the same: {}",
        node.name,
        now.len() / 2 + 1,
        now.len(),
        suggest!("shutdown --force")
    )))
}

/// Whether others have a quorum with `me`, which those that stay would not have.
fn is_needed(me: MemberId, voters: &BTreeSet<MemberId>, answers: &Answers) -> bool {
    let stops: Vec<bool> = voters.iter().filter_map(|id| answers.get(id).copied()).collect();
    let (half, n_staying) = (voters.len() / 2, stops.iter().filter(|stops| !**stops).count());
    voters.contains(&me) && !answers.is_empty() && stops.len() >= half && n_staying <= half
}

/// Tells the others whether this member stops.
async fn announce(server: &ServerCore, is_stopping: bool, limit: Duration) -> Answers {
    let node = server.replica.node();
    node.store.stopping().set(node.id, is_stopping);
    let mut others = node.store.peers();
    others.retain(|it| it.peer.id != node.id);
    // A start must not cost a handshake with each of many members. Only a voter assigns roles, and an announced stop expires.
    if !is_stopping && takes_turns(&node) {
        others.retain(|it| it.role == Role::Voter);
    }
    let calls: Vec<_> = others.into_iter().map(|it| announce_to(server, it.peer, is_stopping, limit)).collect();
    join_all(calls).await.into_iter().flatten().collect_map()
}

async fn announce_to(server: &ServerCore, peer: Peer, is_stopping: bool, limit: Duration) -> Option<(MemberId, bool)> {
    let client = server.peers.client(&peer.address, Channel::Liveness).ok()?.with_timeout(limit);
    let stops = client.put::<bool>(internal::STOPPING, &is_stopping).await.ok()?;
    server.replica.store().stopping().set(peer.id, stops);
    Some((peer.id, stops))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn first_is_needed(voters: u64, answers: &[(u64, bool)]) -> bool {
        let answers: Answers = answers.iter().map(|(id, stops)| (MemberId(*id), *stops)).collect();
        is_needed(MemberId(1), &(1..=voters).map(MemberId).collect::<BTreeSet<_>>(), &answers)
    }

    #[test]
    fn a_voter_is_needed_when_those_that_stay_would_lose_a_quorum() {
        assert!(!first_is_needed(3, &[(2, false), (3, false)]));
        assert!(first_is_needed(3, &[(2, false)]), "one is silent");
        assert!(first_is_needed(3, &[(2, true), (3, true), (4, false)]), "all voters stop together");
        assert!(first_is_needed(1, &[(2, false)]), "the other has no vote yet");
        assert!(!first_is_needed(3, &[(4, false)]), "the quorum is lost already");
        assert!(!first_is_needed(1, &[]), "it is alone");
    }
}
