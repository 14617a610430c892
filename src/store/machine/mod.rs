//! The state machine: the applied state in one SQLite file, written by one worker.

mod applier;
pub mod apply;
pub mod audit;
mod chain;
mod changes;
pub mod format_0;
pub mod memory_state;
pub mod offline;
pub mod packed;
mod placements;
mod reads;
mod receipts;
mod record;
mod retention;
mod rows;
mod snapshot;
pub mod state_view;
mod watches;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::{Stream, StreamExt};
use openraft::RaftSnapshotBuilder;
use openraft::storage::{EntryResponder, RaftStateMachine};
use parking_lot::Mutex;
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;

use self::applier::{Applier, Job};
pub use self::chain::AuditQuery;
pub use self::changes::ChangesSince;
pub(super) use self::reads::Reads;
pub use self::snapshot::Incoming;
pub(super) use self::snapshot::{checked as checked_snapshot, contradicts as snapshot_contradicts, digest};
pub use self::watches::TopicSubscription;
use self::watches::Topics;
use super::blocking::{BlockingIo, WorkerHandle};
use super::disk::{self, DatabaseFormat};
use super::error::StoreError;
use super::failure::FatalFailure;
use super::raft::types::{Config, LogId, RaftSnapshot, SnapshotMeta, StoredMembership, common_level};
use seedbed_model::{KindName, Level, MemberName, Revision, with_causes};

/// The name of the file.
pub(super) const FILE: &str = "state.db";
/// The name of a marker that exists while the file is open. A marker that is found at the start means that there was a
/// crash.
const UNCLEAN: &str = "state.open";

pub(super) const FORMAT: DatabaseFormat = DatabaseFormat {
    application: 0x5EED_5354,
    // Small pages: a commit changes two or three of them, and each goes into the WAL whole. This must never change: a
    // snapshot is restored page by page into the file of another member.
    permanent: "PRAGMA page_size = 1024;",
    migrations: &[include_str!("tables.sql"), include_str!("audit.sql")],
    // NORMAL: a power cut may roll the state back, but never corrupts it; the log has the missing entries.
    writer: "PRAGMA synchronous = NORMAL; PRAGMA wal_autocheckpoint = 8000; PRAGMA journal_size_limit = 16777216;
         PRAGMA busy_timeout = 5000; PRAGMA trusted_schema = OFF; PRAGMA cell_size_check = ON;
         PRAGMA temp_store = MEMORY; PRAGMA foreign_keys = ON; PRAGMA cache_size = -4096;",
};

/// The most entries that are applied in one transaction.
const BATCH_MAX: usize = 512;
/// The least time between two automatic snapshots, so that they do not slow down a busy leader.
const SNAPSHOT_PAUSE: Duration = Duration::from_secs(10);
/// After this many entries a snapshot is taken in any case, or the log would grow without bound.
const SNAPSHOT_LAG_MAX: u64 = 50_000;

/// How far this member has applied the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct AppliedPosition {
    /// The last entry of any kind.
    pub(super) applied: Option<LogId>,
    /// The last entry that was a command.
    pub(super) revision: Revision,
}

impl AppliedPosition {
    /// The index of the last entry of any sort.
    pub(super) fn index(&self) -> u64 {
        self.applied.map_or(0, |id| id.index)
    }
}

/// What the applier notifies of its progress.
#[derive(Clone, Default)]
struct Watches {
    progress: watch::Sender<AppliedPosition>,
    revision: watch::Sender<Revision>,
    kinds: Topics<KindName>,
    /// By member: the placements on it that need action have changed.
    work: Topics<MemberName>,
}

impl Watches {
    fn notify(&self, progress: AppliedPosition) {
        self.progress.send_replace(progress);
        self.revision.send_if_modified(|revision| std::mem::replace(revision, progress.revision) != progress.revision);
    }
}

/// The state machine as openraft sees it. Clones share it.
#[derive(Clone)]
pub(crate) struct StateMachine {
    shared: Arc<Shared>,
}

