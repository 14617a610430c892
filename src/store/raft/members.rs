//! Changes of the Raft membership. Only the leader can make them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;
use openraft::error::{ChangeMembershipError, ClientWriteError, ForwardReason, PreconditionFailed, RaftError};
use openraft::{ChangeMembers, Precondition, RaftMetrics};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::types::{Config, Node, common_level, node};
use crate::error::StoreError;
use crate::inner::Inner;
use crate::options::Peer;
use seedbed_model::{Level, MemberId, millis};

/// The pause before a change is tried again.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

type Change = ChangeMembers<u64, Node>;
type RaftRefusal = RaftError<Config, ClientWriteError<Config>>;

/// Why a change was not made.
enum Refusal {
    Raft(RaftRefusal),
    /// The member does not speak the level of the group.
    Level(String),
    /// This member is not in the group.
    Removed,
    /// The successor has not taken over.
    Transfer(StoreError),
}

/// Adds a learner, and waits until it has all entries that were in the log when it was added. A member that does not
/// answer is removed again. One that does not speak the level of the group is refused: the log may have entries that it
/// cannot read.
pub async fn add_learner(store: &Inner, peer: Peer, level: Level) -> Result<(), StoreError> {
    let doing = format!("add the member at {} to the cluster", peer.address);
    let was_there = is_member(store, peer.id);
    let goal = store.log.last_index();
    let nodes = BTreeMap::from([(peer.id.0, node(&peer, level))]);
    let deadline = Instant::now() + store.timing.wait();
    while let Err(error) = change(store, &doing, ChangeMembers::AddNodes(nodes.clone()), OldVoters::Demote).await {
        // A leader takes no entries while its voters are late, as when they apply the first entry of this join.
        let still_leads = matches!(error, StoreError::NotLeader { .. }) && store.leadership.borrow().is_me;
        if !still_leads || Instant::now() >= deadline {
            return Err(error);
        }
        sleep(RETRY_PAUSE).await;
    }
    if timeout(store.timing.wait(), caught_up(store, peer.id, goal)).await.is_ok() {
        return Ok(());
    }
    if !was_there {
        remove(store, peer.id).await?;
    }
    let detail =
        "it does not answer there: check its address, that no firewall blocks its port, and that its daemon runs"
            .to_owned();
    Err(StoreError::Membership { doing, detail })
}

/// Returns when the leader knows that a member has the entry `goal`.
async fn caught_up(store: &Inner, id: MemberId, goal: u64) {
    let has_it = |now: &RaftMetrics<Config>| {
        let matched = now.replication.as_ref().and_then(|all| *all.get(&id.0)?);
        matched.is_some_and(|matched| matched.index >= goal)
    };
    // It fails only when openraft ends; the caller's limit covers that.
    if store.raft.metrics().wait_until(has_it).await.is_err() {
        std::future::pending::<()>().await;
    }
}

fn is_member(store: &Inner, id: MemberId) -> bool {
    store.metrics().membership_config.membership().get_node(&id.0).is_some()
}

/// Makes exactly these members voters; voters that are not named become learners.
pub async fn set_voters(store: &Inner, voters: BTreeSet<MemberId>) -> Result<(), StoreError> {
    let ids: BTreeSet<u64> = voters.iter().map(|id| id.0).collect();
    let doing = format!("make {} the voters", list(&ids));
    // A leader without a vote would go on leading without counting itself.
    if !ids.contains(&store.me.id.0) {
        let detail = "the leader is not among them: transfer the leadership first".to_owned();
        return Err(StoreError::Membership { doing, detail });
    }
    change(store, &doing, ChangeMembers::ReplaceAllVoters(ids), OldVoters::Demote).await
}

/// Removes a member for good.
pub async fn remove(store: &Inner, id: MemberId) -> Result<(), StoreError> {
    let doing = format!("remove member {id}");
    if id == store.me.id {
        let detail = "it is the leader: transfer the leadership first".to_owned();
        return Err(StoreError::Membership { doing, detail });
    }
    // Whether it votes is not known before.
    finish_change(store).await?;
    let metrics = store.metrics();
    let membership = metrics.membership_config.membership();
    let id = BTreeSet::from([id.0]);
    let is_voter = membership.voter_ids().any(|voter| id.contains(&voter));
    let what = if is_voter { ChangeMembers::RemoveVoters(id) } else { ChangeMembers::RemoveNodes(id) };
    change(store, &doing, what, OldVoters::Remove).await
}

/// Changes the address of a member.
pub async fn set_address(store: &Inner, peer: Peer) -> Result<(), StoreError> {
    let doing = format!("change the address of member {} to {}", peer.id, peer.address);
    set_node(store, doing, peer.id, |old| node(&peer, old.level)).await
}

