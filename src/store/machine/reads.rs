//! Local reads: a few read-only connections beside the one that writes.

use std::collections::BTreeMap;
use std::path::PathBuf;

use parking_lot::Mutex;
use rusqlite::Connection;

use super::chain::{self, AuditQuery};
use super::changes::{self, ChangesSince};
use super::rows;
use crate::model::{
    AuditCheck, ChainedEntry, ClusterState, Key, KindName, MemberName, Object, PartialState, ProjectName, ReadSet,
    Revision,
};
use crate::store::block_in_place;
use crate::store::disk;
use crate::store::error::StoreError;
use crate::store::failure::FatalFailure;
use crate::store::raft::types::LogId;

/// The most idle connections that are kept. When more readers run at once, they open new ones.
const KEPT: usize = 4;

/// The connections for reading.
pub(in crate::store) struct Reads {
    path: PathBuf,
    failure: FatalFailure,
    idle: Mutex<Option<Vec<Connection>>>,
}

impl Reads {
    pub(super) fn new(path: PathBuf, failure: FatalFailure) -> Self {
        Self { path, failure, idle: Mutex::new(Some(Vec::new())) }
    }

    /// Closes the idle connections, so that the writer can write its WAL back into the file. Active readers close
    /// theirs when they are done.
    pub(super) fn close(&self) {
        self.idle.lock().take();
    }

    /// Runs a short query in one read transaction, so that it sees one revision. It fails when the store has stopped,
    /// because the copy is then stale.
    fn query<T>(&self, read: impl FnOnce(&Connection) -> rusqlite::Result<T>) -> Result<T, StoreError> {
        self.failure.check()?;
        let idle = match self.idle.lock().as_mut() {
            Some(idle) => idle.pop(),
            // By now, another database may be at this path.
            None => return Err(StoreError::Closed),
        };
        let connection = match idle {
            Some(connection) => connection,
            None => disk::open_reader(&self.path)?,
        };
        let fail = |error| disk::refused("read", &self.path, error);
        // Cached statements: BEGIN and COMMIT as text would be parsed for each of many small reads.
        let run = |sql: &str| connection.prepare_cached(sql)?.execute([]);
        run("BEGIN").map_err(fail)?;
        let result = read(&connection);
        // A reader has nothing to commit: when this fails, the connection is dropped with its transaction.
        run("COMMIT").map_err(fail)?;
        let result = result.map_err(fail)?;
        if let Some(idle) = self.idle.lock().as_mut().filter(|idle| idle.len() < KEPT) {
            idle.push(connection);
        }
        Ok(result)
    }

    pub(in crate::store) fn state(&self) -> Result<ClusterState, StoreError> {
        self.query(|connection| {
            let (_, revision) = rows::applied(connection)?;
            let objects = rows::all(connection)?.into_iter().map(|object| (object.key.clone(), object));
            Ok(ClusterState { revision, objects: objects.collect::<BTreeMap<_, _>>() })
        })
    }

    pub(in crate::store) fn part(
        &self,
        read_set: &dyn Fn(&PartialState) -> ReadSet,
    ) -> Result<ClusterState, StoreError> {
        self.query(|connection| {
            let (_, revision) = rows::applied(connection)?;
            let known = PartialState::gather(read_set, |extent| rows::within(connection, extent))?;
            Ok(ClusterState { revision, ..known.state })
        })
    }

    pub(in crate::store) fn get(&self, key: &Key) -> Result<Option<Object>, StoreError> {
        self.query(|connection| rows::get(connection, key))
    }

    pub(in crate::store) fn list(&self, kind: &str) -> Result<Vec<Object>, StoreError> {
        self.query(|connection| rows::of_kind(connection, kind))
    }

    pub(in crate::store) fn keys(&self, kind: &str, project: Option<&ProjectName>) -> Result<Vec<Key>, StoreError> {
        self.query(|connection| rows::keys(connection, kind, project))
    }

    pub(in crate::store) fn counts(&self) -> Result<BTreeMap<KindName, u64>, StoreError> {
        self.query(rows::counts)
    }

    pub(in crate::store) fn changes_since(&self, after: Revision) -> Result<Option<ChangesSince>, StoreError> {
        self.query(|connection| changes::since(connection, after))
    }

    pub(in crate::store) fn work(&self, member: &MemberName) -> Result<Vec<Object>, StoreError> {
        self.query(|connection| rows::due_on(connection, member.as_str()))
    }

    pub(in crate::store) fn last_audited(&self) -> Result<Option<LogId>, StoreError> {
        self.query(rows::last_audited)
    }

    pub(in crate::store) fn audit(&self, query: &AuditQuery) -> Result<Vec<ChainedEntry>, StoreError> {
        block_in_place(|| self.query(|connection| chain::list(connection, query)))
    }

    pub(in crate::store) fn audit_next(&self, after: Revision, limit: usize) -> Result<Vec<ChainedEntry>, StoreError> {
        self.query(|connection| chain::next(connection, after, limit))
    }

    pub(in crate::store) fn audit_check(&self, from: Revision, to: Revision) -> Result<AuditCheck, StoreError> {
        block_in_place(|| self.query(|connection| chain::check(connection, from, to)))
    }
}
