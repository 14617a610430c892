//! The store of one member: the handle that every other layer uses.
//!
//! Calls into Raft return boxed futures. An `async fn` is compiled in the crate that awaits it, and with that crate's
//! optimisation.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use openraft::error::{InitializeError, RaftError};
use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use super::blocking::BlockingIo;
use super::error::StoreError;
use super::failure::FatalFailure;
use super::freshness::{self, Freshness};
use super::inner::{Inner, Raft};
use super::leader_contact::LeaderContact;
use super::lock::DirLock;
use super::log::LogStore;
use super::machine::{Incoming, StateMachine};
use super::options::{Peer, StoreOptions};
use super::raft::leadership::{Leadership, PeerStatus};
use super::raft::learner_link::LearnerLinks;
use super::raft::log_match::Replicas;
use super::raft::network::{Addresses, PeerClients};
use super::raft::pacing::Pacing;
use super::raft::stopping::StoppingMembers;
use super::raft::transport::{Rpc, Transport};
use super::raft::types::node;
use super::raft::{config, members, metrics, rpc_server};
use super::{compaction, disk, read_index, submit, tasks};
use seedbed_model::{Command, Level, MemberId, Reply, Revision};

/// The longest wait until a sole voter has elected itself.
const ELECTION_MAX: Duration = Duration::from_secs(2);

/// The replicated state of the cluster on one member. Cloning is cheap.
#[derive(Clone)]
pub struct Store {
    pub(super) inner: Arc<Inner>,
}