struct Shared {
    dir: PathBuf,
    failure: FatalFailure,
    applier: WorkerHandle<Job>,
    progress: watch::Sender<AppliedPosition>,
    revision: watch::Sender<Revision>,
    kinds: Topics<KindName>,
    work: Topics<MemberName>,
    reads: Reads,
    snapshot_wanted: AtomicBool,
    last_snapshot: Mutex<Option<(Instant, u64)>>,
    io: BlockingIo,
}

impl StateMachine {
    /// Opens the state, and creates an empty one if it is missing. A state that a crash has damaged is rebuilt from the
    /// newest snapshot; openraft then replays the log.
    ///
    /// # Errors
    /// When the files are damaged or newer than this program, and when the cluster has switched to a later level than
    /// it speaks.
    pub(super) fn open(dir: &Path, speaks: Level, failure: FatalFailure, io: BlockingIo) -> Result<Self, StoreError> {
        let path = dir.join(FILE);
        snapshot::sweep(dir)?;
        rebuild_if_damaged(dir, &path)?;
        let connection = disk::open_writer(&path, &FORMAT)?;
        check_level(&connection, &path, speaks)?;
        let marker = dir.join(UNCLEAN);
        std::fs::write(&marker, "").map_err(disk::disk("write", &marker))?;
        disk::sync_dir(dir)?;
        let watches = Watches::default();
        let Watches { progress, revision, kinds, work } = watches.clone();
        let applier = Applier::new(connection, path.clone(), speaks, failure.clone(), watches)?;
        let applier = WorkerHandle::start(&io, "apply", applier).map_err(disk::disk("start the writer of", &path))?;
        let shared = Shared {
            dir: dir.to_owned(),
            reads: Reads::new(path, failure.clone()),
            failure,
            applier,
            progress,
            revision,
            kinds,
            work,
            snapshot_wanted: AtomicBool::new(false),
            last_snapshot: Mutex::default(),
            io,
        };
        Ok(Self { shared: Arc::new(shared) })
    }

    /// A watch on how far this member has applied the log.
    pub(super) fn progress(&self) -> watch::Receiver<AppliedPosition> {
        self.shared.progress.subscribe()
    }

    /// A watch on the revision of the state.
    pub(super) fn revision(&self) -> watch::Receiver<Revision> {
        self.shared.revision.subscribe()
    }

    /// A watch on the objects of these kinds.
    pub(super) fn changes(&self, kinds: &[&str]) -> TopicSubscription {
        self.shared.kinds.subscribe(kinds.iter().map(|kind| KindName::from(*kind)))
    }

    /// A watch on the placements on a member that need action.
    pub(super) fn work_changes(&self, member: &MemberName) -> TopicSubscription {
        self.shared.work.subscribe([member.clone()])
    }

    /// The connections for local reads.
    pub(super) fn reads(&self) -> &Reads {
        &self.shared.reads
    }

    /// The size of the state's file.
    pub(super) fn file_bytes(&self) -> u64 {
        self.shared.dir.join(FILE).metadata().map_or(0, |file| file.len())
    }

    /// Makes openraft's next request for a snapshot succeed, however busy the member is.
    pub(super) fn want_snapshot(&self) {
        self.shared.snapshot_wanted.store(true, Ordering::Relaxed);
    }

    /// Closes the file after the queued jobs. The readers are closed first: the last connection to close writes the WAL
    /// back into the file.
    pub(super) fn close(&self) {
        self.shared.reads.close();
        let is_clean = self.shared.applier.stop(Job::Stop);
        if is_clean && self.shared.failure.check().is_ok() {
            // If it stays, the next start only makes a needless check.
            let _kept = std::fs::remove_file(self.shared.dir.join(UNCLEAN));
        }
    }

