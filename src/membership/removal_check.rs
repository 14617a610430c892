//! The removal check: a member that hears no leader, or leads without a quorum, may have been removed while it was away. It
//! asks the other members, instead of waiting for ever.

use std::sync::Arc;
use std::time::Duration;

use crate::cluster::poll_schedule::PollSchedule;
use crate::form;
use crate::form::LeaveReason;
use crate::state::Membership;
use seedbed_api::{MembershipStatus, internal};
use seedbed_host::task;
use seedbed_kinds::member::id_of;
use seedbed_model::Key;
use seedbed_service::{Channel, LocalMember, ServerCore};

/// The silence of the leader after which the check begins. Elections take less time.
const LEADER_SILENCE_MIN: Duration = Duration::from_secs(3);
const QUERY_TIMEOUT: Duration = Duration::from_secs(1);

/// The result of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RemovalStatus {
    /// Nothing is known: the leader or this member may be cut off.
    Nothing,
    /// It was removed, and is about to become standalone.
    Removed,
}

/// Checks whether this member was removed, when it has heard no leader for some time.
pub async fn check(
    membership: &Arc<Membership>,
    node: &Arc<LocalMember>,
    silent: Duration,
    polls: &mut PollSchedule,
) -> RemovalStatus {
    let server = &membership.server;
    if silent < LEADER_SILENCE_MIN {
        return RemovalStatus::Nothing;
    }
    if !server.replica.is_clustered().unwrap_or(false) || !was_removed(server, node, polls).await {
        return RemovalStatus::Nothing;
    }
    tracing::error!(member = %node.name, "this member was removed from its cluster while it was away: it leaves");
    let membership = Arc::clone(membership);
    // In a task of its own, because leaving ends the loop that runs this check.
    task::spawn(async move {
        if let Err(error) = form::leave(&membership, LeaveReason::RemovedWhileOffline, "daemon").await {
            tracing::error!(error = %error.message, "cannot become standalone; restart the daemon");
        }
    });
    RemovalStatus::Removed
}

/// Whether a member that knows the leader says so. It answers with its own certificate, which no other server has.
async fn was_removed(server: &ServerCore, node: &LocalMember, polls: &mut PollSchedule) -> bool {
    let Ok(mut others) = node.store.list(Key::MEMBER) else { return false };
    others.retain(|member| id_of(member) != node.id);
    let path = format!("{}{}", internal::MEMBERSHIP, node.id);
    for member in polls.select(others) {
        let Ok(client) = server.peers.client(member.spec.text("address"), Channel::Liveness) else { continue };
        match client.with_timeout(QUERY_TIMEOUT).get::<MembershipStatus>(&path).await {
            Ok(status) if status.is_certain => return !status.is_member,
            Ok(_) => {}
            Err(error) => tracing::debug!(member = %member.key.name, %error, "does not answer"),
        }
    }
    false
}
