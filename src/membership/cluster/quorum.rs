//! Keeps a removal from taking the quorum along.

use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;

use seedbed_api::{ApiError, EpochStatus, internal};
use seedbed_kinds::member::id_of;
use seedbed_model::{MemberId, MemberName};
use seedbed_service::cluster::roles::voters;
use seedbed_service::error::store_failed;
use seedbed_service::peers::connections::Channel;
use seedbed_service::server::ServerCore;
use seedbed_store::{Peer, Store};

/// How long a voter may take to answer before it does not count.
const ANSWER_LIMIT: Duration = Duration::from_secs(5);

/// Refuses to remove a voter unless most of the others answer. They are asked, because the liveness report may miss a
/// death of a moment ago, and a new leader has none yet.
///
/// # Errors
/// 409 with the voters that are away, and 503 when the quorum is lost already.
pub async fn require_quorum_without(server: &ServerCore, name: &MemberName) -> Result<(), ApiError> {
    let store = server.replica.store();
    let mut unheard = voters(&store);
    // A sole voter hands its vote over first.
    if !unheard.remove(&id_of(&server.replica.member(name)?)) || unheard.is_empty() {
        return Ok(());
    }
    let (n_staying, mut peers) = (unheard.len(), store.peers());
    peers.retain(|it| unheard.contains(&it.peer.id));
    let mut calls: FuturesUnordered<_> = peers.into_iter().map(|it| probe(server, it.peer)).collect();
    while let Some(answer) = calls.next().await {
        unheard.retain(|id| Some(*id) != answer);
        if 2 * unheard.len() < n_staying {
            return Ok(());
        }
    }
    server.replica.require_current().await?;
    let members = server.replica.members()?;
    let away: Vec<&str> =
        members.iter().filter(|it| unheard.contains(&id_of(it))).map(|it| it.key.name.as_str()).collect();
    Err(ApiError::conflict(format!(
        "{name} stays: without it the cluster would lose its quorum. First bring back, or remove: {}",
        away.join(", ")
    )))
}

/// Takes the vote of a member that is about to be removed from an even number of voters; on the leader only. Most of
/// those that stay are no quorum of that group, so the change may need the member, and nobody trusts it after its removal.
///
/// # Errors
/// When the voters cannot be changed.
pub async fn demote_if_even(store: &Store, leaving: MemberId) -> Result<(), ApiError> {
    store.finish_change().await.map_err(store_failed)?;
    let mut voters = voters(store);
    if voters.len().is_multiple_of(2) && voters.remove(&leaving) {
        store.set_voters(voters).await.map_err(store_failed)?;
    }
    Ok(())
}

/// The id of the peer, if it answers as a member of this cluster.
async fn probe(server: &ServerCore, peer: Peer) -> Option<MemberId> {
    if peer.id != server.replica.node().id {
        let client = server.peers.client(&peer.address, Channel::Calls).ok()?.with_timeout(ANSWER_LIMIT);
        let path = format!("{}{}", internal::EPOCH, server.replica.cluster_id().ok()?);
        client.get::<EpochStatus>(&path).await.ok()?;
    }
    Some(peer.id)
}
