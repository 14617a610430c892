//! The durable log: one SQLite file that a worker of its own writes, and its newest entries in memory.
//!
//! Appends, votes, truncations and purges go through one queue, so that their order on disk is the order in which
//! openraft asked for them. The worker commits whatever has queued up as one transaction: a group commit.

pub mod offline;
mod recent;
mod sizes;
mod writer;

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use parking_lot::Mutex;
use rusqlite::{Connection, OptionalExtension};
use tokio::sync::{Notify, oneshot, watch};

use self::recent::Recent;
use self::sizes::EntrySizes;
use self::writer::{LogWriter, Op};
use super::blocking::{BlockingIo, WorkerHandle};
use super::disk::{self, DatabaseFormat};
use super::error::StoreError;
use super::failure::FatalFailure;
use super::raft::codec;
use super::raft::epoch::Epoch;
use super::raft::types::{Config, LogId, RaftEntry, Vote};
use seedbed_model::{MemberId, Term};

/// The name of the file.
pub(super) const FILE: &str = "raft-log.db";

const FORMAT: DatabaseFormat = DatabaseFormat {
    application: 0x5EED_4C47,
    // Small pages: an entry is a few hundred bytes, and its page goes into the WAL whole.
    permanent: "PRAGMA page_size = 1024;",
    migrations: &[include_str!("tables.sql")],
    // FULL: a commit is on disk when it returns. A small WAL is written over in place, which costs the least.
    writer: "PRAGMA synchronous = FULL; PRAGMA wal_autocheckpoint = 4000; PRAGMA busy_timeout = 1000;
         PRAGMA trusted_schema = OFF; PRAGMA cell_size_check = ON; PRAGMA temp_store = MEMORY; PRAGMA cache_size = -1024;",
};

/// The last vote.
const VOTE: &str = "vote";
/// The last entry that is known to be committed.
const COMMITTED: &str = "committed";
/// The last entry that was purged.
const PURGED: &str = "purged";
/// The member that the log belongs to.
const MEMBER: &str = "member";

/// The log as openraft sees it. Clones share it.
#[derive(Clone)]
pub(super) struct LogStore {
    shared: Arc<Shared>,
}

struct Shared {
    path: PathBuf,
    recent: Arc<Mutex<Recent>>,
    sizes: Mutex<EntrySizes>,
    writer: WorkerHandle<Op>,
    /// Idle connections; `None` once the log is closed.
    readers: Mutex<Option<Vec<Connection>>>,
    io: BlockingIo,
    superseded: Notify,
}

impl LogStore {
    /// Opens the log of `member`, and creates it if it is missing.
    pub(super) fn open(
        dir: &Path,
        member: MemberId,
        failure: FatalFailure,
        io: BlockingIo,
    ) -> Result<Self, StoreError> {
        let path = dir.join(FILE);
        let connection = disk::open_writer(&path, &FORMAT)?;
        claim(&connection, dir, &path, member)?;
        let recent = Arc::new(Mutex::new(load(&connection, &path)?));
        let sizes = Mutex::new(EntrySizes::load(&connection).map_err(|error| disk::refused("read", &path, error))?);
        let flushed = {
            let recent = Arc::clone(&recent);
            move |index: u64| recent.lock().flushed(index)
        };
        let writer = LogWriter::new(connection, path.clone(), failure, Box::new(flushed));
        let writer = WorkerHandle::start(&io, "raft-log", writer).map_err(disk::disk("start the writer of", &path))?;
        let readers = Mutex::new(Some(Vec::new()));
        Ok(Self { shared: Arc::new(Shared { path, recent, sizes, writer, readers, io, superseded: Notify::new() }) })
    }

    /// The index of the last entry; 0 in an empty log.
    pub(super) fn last_index(&self) -> u64 {
        self.shared.recent.lock().last().map_or(0, |id| id.index)
    }

    /// The term of that entry.
    pub(super) fn last_term(&self) -> Term {
        Term(self.shared.recent.lock().last().map_or(0, |id| id.leader_id.term))
    }

    /// A watch on the size of the log in bytes, which changes with each append beyond `limit`.
    pub(super) fn grown_beyond(&self, limit: u64) -> watch::Receiver<u64> {
        self.shared.sizes.lock().watch(limit)
    }

    /// The last entry that is followed by at least so many bytes.
    pub(super) fn last_before_newest(&self, bytes: u64) -> Option<u64> {
        self.shared.sizes.lock().last_before_newest(bytes)
    }

    /// The last vote of this member.
    pub(super) fn vote(&self) -> Option<Vote> {
        self.shared.recent.lock().vote
    }

    /// The epoch of the last vote. A member that joins has none yet.
    pub(super) fn epoch(&self) -> Option<Epoch> {
        self.vote().map(|vote| vote.leader_id.term).filter(|term| *term > 0).map(|term| Epoch::of(Term(term)))
    }