/// Changes the level that a member speaks, because it now runs another version.
pub async fn set_level(store: &Inner, id: MemberId, level: Level) -> Result<(), StoreError> {
    let doing = format!("set the level of member {id} to {level}");
    set_node(store, doing, id, |old| Node { level, ..old.clone() }).await
}

async fn set_node(store: &Inner, doing: String, id: MemberId, new: impl Fn(&Node) -> Node) -> Result<(), StoreError> {
    let metrics = store.metrics();
    let Some(old) = metrics.membership_config.membership().get_node(&id.0) else {
        return Err(StoreError::Membership { doing, detail: "there is no such member".to_owned() });
    };
    let nodes = BTreeMap::from([(id.0, new(old))]);
    change(store, &doing, ChangeMembers::SetNodes(nodes), OldVoters::Demote).await
}

/// Transfers the leadership to another voter.
pub async fn transfer(store: &Inner, to: MemberId) -> Result<(), StoreError> {
    let doing = format!("transfer the leadership to member {to}");
    let mut leadership = store.leadership.subscribe();
    if !leadership.borrow().is_me {
        return Err(not_leader(store));
    }
    if to == store.me.id {
        return Ok(());
    }
    let is_voter = store.metrics().membership_config.membership().voter_ids().any(|id| id == to.0);
    if !is_voter {
        return Err(StoreError::Membership { doing, detail: "it has no vote".to_owned() });
    }
    let mut unreachable_successor = store.network.unreachable_successor.subscribe();
    store.network.unreachable_successor.send_replace(None);
    store.raft.trigger().transfer_leader(to.0).await.map_err(|fatal| store.fatal(&fatal))?;
    let limit = Instant::now() + Duration::from_millis(4 * store.timing.election_ms_max);
    let took_over = leadership.wait_for(|now| now.leader.as_ref().is_some_and(|leader| leader.id == to));
    let detail = tokio::select! {
        took_over = timeout_at(limit, took_over) => match took_over {
            Ok(Ok(_)) => return Ok(()),
            Ok(Err(_)) | Err(_) => "it did not take over in time",
        },
        _ = unreachable_successor.wait_for(|unreachable_successor| *unreachable_successor == Some(to.0)) => "it cannot be reached",
    };
    Err(StoreError::Membership { doing, detail: detail.to_owned() })
}

/// Transfers the leadership to a member, which gets a vote first if it has none. No other change comes in between: the
/// leader's loop would take the second vote of a cluster of two back.
pub async fn hand_over(store: &Inner, to: MemberId) -> Result<(), StoreError> {
    let hand_over = || async {
        if !settled(store).await?.membership_config.membership().voter_ids().any(|id| id == to.0) {
            commit(store, &Change::AddVoterIds(BTreeSet::from([to.0])), OldVoters::Demote).await?;
        }
        transfer(store, to).await.map_err(Refusal::Transfer)
    };
    one_at_a_time(store, &format!("transfer the leadership to member {to}"), hand_over).await
}

/// What happens to voters that are not in the new set.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OldVoters {
    Demote,
    Remove,
}

/// Finishes a change of the voters that was interrupted between its two entries.
pub async fn finish_change(store: &Inner) -> Result<(), StoreError> {
    one_at_a_time(store, "finish an interrupted change of the voters", || async { settled(store).await.map(drop) })
        .await
}

/// The metrics with a membership that has one set of voters, with this leader among them.
///
/// A voter that an interrupted change was to demote can still be elected. openraft finishes that change along with any
/// next one, by the rules of the next: the leader would take its own vote, or remove itself and others from the group.
async fn settled(store: &Inner) -> Result<RaftMetrics<Config>, Refusal> {
    loop {
        let metrics = store.metrics();
        let (me, group) = (store.me.id.0, &metrics.membership_config);
        // A leader that has committed its own removal goes on for a moment, and must change nothing then.
        group.membership().get_node(&me).ok_or(Refusal::Removed)?;
        let sets = group.membership().get_joint_config();
        let mut voters: BTreeSet<u64> = sets.last().cloned().unwrap_or_default();
        let had_vote = !voters.insert(me);
        if had_vote && sets.len() == 1 {
            return Ok(metrics);
        }
        let unchanged = Precondition::LastMembershipLogId { last_membership_log_id: *group.log_id() };
        let finished = store.raft.change_membership_if(Change::ReplaceAllVoters(voters), true, [unchanged]);
        finished.await.map_err(Refusal::Raft)?;
    }
}

async fn change(store: &Inner, doing: &str, what: Change, old_voters: OldVoters) -> Result<(), StoreError> {
    one_at_a_time(store, doing, || commit(store, &what, old_voters)).await
}

