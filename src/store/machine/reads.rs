//! Local reads: a few read-only connections beside the one that writes.

use std::collections::BTreeMap;
use std::path::PathBuf;

use parking_lot::Mutex;
use rusqlite::Connection;

use super::chain::{self, AuditQuery};
use super::changes::{self, ChangesSince};
use super::rows;
use crate::block_in_place;
use crate::disk;
use crate::error::StoreError;
use crate::failure::FatalFailure;
use crate::raft::types::LogId;
use seedbed_model::{
    AuditCheck, ChainedEntry, ClusterState, Key, KindName, MemberName, Object, PartialState, ProjectName, ReadSet,
    Revision,
};

/// The most idle connections that are kept. When more readers run at once, they open new ones.
const KEPT: usize = 4;

/// The connections for reading.
pub(crate) struct Reads {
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

    pub(crate) fn state(&self) -> Result<ClusterState, StoreError> {
        self.query(|connection| {
            let (_, revision) = rows::applied(connection)?;
            let objects = rows::all(connection)?.into_iter().map(|object| (object.key.clone(), object));
            Ok(ClusterState { revision, objects: objects.collect::<BTreeMap<_, _>>() })
        })
    }

    pub(crate) fn part(
        &self,
        earlier: &mut ClusterState,
        read_set: &dyn Fn(&PartialState) -> ReadSet,
    ) -> Result<ClusterState, StoreError> {
        self.query(|connection| {
            let (_, revision) = rows::applied(connection)?;
            let known = PartialState::gather(read_set, |extent| {
                if earlier.revision != revision || earlier.objects.is_empty() {
                    return rows::within(connection, extent);
                }
                let mut unread = extent.clone();
                let mut found: Vec<Object> = extent.keys.iter().filter_map(|key| earlier.objects.remove(key)).collect();
                for object in &found {
                    unread.keys.remove(&object.key);
                }
                found.extend(rows::within(connection, &unread)?);
                Ok(found)
            })?;
            Ok(ClusterState { revision, ..known.state })
        })
    }

    pub(crate) fn spec_text(&self, key: &Key) -> Result<Option<String>, StoreError> {
        self.query(|connection| Ok(rows::get_packed(connection, key)?.map(|object| object.spec.into_string())))
    }

    pub(crate) fn get(&self, key: &Key) -> Result<Option<Object>, StoreError> {
        self.query(|connection| rows::get(connection, key))
    }

    pub(crate) fn list(&self, kind: &str) -> Result<Vec<Object>, StoreError> {
        self.query(|connection| rows::of_kind(connection, kind))
    }

    pub(crate) fn keys(&self, kind: &str, project: Option<&ProjectName>) -> Result<Vec<Key>, StoreError> {
        self.query(|connection| rows::keys(connection, kind, project))
    }

    pub(crate) fn counts(&self) -> Result<BTreeMap<KindName, u64>, StoreError> {
        block_in_place(|| self.query(rows::counts))
    }

    pub(crate) fn changes_since(
        &self,
        after: Revision,
        is_wanted: &dyn Fn(&Key) -> bool,
    ) -> Result<Option<ChangesSince>, StoreError> {
        self.query(|connection| changes::since(connection, after, is_wanted))
    }

    pub(crate) fn work(&self, member: &MemberName) -> Result<Vec<Object>, StoreError> {
        self.query(|connection| rows::due_on(connection, member.as_str()))
    }

    pub(crate) fn members_at_work(&self) -> Result<u32, StoreError> {
        self.query(rows::members_at_work)
    }

    pub(crate) fn last_audited(&self) -> Result<Option<LogId>, StoreError> {
        self.query(rows::last_audited)
    }

    pub(crate) fn audit(&self, query: &AuditQuery) -> Result<Vec<ChainedEntry>, StoreError> {
        block_in_place(|| self.query(|connection| chain::list(connection, query)))
    }

    pub(crate) fn audit_next(&self, after: Revision, limit: usize) -> Result<Vec<ChainedEntry>, StoreError> {
        self.query(|connection| chain::next(connection, after, limit))
    }

    pub(crate) fn audit_check(&self, from: Revision, to: Revision) -> Result<AuditCheck, StoreError> {
        block_in_place(|| self.query(|connection| chain::check(connection, from, to)))
    }
}
