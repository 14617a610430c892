//! Submits commands to the leader, from any member.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::time::{Instant, timeout, timeout_at};

use super::error::StoreError;
use super::freshness::no_leader;
use super::inner::{Inner, PendingProposal};
use super::options::Peer;
use super::raft::codec;
use super::raft::transport::{Rpc, TransportError};
use super::raft::types::Proposal;
use super::raft::wire::{self, ProposalOutcome};
use super::read_index;
use seedbed_model::{Command, Reply, millis};

/// The most commands in one call to the leader.
const BATCH_MAX: usize = 256;
/// The most calls to the leader that run at once. Later commands share the next call.
const CALLS_MAX: u32 = 4;
/// How many of those a batch of the leader itself counts as: it has no round trip to hide.
const LOCAL_WEIGHT: u32 = 2;
/// A batch of the leader with so many commands runs alone. Each batch costs every member a message, a sync and a
/// transaction: under load, fewer and larger ones commit more. Smaller ones overlap, so that few clients do not wait in turn.
const EXCLUSIVE_MIN: usize = 4;
/// The time limit of one attempt: a broken connection must not use up the whole deadline.
pub(super) const ATTEMPT: Duration = Duration::from_millis(2500);
/// What each MiB of commands adds to the time limits. It is sent twice, written to the log and applied.
const TIME_PER_MIB: Duration = Duration::from_secs(5);

/// The additional time for commands of this size. A retry appends them again, and so takes no less time.
fn time_for(bytes: usize) -> Duration {
    TIME_PER_MIB * u32::try_from(bytes >> 10).unwrap_or(u32::MAX) / 1024
}

/// Submits a command and waits until this member has applied it. An error after the command was sent becomes
/// [`StoreError::Unknown`], because the command may still be applied.
pub(super) async fn submit(store: &Inner, command: Command) -> Result<Reply, StoreError> {
    let mut is_sent = false;
    let submitted = send(store, codec::propose(command, store.level())?, &mut is_sent).await;
    submitted.map_err(|cause| match (is_sent, &cause) {
        (false, _) | (true, StoreError::Message { .. }) => cause,
        (true, _) => StoreError::Unknown { cause: Box::new(cause) },
    })
}

async fn send(store: &Inner, proposal: Proposal, is_sent: &mut bool) -> Result<Reply, StoreError> {
    let started = Instant::now();
    let deadline = started + store.timing.wait() + time_for(proposal.bytes.len());
    while Instant::now() < deadline {
        store.check()?;
        let elected_by = deadline.min(Instant::now() + store.timing.wait());
        let Some(leader) = store.wait_for_leader(elected_by).await else { break };
        let deposed = store.wait_for_other_leader(leader.clone());
        *is_sent = true;
        let outcome = tokio::select! {
            outcome = timeout_at(deadline, attempt(store, leader, proposal.clone())) => outcome,
            // A call to a leader behind a broken connection would hang until its time limit.
            () = deposed => continue,
        };
        match outcome {
            Ok(Ok(ProposalOutcome::Done { index, reply })) => {
                tokio::select! {
                    biased;
                    applied = store.wait_applied(index, started, deadline) => applied?,
                    never = ask_for_entries(store, &proposal) => match never {},
                };
                return Ok(reply);
            }
            Ok(Ok(ProposalOutcome::Unreadable(detail))) => return Err(StoreError::Message { detail }),
            // A retry is safe even if the first attempt succeeded: a request id is applied once.
            Ok(Ok(ProposalOutcome::NotLeader | ProposalOutcome::Stopped(_)) | Err(_)) | Err(_) => {
                tokio::time::sleep(store.network.pacing.retry_pause(store.me.id.0)).await
            }
        }
    }
    store.check()?;
    Err(match store.knows_leader() {
        true => StoreError::Timeout { waited_ms: millis(started.elapsed()) },
        false => no_leader(store),
    })
}

/// Has the leader send this member its entries without the pause of a learner, as for a reader. Reports can wait.
async fn ask_for_entries(store: &Inner, proposal: &Proposal) -> ! {
    if store.network.pacing.applies_to(store.me.id.0) && proposal.report().is_none() {
        let _only_later = read_index::catch_up(store).await;
    }
    std::future::pending().await
}

async fn attempt(store: &Inner, leader: Peer, proposal: Proposal) -> Result<ProposalOutcome, TransportError> {
    let (outcome, answer) = oneshot::channel();
    let gone = || TransportError::Unreachable("this member is stopping".to_owned());
    store.proposals_in.send(PendingProposal { leader, proposal, outcome }).map_err(|_| gone())?;
    answer.await.map_err(|_| gone())?
}