    /// Notified when a member of a later epoch calls.
    pub(super) fn superseded(&self) -> &Notify {
        &self.shared.superseded
    }

    /// The id of one entry; `None` where it was purged or is not appended yet.
    pub(super) async fn id_at(&self, index: u64) -> io::Result<Option<LogId>> {
        let found = self.clone().try_get_log_entries(index..=index).await?;
        Ok(found.first().map(|entry| entry.log_id))
    }

    /// Whether Raft has ever written here.
    pub(super) fn is_pristine(&self) -> bool {
        self.shared.recent.lock().is_pristine()
    }

    /// Returns when everything that was queued is on disk, the commit index included.
    pub(super) async fn sync(&self) -> io::Result<()> {
        self.wait(|done| Op::Sync { done }).await
    }

    /// Commits what is queued and closes the file. The readers are closed first: the last connection to close writes
    /// the WAL back into the file.
    pub(super) fn close(&self) {
        self.shared.readers.lock().take();
        self.shared.writer.stop(Op::Stop);
    }

    fn send(&self, op: Op) -> io::Result<()> {
        self.shared.writer.send(op).map_err(|_| io::Error::other("the log is closed"))
    }

    async fn wait(&self, op: impl FnOnce(oneshot::Sender<io::Result<()>>) -> Op) -> io::Result<()> {
        let (done, result) = oneshot::channel();
        self.send(op(done))?;
        result.await.unwrap_or_else(|_| Err(io::Error::other("the log is closed")))
    }

    /// Reads entries that are no longer in memory.
    async fn stored(&self, from: u64, until: u64) -> io::Result<Vec<RaftEntry>> {
        let shared = self.shared.clone();
        let read = move || {
            let idle = match shared.readers.lock().as_mut() {
                Some(idle) => idle.pop(),
                None => return Err(io::Error::other("the log is closed")),
            };
            let connection = match idle {
                Some(connection) => connection,
                None => disk::open_reader(&shared.path).map_err(io::Error::other)?,
            };
            let entries = read_entries(&connection, from, until)?;
            if let Some(idle) = shared.readers.lock().as_mut() {
                idle.push(connection);
            }
            Ok(entries)
        };
        self.shared.io.run(read).await.unwrap_or_else(|gone| Err(io::Error::other(gone)))
    }
}

impl RaftLogReader<Config> for LogStore {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> io::Result<Vec<RaftEntry>> {
        let (from, until, mut in_memory) = {
            let recent = self.shared.recent.lock();
            let (from, until) = recent.clip(start_of(&range), end_of(&range));
            (from, until.min(recent.first()), recent.range(from, until))
        };
        if from >= until {
            return Ok(in_memory);
        }
        let mut entries = self.stored(from, until).await?;
        // Entries that are missing at the beginning were never here. A gap behind them means that entries were lost.
        let first = entries.first().map_or(until, |entry| entry.log_id.index);
        if entries.len() as u64 != until - first {
            return Err(codec::unreadable("the log has a gap"));
        }
        entries.append(&mut in_memory);
        Ok(entries)
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(self.shared.recent.lock().vote)
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<RaftEntry>> {
        // A few large entries fill a message, and must not all be in memory at once.
        let step = if start < self.shared.recent.lock().first() { end.min(start + 64) } else { end };
        let mut entries = self.try_get_log_entries(start..step).await?;
        let sums = entries.iter().scan(0, |bytes, entry| {
            *bytes += recent::size(entry);
            Some(*bytes)
        });
        let count = sums.take_while(|bytes| *bytes <= MESSAGE_BYTES).count();
        entries.truncate(count.max(1));
        Ok(entries)
    }
}

/// The most bytes in one message, unless a single entry is larger.
const MESSAGE_BYTES: usize = 2 << 20;

impl RaftLogStorage<Config> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Config>> {
        let recent = self.shared.recent.lock();
        Ok(LogState { last_purged_log_id: recent.purged, last_log_id: recent.last() })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let bytes = serde_json::to_vec(vote)?;
        self.shared.recent.lock().vote = Some(*vote);
        self.wait(|done| Op::Meta { name: VOTE, value: bytes, done }).await
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        let Some(committed) = committed else { return Ok(()) };
        let mut value = Vec::new();
        codec::write_log_id(&committed, &mut value);
        self.send(Op::Committed { name: COMMITTED, value })
    }

