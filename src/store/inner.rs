//! The state that the tasks of a store share, and how they wait for each other.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use openraft::RaftMetrics;
use openraft::async_runtime::WatchReceiver;
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, timeout_at};

use super::blocking::BlockingIo;
use super::error::StoreError;
use super::failure::FatalFailure;
use super::leader_contact::LeaderContact;
use super::lock::DirLock;
use super::log::LogStore;
use super::machine::{AppliedPosition, StateMachine};
use super::options::{Peer, Timing};
use super::raft::leadership::Leadership;
use super::raft::network::PeerClients;
use super::raft::stopping::StoppingMembers;
use super::raft::transport::TransportError;
use super::raft::types::{Config, Proposal, common_level};
use super::raft::wire::ProposalOutcome;
use seedbed_model::{Level, millis};

/// openraft with this state machine.
pub(super) type Raft = openraft::Raft<Config, StateMachine>;

/// A command on its way to the leader.
pub(super) struct PendingProposal {
    pub(super) leader: Peer,
    pub(super) proposal: Proposal,
    pub(super) outcome: oneshot::Sender<Result<ProposalOutcome, TransportError>>,
}

/// The report of another member, which waits on the leader for its batch.
pub(super) struct HeldReport {
    pub(super) proposal: Proposal,
    pub(super) outcome: oneshot::Sender<ProposalOutcome>,
}

/// The store behind its handle.
pub(super) struct Inner {
    pub(super) me: Peer,
    /// The newest level that this program speaks.
    pub(super) speaks: Level,
    pub(super) dir: PathBuf,
    pub(super) timing: Timing,
    pub(super) io: BlockingIo,
    pub(super) raft: Raft,
    pub(super) log: LogStore,
    pub(super) machine: StateMachine,
    pub(super) network: PeerClients,
    pub(super) failure: FatalFailure,
    pub(super) leadership: watch::Sender<Leadership>,
    pub(super) proposals_in: mpsc::UnboundedSender<PendingProposal>,
    pub(super) readers: mpsc::UnboundedSender<oneshot::Sender<Option<u64>>>,
    pub(super) reports: mpsc::UnboundedSender<HeldReport>,
    pub(super) tasks: Mutex<Vec<tokio::task::JoinHandle<()>>>,
    /// Whether the owner is closing the store: a task that ends from then on has not failed.
    pub(super) is_closing: AtomicBool,
    /// Serialises changes of the Raft membership.
    pub(super) changing: tokio::sync::Mutex<()>,
    /// When the leader last sent something, and what it had committed.
    pub(super) contact: LeaderContact,
    pub(super) stopping: StoppingMembers,
    /// Numbers the files of incoming snapshots.
    pub(super) incoming: AtomicU64,
    /// Held while the directory is in use.
    pub(super) lock: Mutex<Option<DirLock>>,
}

impl Inner {
    /// Fails unless this member is part of a cluster, and its store is open and healthy.
    pub(super) fn check(&self) -> Result<(), StoreError> {
        self.check_open()?;
        match self.log.is_pristine() {
            true => Err(StoreError::NotFormed),
            false => Ok(()),
        }
    }

    /// Fails when the store has failed or is being closed.
    pub(super) fn check_open(&self) -> Result<(), StoreError> {
        self.failure.check()?;
        match self.is_closing.load(Ordering::Relaxed) {
            true => Err(StoreError::Closed),
            false => Ok(()),
        }
    }

    /// Records that openraft has ended. This is a failure, unless the owner is closing the store.
    pub(super) fn raft_has_ended(&self) {
        if !self.is_closing.load(Ordering::Relaxed) {
            let why = self.metrics().running_state.err().map_or_else(String::new, |fatal| format!(": {fatal}"));
            self.failure.stop_because(format!("Raft has ended{why}"));
        }
    }

    pub(super) fn knows_leader(&self) -> bool {
        self.leadership.borrow().leader.is_some()
    }

    /// Waits for a leader; `None` when there is none before the deadline.
    pub(super) async fn wait_for_leader(&self, deadline: Instant) -> Option<Peer> {
        let mut leadership = self.leadership.subscribe();
        let found = timeout_at(deadline, leadership.wait_for(|now| now.leader.is_some())).await;
        found.ok()?.ok()?.leader.clone()
    }

    /// Returns when `old` leads no more.
    pub(super) async fn wait_for_other_leader(&self, old: Peer) {
        let mut leadership = self.leadership.subscribe();
        // Waiting cannot fail: the sender lives as long as the store.
        let _closed = leadership.wait_for(|now| now.leader.as_ref() != Some(&old)).await;
    }

    /// Returns when this member has applied the entry `index`.
    pub(super) async fn wait_applied(
        &self,
        index: u64,
        started: Instant,
        deadline: Instant,
    ) -> Result<AppliedPosition, StoreError> {
        let mut progress = self.machine.progress();
        let reached = timeout_at(deadline, progress.wait_for(|now| now.index() >= index)).await;
        match reached {
            Ok(Ok(now)) => Ok(*now),
            Ok(Err(_)) | Err(_) => {
                self.failure.check()?;
                Err(StoreError::Timeout { waited_ms: millis(started.elapsed()) })
            }
        }
    }

    /// The current metrics of openraft. They are cloned at once, because a borrow blocks openraft.
    pub(super) fn metrics(&self) -> RaftMetrics<Config> {
        self.raft.metrics().borrow_watched().clone()
    }

    /// The level that all members speak, at which this member writes its proposals.
    pub(super) fn level(&self) -> Level {
        let metrics = self.raft.server_metrics();
        let now = metrics.borrow_watched();
        let mut nodes = now.membership_config.membership().nodes().map(|(_, node)| node).peekable();
        // A store that has yet to hear of its group waits for no upgrade.
        if nodes.peek().is_none() { Level::FLOOR } else { common_level(nodes) }
    }

    /// Turns a fatal error of openraft into the error for the caller. A store that is being closed has not failed.
    pub(super) fn fatal(&self, fatal: &openraft::error::Fatal<Config>) -> StoreError {
        self.check_open().err().unwrap_or_else(|| self.failure.error(fatal))
    }
}

/// The reference that tasks hold. It is weak, so that they do not keep the store alive.
pub(super) type Owner = std::sync::Weak<Inner>;