/// Proposes commands on this member, and returns an outcome for each.
pub(super) async fn propose(store: &Inner, proposals: Vec<Result<Proposal, String>>) -> Vec<ProposalOutcome> {
    let readable: Vec<Proposal> = proposals.iter().flatten().map(Proposal::for_log).collect();
    let mut results = match store.raft.client_write_many(readable, openraft::raft::WriteOption::default()).await {
        // A stopping openraft returns one error and ends the stream. `fuse` makes it safe to read on after that.
        Ok(results) => results.fuse(),
        Err(fatal) => {
            let reason = store.failure.error(fatal).to_string();
            return proposals.iter().map(|_| ProposalOutcome::Stopped(reason.clone())).collect();
        }
    };
    let mut outcomes = Vec::with_capacity(proposals.len());
    for proposal in proposals {
        outcomes.push(match proposal {
            Err(detail) => ProposalOutcome::Unreadable(detail),
            Ok(_) => match results.next().await {
                Some(Ok(Ok(done))) => ProposalOutcome::Done { index: done.log_id.index, reply: done.response },
                Some(Ok(Err(_))) | None => ProposalOutcome::NotLeader,
                Some(Err(fatal)) => ProposalOutcome::Stopped(store.failure.error(fatal).to_string()),
            },
        });
    }
    outcomes
}

/// Group commit: passes the commands of this member to the leader in batches, until the store closes.
pub(super) async fn forward(store: std::sync::Weak<Inner>, mut queue: mpsc::UnboundedReceiver<PendingProposal>) {
    let calls = Arc::new(Semaphore::new(CALLS_MAX as usize));
    let mut batch = Vec::new();
    while queue.recv_many(&mut batch, BATCH_MAX).await > 0 {
        let leads = store.upgrade().is_some_and(|store| store.leadership.borrow().is_me);
        let weight = if leads { LOCAL_WEIGHT } else { 1 };
        let Ok(mut permit) = calls.clone().acquire_many_owned(weight).await else { return };
        add_waiting(&mut batch, &mut queue);
        if leads && batch.len() >= EXCLUSIVE_MIN {
            let Ok(rest) = calls.clone().acquire_many_owned(CALLS_MAX - weight).await else { return };
            permit.merge(rest);
            add_waiting(&mut batch, &mut queue);
        }
        let Some(store) = store.upgrade() else { return };
        let batch = std::mem::take(&mut batch);
        tokio::spawn(async move {
            deliver(&store, batch).await;
            drop(permit);
        });
    }
}

/// Adds the commands that arrived while other calls were running.
fn add_waiting(batch: &mut Vec<PendingProposal>, queue: &mut mpsc::UnboundedReceiver<PendingProposal>) {
    let room = BATCH_MAX - batch.len();
    batch.extend(std::iter::from_fn(|| queue.try_recv().ok()).take(room));
}

async fn deliver(store: &Inner, mut batch: Vec<PendingProposal>) {
    // A caller that has given up has queued its command for another leader, or has reported a failure.
    batch.retain(|pending| !pending.outcome.is_closed());
    while let Some(leader) = batch.first().map(|pending| pending.leader.clone()) {
        let (mine, others): (Vec<_>, Vec<_>) = batch.into_iter().partition(|pending| pending.leader == leader);
        batch = others;
        let outcomes = tokio::select! {
            biased;
            outcomes = call(store, &leader, &mine) => outcomes,
            // Calls to a leader that is cut off must not keep those to the next one waiting.
            () = store.wait_for_other_leader(leader.clone()) => Ok(mine.iter().map(|_| ProposalOutcome::NotLeader).collect()),
        };
        match outcomes {
            Ok(outcomes) => {
                for (pending, outcome) in mine.into_iter().zip(outcomes) {
                    // The caller may have timed out; its outcome is dropped.
                    let _gone = pending.outcome.send(Ok(outcome));
                }
            }
            Err(error) => {
                for pending in mine {
                    let _gone = pending.outcome.send(Err(error.clone()));
                }
            }
        }
    }
}

async fn call(store: &Inner, leader: &Peer, batch: &[PendingProposal]) -> Result<Vec<ProposalOutcome>, TransportError> {
    let extra = time_for(batch.iter().map(|pending| pending.proposal.bytes.len()).sum());
    if leader.id == store.me.id {
        let proposals = batch.iter().map(|pending| Ok(pending.proposal.clone())).collect();
        // No connection can lose these commands, so they get the whole deadline.
        let outcomes = timeout(store.timing.wait() + extra, propose(store, proposals)).await;
        return outcomes.map_err(|_| TransportError::Timeout);
    }
    let failed = |error: StoreError| TransportError::Failed(error.to_string());
    let body = wire::submit(leader.id, batch.iter().map(|pending| &pending.proposal)).map_err(failed)?;
    let limit = ATTEMPT + extra;
    let answer = timeout(limit, store.network.transport.call(leader, Rpc::Submit, body, limit)).await;
    wire::read(&answer.unwrap_or(Err(TransportError::Timeout))?).map_err(failed)
}