/// Changes the current membership. The change is refused if the membership has changed since it was read.
async fn commit(store: &Inner, what: &Change, old_voters: OldVoters) -> Result<(), Refusal> {
    let metrics = settled(store).await?;
    let group = &metrics.membership_config;
    if let Some(detail) = lowers_level(what, common_level(group.membership().nodes().map(|(_, node)| node))) {
        return Err(Refusal::Level(detail));
    }
    let unchanged = Precondition::LastMembershipLogId { last_membership_log_id: *group.log_id() };
    let changed = store.raft.change_membership_if(what.clone(), old_voters == OldVoters::Demote, [unchanged]);
    let entry = changed.await.map_err(Refusal::Raft)?.log_id;
    // openraft answers before it updates its metrics, in which the caller reads the group next. The wait fails only
    // when openraft ends, and the change is committed all the same.
    let _ended = store.raft.metrics().wait_until(|now| *now.membership_config.log_id() >= Some(entry)).await;
    Ok(())
}

/// Why the group refuses a member that does not speak its level: the log has entries of that level, or will soon have
/// them.
fn lowers_level(change: &Change, common: Level) -> Option<String> {
    let (ChangeMembers::AddNodes(nodes) | ChangeMembers::SetNodes(nodes)) = change else { return None };
    let lowest = nodes.values().map(|node| node.level).min()?;
    (lowest < common).then(|| {
        format!(
            "it supports level {lowest}, but the cluster has switched to level {common}: install a newer version there"
        )
    })
}

/// Makes a change while no other one is running: openraft refuses concurrent changes.
async fn one_at_a_time<F>(store: &Inner, doing: &str, change: impl Fn() -> F) -> Result<(), StoreError>
where
    F: Future<Output = Result<(), Refusal>>,
{
    store.check()?;
    let turn = async {
        let _turn = store.changing.lock().await;
        // A new leader has no lease until a quorum acknowledges one of its messages. One that is cut off gets none.
        let lease_deadline = Instant::now() + Duration::from_millis(store.timing.election_ms_max);
        loop {
            match change().await {
                Err(Refusal::Raft(refusal)) if lacks_lease(&refusal) && Instant::now() < lease_deadline => {
                    sleep(RETRY_PAUSE).await
                }
                Err(Refusal::Raft(refusal)) if is_transient(&refusal) => sleep(RETRY_PAUSE).await,
                ended => return ended,
            }
        }
    };
    let refused = |detail: String| StoreError::Membership { doing: doing.to_owned(), detail };
    match timeout(store.timing.wait(), turn).await {
        Ok(Ok(())) => Ok(()),
        Ok(Err(Refusal::Removed)) => Err(not_leader(store)),
        Ok(Err(Refusal::Transfer(error))) => Err(error),
        Ok(Err(Refusal::Level(detail))) => Err(refused(detail)),
        Ok(Err(Refusal::Raft(RaftError::Fatal(fatal)))) => Err(store.fatal(&fatal)),
        Ok(Err(Refusal::Raft(RaftError::APIError(ClientWriteError::ForwardToLeader(_))))) => Err(not_leader(store)),
        Ok(Err(Refusal::Raft(RaftError::APIError(refusal)))) => Err(refused(refusal.to_string())),
        Err(_) => {
            let cause = Box::new(StoreError::Timeout { waited_ms: millis(store.timing.wait()) });
            Err(StoreError::Unknown { cause })
        }
    }
}

/// Whether a change was refused only because an earlier one is still running: that of a caller that has timed out, or
/// of an earlier leader.
fn is_transient(refusal: &RaftRefusal) -> bool {
    use ChangeMembershipError::{InProgress, UncommittedLeaderLog};
    use PreconditionFailed::LastMembershipLogIdMismatch;
    matches!(
        refusal,
        RaftError::APIError(
            ClientWriteError::ChangeMembershipError(InProgress(_) | UncommittedLeaderLog(_))
                | ClientWriteError::PreconditionFailed(LastMembershipLogIdMismatch { .. })
        )
    )
}

fn lacks_lease(refusal: &RaftRefusal) -> bool {
    let RaftError::APIError(ClientWriteError::ForwardToLeader(forward)) = refusal else { return false };
    forward.reason == ForwardReason::LeaseExpired
}

fn not_leader(store: &Inner) -> StoreError {
    let leader = store.leadership.borrow().leader.clone();
    StoreError::NotLeader { leader: leader.filter(|leader| leader.id != store.me.id).map(|leader| leader.address) }
}

fn list(ids: &BTreeSet<u64>) -> String {
    ids.iter().map(u64::to_string).collect::<Vec<_>>().join(", ")
}