    async fn send<T>(&self, job: impl FnOnce(oneshot::Sender<io::Result<T>>) -> Job) -> io::Result<T> {
        let closed = || io::Error::other("the state is closed");
        let (done, result) = oneshot::channel();
        self.shared.applier.send(job(done)).map_err(|_| closed())?;
        result.await.unwrap_or_else(|_| Err(closed()))
    }

    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        self.shared.io.run(work).await.unwrap_or_else(|gone| Err(io::Error::other(gone)))
    }

    /// Whether a snapshot may wait: it copies the whole state, and a burst of writes would cause many of them.
    fn may_defer(&self) -> bool {
        let index = self.shared.progress.borrow().index();
        let wanted = self.shared.snapshot_wanted.swap(false, Ordering::Relaxed);
        let recent = *self.shared.last_snapshot.lock();
        !wanted && recent.is_some_and(|(at, taken)| at.elapsed() < SNAPSHOT_PAUSE && index < taken + SNAPSHOT_LAG_MAX)
    }
}

impl RaftStateMachine<Config> for StateMachine {
    type SnapshotData = PathBuf;
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        self.send(|done| Job::AppliedState { done }).await
    }

    async fn apply<S>(&mut self, entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Config>>> + Unpin + Send,
    {
        let mut batches = entries.ready_chunks(BATCH_MAX);
        while let Some(batch) = batches.next().await {
            let entries = batch.into_iter().collect::<io::Result<Vec<_>>>()?;
            self.send(|done| Job::Apply { entries, done }).await?;
        }
        Ok(())
    }

    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<Self> {
        (force || !self.may_defer()).then(|| self.clone())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, file: PathBuf) -> io::Result<()> {
        let (dir, meta) = (self.shared.dir.clone(), meta.clone());
        let placed = self.blocking(move || snapshot::place(&dir, &file, meta.last_log_id)).await?;
        self.send(|done| Job::Install { file: placed, done }).await
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<RaftSnapshot>> {
        let dir = self.shared.dir.clone();
        self.blocking(move || snapshot::newest(&dir).map_err(io::Error::other)).await
    }
}

impl RaftSnapshotBuilder<Config> for StateMachine {
    type SnapshotData = PathBuf;

    async fn build_snapshot(&mut self) -> io::Result<RaftSnapshot> {
        let dir = self.shared.dir.clone();
        let failure = self.shared.failure.clone();
        let built = self.blocking(move || {
            snapshot::build(&dir).map_err(|error| failure.stop("write a snapshot in", &dir, with_causes(&error)))
        });
        let snapshot = built.await?;
        let index = snapshot.meta.last_log_id.map_or(0, |id| id.index);
        *self.shared.last_snapshot.lock() = Some((Instant::now(), index));
        Ok(snapshot)
    }
}

/// Refuses to run after a downgrade below the level of the cluster: the program would fail at the next entry of that
/// level.
fn check_level(connection: &rusqlite::Connection, path: &Path, speaks: Level) -> Result<(), StoreError> {
    let stored = rows::membership(connection).map_err(|error| disk::refused("read", path, error))?;
    let level = common_level(stored.membership().nodes().map(|(_, node)| node));
    match level > speaks {
        true => Err(StoreError::Level { level, speaks }),
        false => Ok(()),
    }
}

/// Checks the state after a crash, and removes it when it is damaged: the newest snapshot and the log have all of it.
fn rebuild_if_damaged(dir: &Path, path: &Path) -> Result<(), StoreError> {
    if !dir.join(UNCLEAN).exists() || !path.exists() {
        return Ok(());
    }
    let damage = match disk::open_writer(path, &FORMAT) {
        Ok(connection) => snapshot::quick_check(&connection, path),
        Err(error) => Err(error),
    };
    match damage {
        Err(StoreError::Damaged { detail, .. }) => {
            tracing::warn!("`{}` was damaged by a crash ({detail}): it is rebuilt from the log", path.display());
            for suffix in ["", "-wal", "-shm"] {
                let file = dir.join(format!("{FILE}{suffix}"));
                if file.exists() {
                    std::fs::remove_file(&file).map_err(disk::disk("remove", &file))?;
                }
            }
            disk::sync_dir(dir)
        }
        other => other,
    }
}
