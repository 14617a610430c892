//! Merges the reports of many members into one entry, on the leader. Every member applies every entry, so an entry for each
//! member's report would make the work of a cluster grow with the square of its size.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout, timeout_at};

use super::inner::{HeldReport, Inner, Owner};
use super::raft::codec;
use super::raft::types::Proposal;
use super::raft::wire::ProposalOutcome;
use super::submit::{self, ATTEMPT};
use seedbed_model::{Command, Report, Timestamp};

/// How long a batch waits for each member that has work to report on, and for all of them together.
const WAIT_PER_MEMBER: Duration = Duration::from_millis(10);
const WAIT_MAX: Duration = Duration::from_millis(500);
/// A batch of this size takes no further report, and a report of this size is an entry of its own.
const FULL_BYTES: usize = 1 << 20;

/// Proposes the commands of another member. In a large cluster, a report waits for those of others.
pub(super) async fn propose(store: &Inner, proposals: Vec<Result<Proposal, String>>) -> Vec<ProposalOutcome> {
    match proposals.as_slice() {
        [Ok(only)] if only.report().is_some() && only.bytes.len() < FULL_BYTES && store.network.pacing.is_active() => {
            let (outcome, answer) = oneshot::channel();
            // When the store is closing, the sender of the outcome is dropped.
            let _closed = store.reports.send(HeldReport { proposal: only.clone(), outcome });
            vec![answer.await.unwrap_or(ProposalOutcome::NotLeader)]
        }
        _ => submit::propose(store, proposals).await,
    }
}

/// Commits the reports in batches, until the store closes.
pub(super) async fn commit(owner: Owner, mut queue: mpsc::UnboundedReceiver<HeldReport>) {
    while let Some(first) = queue.recv().await {
        let Some(store) = owner.upgrade() else { return };
        // The leader may be one of them, and its own reports do not come here.
        let awaited = store.machine.reads().members_at_work().unwrap_or_default().saturating_sub(1);
        let batch = gather(first, &mut queue, awaited).await;
        let report = merged(batch.iter().filter_map(|held| held.proposal.report()));
        let proposal = codec::propose(Command::Report(report), store.level()).map_err(|error| error.to_string());
        let outcomes = timeout(ATTEMPT, submit::propose(&store, vec![proposal])).await;
        let outcome = outcomes.ok().and_then(|mut outcomes| outcomes.pop()).unwrap_or(ProposalOutcome::NotLeader);
        for held in batch {
            // The member may have given up; it then sends its report again.
            let _gone = held.outcome.send(outcome.clone());
        }
    }
}

/// Takes reports until so many members have sent one, or their time is over.
async fn gather(first: HeldReport, queue: &mut mpsc::UnboundedReceiver<HeldReport>, awaited: u32) -> Vec<HeldReport> {
    let deadline = Instant::now() + WAIT_MAX.min(WAIT_PER_MEMBER * awaited);
    let (mut bytes, mut batch) = (first.proposal.bytes.len(), vec![first]);
    while bytes < FULL_BYTES {
        let next = match batch.len() < awaited as usize {
            true => timeout_at(deadline, queue.recv()).await.ok().flatten(),
            false => queue.try_recv().ok(),
        };
        let Some(next) = next else { break };
        bytes += next.proposal.bytes.len();
        batch.push(next);
    }
    batch
}

/// One report with the newest entry for each placement.
fn merged<'a>(reports: impl Iterator<Item = &'a Report>) -> Report {
    let (mut at, mut newest) = (Timestamp::default(), BTreeMap::new());
    for report in reports {
        at = at.max(report.at);
        newest.extend(report.entries.iter().map(|entry| ((&entry.key, &entry.member), entry)));
    }
    Report { at, entries: newest.into_values().cloned().collect() }
}