    /// The commit index that was last written, if its entry is in the log. openraft applies the log up to it before the
    /// first read.
    ///
    /// A power cut during the transfer of a snapshot may leave a commit index whose entries had not arrived yet. That
    /// one is ignored.
    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        let Some(committed) = self.shared.recent.lock().committed else { return Ok(None) };
        let found = self.try_get_log_entries(committed.index..=committed.index).await?;
        Ok(found.first().map(|entry| entry.log_id).filter(|found| *found == committed))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Config>) -> io::Result<()>
    where
        I: IntoIterator<Item = RaftEntry> + Send,
        I::IntoIter: Send,
    {
        let mut rows = Vec::new();
        let mut recent = self.shared.recent.lock();
        for entry in entries {
            let mut bytes = Vec::new();
            codec::write_entry(&entry, &mut bytes)?;
            self.shared.sizes.lock().push(entry.log_id.index, u32::try_from(bytes.len()).unwrap_or(u32::MAX));
            rows.push((entry.log_id.index, bytes));
            recent.push(entry);
        }
        self.send(Op::Append { rows, callback })
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        self.shared.recent.lock().truncate_after(last);
        let from = last.map_or(0, |id| id.index + 1);
        self.shared.sizes.lock().truncate(from);
        self.wait(|done| Op::Truncate { from, done }).await
    }

    async fn purge(&mut self, upto: LogId) -> io::Result<()> {
        self.shared.recent.lock().purge(upto);
        self.shared.sizes.lock().purge(upto.index);
        let mut value = Vec::new();
        codec::write_log_id(&upto, &mut value);
        self.wait(|done| Op::Purge { upto: upto.index, name: PURGED, value, done }).await
    }
}

fn start_of(range: &impl RangeBounds<u64>) -> u64 {
    match range.start_bound() {
        Bound::Included(index) => *index,
        Bound::Excluded(index) => index + 1,
        Bound::Unbounded => 0,
    }
}

/// The end, exclusive.
fn end_of(range: &impl RangeBounds<u64>) -> u64 {
    match range.end_bound() {
        Bound::Included(index) => index + 1,
        Bound::Excluded(index) => *index,
        Bound::Unbounded => u64::MAX,
    }
}

/// Refuses the log of another member: one that voted under two ids could elect two leaders.
fn claim(connection: &Connection, dir: &Path, path: &Path, requested: MemberId) -> Result<(), StoreError> {
    let fail = |error| disk::refused("read", path, error);
    match meta(connection, MEMBER).map_err(fail)? {
        None => {
            let row = (MEMBER, requested.0.to_le_bytes());
            connection.execute("INSERT INTO meta (name, value) VALUES (?1, ?2)", row).map_err(fail)?;
            Ok(())
        }
        Some(bytes) => match bytes.try_into().map(u64::from_le_bytes) {
            Ok(found) if found == requested.0 => Ok(()),
            Ok(found) => Err(StoreError::OtherMember { path: dir.to_owned(), found: MemberId(found), requested }),
            Err(_) => Err(StoreError::Damaged { path: path.to_owned(), detail: "no member id".to_owned() }),
        },
    }
}

fn meta(connection: &Connection, name: &str) -> rusqlite::Result<Option<Vec<u8>>> {
    connection.query_row("SELECT value FROM meta WHERE name = ?1", [name], |row| row.get(0)).optional()
}

/// Reads what openraft asks for first: the vote and both ends of the log.
fn load(connection: &Connection, path: &Path) -> Result<Recent, StoreError> {
    let fail = |error| disk::refused("read", path, error);
    let damaged = |detail: String| StoreError::Damaged { path: path.to_owned(), detail };
    let vote = match meta(connection, VOTE).map_err(fail)? {
        Some(bytes) => Some(serde_json::from_slice(&bytes).map_err(|error| damaged(error.to_string()))?),
        None => None,
    };
    let purged = match meta(connection, PURGED).map_err(fail)? {
        Some(bytes) => Some(codec::read_log_id(&bytes).map_err(|error| damaged(error.to_string()))?),
        None => None,
    };
    let committed = match meta(connection, COMMITTED).map_err(fail)? {
        Some(bytes) => Some(codec::read_log_id(&bytes).map_err(|error| damaged(error.to_string()))?),
        None => None,
    };
    let last: Option<Vec<u8>> = connection
        .query_row("SELECT entry FROM log ORDER BY idx DESC LIMIT 1", [], |row| row.get(0))
        .optional()
        .map_err(fail)?;
    let last = match last {
        Some(bytes) => Some(codec::read_entry(&Bytes::from(bytes)).map_err(|error| damaged(error.to_string()))?.log_id),
        None => None,
    };
    let mut recent = Recent::new(vote, purged, last);
    recent.committed = committed;
    Ok(recent)
}

fn read_entries(connection: &Connection, from: u64, until: u64) -> io::Result<Vec<RaftEntry>> {
    let sql = "SELECT entry FROM log WHERE idx >= ?1 AND idx < ?2 ORDER BY idx";
    let mut statement = connection.prepare_cached(sql).map_err(io::Error::other)?;
    let rows = statement.query_map((from.cast_signed(), until.cast_signed()), |row| row.get::<_, Vec<u8>>(0));
    let rows = rows.map_err(io::Error::other)?;
    rows.map(|row| codec::read_entry(&Bytes::from(row.map_err(io::Error::other)?))).collect()
}