impl Store {
    /// Opens the database and replays the log where the state is behind. Reads work at once.
    ///
    /// # Errors
    /// Where the directory cannot be written, is in use, belongs to another member, or holds files that are foreign,
    /// newer than this program, or damaged.
    pub fn open(options: StoreOptions, transport: Arc<dyn Transport>) -> BoxFuture<'static, Result<Store, StoreError>> {
        Self::start(options, transport).boxed()
    }

    async fn start(options: StoreOptions, transport: Arc<dyn Transport>) -> Result<Store, StoreError> {
        let StoreOptions { dir, me, level, timing, io } = options;
        let failure = FatalFailure::default();
        let opened = {
            let (dir, failure, id, workers) = (dir.clone(), failure.clone(), me.id, io.clone());
            io.run(move || open_files(&dir, id, level, failure, workers)).await
        };
        let (lock, log, machine) = opened.map_err(|panic| failure.error(panic))??;
        let (addresses, replicas) = (Addresses::default(), Replicas::default());
        let (unreachable_successor, workers) = (Arc::default(), io.clone());
        let (pacing, links) = (Pacing::new(&timing), LearnerLinks::default());
        let network = PeerClients {
            me: me.id,
            transport,
            addresses,
            replicas,
            pacing,
            links,
            unreachable_successor,
            io: workers,
        };
        let config = Arc::new(config::of(&timing)?);
        let raft = Raft::new(me.id.0, config, network.clone(), log.clone(), machine.clone()).await;
        let raft = raft.map_err(|fatal| failure.error(fatal))?;
        let (proposals_in, proposals_out) = mpsc::unbounded_channel();
        let (readers, readers_out) = mpsc::unbounded_channel();
        let (reports, reports_out) = mpsc::unbounded_channel();
        let inner = Arc::new(Inner {
            me,
            speaks: level,
            dir,
            timing,
            io,
            raft,
            log,
            machine,
            network,
            failure,
            leadership: watch::Sender::new(Leadership::nobody()),
            proposals_in,
            readers,
            reports,
            tasks: Mutex::default(),
            contact: LeaderContact::new(),
            stopping: StoppingMembers::default(),
            incoming: AtomicU64::new(0),
            lock: Mutex::new(Some(lock)),
            is_closing: AtomicBool::new(false),
            changing: tokio::sync::Mutex::default(),
        });
        tasks::start(&inner, proposals_out, readers_out, reports_out);
        let store = Store { inner };
        store.elect_if_alone().await?;
        Ok(store)
    }

    /// A sole voter starts its election at once instead of waiting for the election timeout.
    async fn elect_if_alone(&self) -> Result<(), StoreError> {
        let me = self.inner.me.id;
        let alone = self
            .inner
            .raft
            .with_raft_state(move |state| state.membership_state.effective().membership().voter_ids().eq([me.0]));
        if alone.await.map_err(|fatal| self.inner.fatal(&fatal))? {
            self.inner.raft.trigger().elect(false).await.map_err(|fatal| self.inner.fatal(&fatal))?;
            // This depends on the member's own disk only, and spares early callers a `NoLeader` error.
            let _current = timeout(ELECTION_MAX, self.read_index()).await;
        }
        Ok(())
    }

    /// Whether this member was bootstrapped or has joined.
    pub fn is_formed(&self) -> bool {
        !self.inner.log.is_pristine()
    }

    /// Whether this is the only member of the Raft group: it can lead at once, and its state is that of the cluster.
    pub fn is_alone(&self) -> bool {
        self.peers().iter().all(|status| status.peer.id == self.inner.me.id)
    }

    /// Syncs the commit index to the log on disk, so that a power cut from now on does not roll back the applied state.
    /// Without this, the last writes would be applied again only once there is a leader.
    ///
    /// # Errors
    /// [`StoreError::Stopped`].
    pub async fn sync(&self) -> Result<(), StoreError> {
        self.inner.log.sync().await.map_err(|error| self.inner.failure.error(error))
    }

    /// Forms a cluster of this member alone, and returns when it leads. Does nothing when the cluster exists already.
    ///
    /// # Errors
    /// When the log cannot be written, or when this member is one of several and none leads.
    pub async fn bootstrap(&self) -> Result<(), StoreError> {
        let me = &self.inner.me;
        match self.inner.raft.initialize(BTreeMap::from([(me.id.0, node(me, self.inner.speaks))])).await {
            Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => {}
            Err(RaftError::APIError(error)) => return Err(self.inner.failure.error(error)),
            Err(RaftError::Fatal(fatal)) => return Err(self.inner.fatal(&fatal)),
        }
        self.read_index().await.map(drop)
    }

    /// Appends a command to the log through the leader, and returns once this member has applied it.
    ///
    /// A [`Write`](seedbed_model::Write) is applied once, however often it is submitted: its `request` marks retries.
    ///
    /// # Errors
    /// After [`StoreError::Unknown`] the command may have been applied; after any other error it was not. A failed
    /// precondition is not an error but [`Reply::Refused`].
    pub fn submit(&self, command: Command) -> BoxFuture<'_, Result<Reply, StoreError>> {
        submit::submit(&self.inner, command).boxed()
    }

    /// Makes local reads linearizable: whatever was acknowledged anywhere before this call is applied here after it.
    pub fn read_index(&self) -> BoxFuture<'_, Result<Revision, StoreError>> {
        read_index::catch_up(&self.inner).boxed()
    }

    /// A watch on the revision of the state on this member.
    pub fn applied(&self) -> watch::Receiver<Revision> {
        self.inner.machine.revision()
    }

    /// The index of the last entry in this member's log. While it stays the same, nothing is written.
    pub fn last_log_index(&self) -> u64 {
        self.inner.log.last_index()
    }

    /// A watch on who leads.
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.inner.leadership.subscribe()
    }

    /// How old this member's copy of the state is.
    pub fn freshness(&self) -> Freshness {
        freshness::freshness(&self.inner)
    }

    /// Remembers up to which committed entry each member had confirmed the log to the leader. If this member leads
    /// next, it recognises members whose disk was restored from an old copy.
    pub fn remember_confirmed(&self, confirmed: &BTreeMap<MemberId, u64>) {
        self.inner.network.replicas.remember(confirmed);
    }

    /// All members of the Raft group.
    pub fn peers(&self) -> Vec<PeerStatus> {
        metrics::peers(&self.inner)
    }

    /// The members that have announced that they stop.
    pub fn stopping(&self) -> &StoppingMembers {
        &self.inner.stopping
    }

    /// Adds a learner, and waits until it has all entries that were in the log when it was added. On the leader only.
    ///
    /// # Errors
    /// When it does not answer, and when it does not speak the level of the group.
    pub fn add_learner(&self, peer: Peer, level: Level) -> BoxFuture<'_, Result<(), StoreError>> {
        members::add_learner(&self.inner, peer, level).boxed()
    }

    /// Stores the level that a member speaks after an upgrade. When all members speak a new level, the group switches
    /// to it, and no member can be downgraded. On the leader only.
    ///
    /// # Errors
    /// When the group has already switched to a later level.
    pub fn set_level(&self, id: MemberId, level: Level) -> BoxFuture<'_, Result<(), StoreError>> {
        members::set_level(&self.inner, id, level).boxed()
    }

    /// The level that all members speak, at which commands are written.
    pub fn level(&self) -> Level {
        self.inner.level()
    }

    /// Makes exactly these members voters; other voters become learners. On the leader only.
    pub fn set_voters(&self, voters: BTreeSet<MemberId>) -> BoxFuture<'_, Result<(), StoreError>> {
        members::set_voters(&self.inner, voters).boxed()
    }

    /// Finishes an interrupted change of the voters: until then, both sets need a majority. On the leader only.
    pub fn finish_change(&self) -> BoxFuture<'_, Result<(), StoreError>> {
        members::finish_change(&self.inner).boxed()
    }

    /// Sends a heartbeat ahead of its time. Does nothing unless this member leads.
    pub async fn heartbeat_now(&self) {
        let _stopped = self.inner.raft.trigger().heartbeat().await;
    }

    /// Removes a member for good. On the leader only, which cannot remove itself.
    pub fn remove(&self, id: MemberId) -> BoxFuture<'_, Result<(), StoreError>> {
        members::remove(&self.inner, id).boxed()
    }

    /// Changes the address of a member. On the leader only.
    pub fn set_address(&self, peer: Peer) -> BoxFuture<'_, Result<(), StoreError>> {
        members::set_address(&self.inner, peer).boxed()
    }

    /// Transfers the leadership to another voter, and returns when that one leads. On the leader only.
    pub fn transfer_leadership(&self, to: MemberId) -> BoxFuture<'_, Result<(), StoreError>> {
        members::transfer(&self.inner, to).boxed()
    }

    /// The same for any member: a learner gets a vote first.
    pub fn hand_over(&self, to: MemberId) -> BoxFuture<'_, Result<(), StoreError>> {
        members::hand_over(&self.inner, to).boxed()
    }

    /// Answers an RPC of a peer. The caller has verified that the peer is a member.
    pub fn answer(&self, rpc: Rpc, body: Bytes) -> BoxFuture<'_, Result<Bytes, StoreError>> {
        async move { rpc_server::answer(&self.inner, rpc, &body).await }.boxed()
    }

    /// A new file in the store's directory for an incoming snapshot.
    pub fn incoming(&self) -> Incoming {
        Incoming::new(&self.inner.dir, self.inner.incoming.fetch_add(1, Ordering::Relaxed))
    }

    /// Installs the snapshot that a peer has sent into `file`, and answers the peer. An unusable file is removed. This
    /// runs to its end even when the peer disconnects.
    pub async fn receive_snapshot(&self, header: Bytes, file: Incoming) -> Result<Bytes, StoreError> {
        let inner = Arc::clone(&self.inner);
        let received = tokio::spawn(async move { rpc_server::receive_snapshot(&inner, &header, file).await });
        received.await.map_err(|panic| self.inner.failure.error(panic))?
    }

    /// Takes a snapshot now and compacts the log; returns when the snapshot is on disk.
    pub async fn snapshot(&self) -> Result<(), StoreError> {
        compaction::snapshot(&self.inner).await
    }

    /// Returns once this store has failed, as with a full disk. It then refuses writes, and reads too, since its copy
    /// may be stale, until it is opened again. A [`shutdown`](Self::shutdown) is no failure.
    pub async fn stopped(&self) -> StoreError {
        self.inner.failure.happened().await
    }

    /// Stops the store. Acknowledged writes are on disk; later reads and writes fail.
    pub async fn shutdown(&self) {
        let inner = self.inner.clone();
        // New calls are refused before openraft ends: it would report each of them as an error.
        inner.is_closing.store(true, Ordering::Relaxed);
        let tasks = std::mem::take(&mut *inner.tasks.lock());
        tasks.iter().for_each(tokio::task::JoinHandle::abort);
        // The files are closed even when openraft has failed.
        let _ended = inner.raft.shutdown().await;
        inner.leadership.send_replace(Leadership::nobody());
        let io = inner.io.clone();
        let closing = io.run(move || {
            inner.log.close();
            inner.machine.close();
            inner.lock.lock().take();
        });
        let _panicked = closing.await;
    }
}

fn open_files(
    dir: &std::path::Path,
    id: MemberId,
    level: Level,
    failure: FatalFailure,
    io: BlockingIo,
) -> Result<(DirLock, LogStore, StateMachine), StoreError> {
    disk::make_dir(dir)?;
    let lock = disk::lock_dir(dir)?;
    let log = LogStore::open(dir, id, failure.clone(), io.clone())?;
    let machine = StateMachine::open(dir, level, failure, io)?;
    Ok((lock, log, machine))
}
