//! The file of a state without a running store.

use std::collections::BTreeSet;
use std::path::Path;

use rusqlite::Connection;

use super::applier::Applier;
use super::apply::Changed;
use super::audit;
use super::state_view::{PackedView as _, Packing};
use super::{FILE, FORMAT, UNCLEAN, Watches, chain, check_level, rows, snapshot};
use crate::disk;
use crate::error::StoreError;
use crate::failure::FatalFailure;
use crate::raft::types::{LogId, RaftEntry, StoredMembership};
use seedbed_model::{ClusterState, CollectMap as _, Command, Key, Level, Write};

/// Copies the state in `from`, which may be in use, and returns its last entry.
pub fn copy(from: &Path, to: &Path) -> Result<Option<LogId>, StoreError> {
    let (live, copy) = (from.join(FILE), to.join(FILE));
    snapshot::copy(&live, &copy)?;
    Ok(snapshot::read_meta(&copy)?.last_log_id)
}

/// The same for a store that may have crashed: a power cut can leave its state behind its snapshot, or torn. Nothing is
/// copied of a torn state without a snapshot, because the log has all entries then.
pub fn copy_newest(from: &Path, to: &Path) -> Result<Option<LogId>, StoreError> {
    let (newest, is_torn) = (snapshot::newest(from)?, is_torn(from));
    let last = if is_torn { None } else { snapshot::read_meta(&from.join(FILE))?.last_log_id };
    match newest.filter(|newest| newest.meta.last_log_id > last) {
        Some(newest) => snapshot::copy(&newest.snapshot, &to.join(FILE)).map(|()| newest.meta.last_log_id),
        None if is_torn => Ok(None),
        None => copy(from, to),
    }
}

/// Whether a crash has damaged the state, or has left it without tables: those of a young one are only in its write-ahead log.
fn is_torn(dir: &Path) -> bool {
    let path = dir.join(FILE);
    let has_tables = || {
        let connection = disk::open_reader(&path)?;
        snapshot::quick_check(&connection, &path)?;
        let any = connection.query_row("SELECT count(*) > 0 FROM sqlite_master", [], |row| row.get(0));
        any.map_err(|error| disk::refused("read", &path, error))
    };
    dir.join(UNCLEAN).exists() && matches!(has_tables(), Ok(false) | Err(StoreError::Damaged { .. }))
}

/// Applies entries.
pub fn replay(dir: &Path, entries: &[RaftEntry], speaks: Level) -> Result<(), StoreError> {
    let path = dir.join(FILE);
    let connection = disk::open_writer(&path, &FORMAT)?;
    let mut applier = Applier::new(connection, path.clone(), speaks, FatalFailure::default(), Watches::default())?;
    applier.commit(entries).map(drop).map_err(|detail| StoreError::Damaged { path, detail })
}

/// Checks every page and index, and reads all objects, the Raft group and the last entry.
pub fn read(dir: &Path, speaks: Level) -> Result<(ClusterState, StoredMembership, LogId), StoreError> {
    let path = dir.join(FILE);
    let fail = |error| disk::refused("read", &path, error);
    let connection = disk::open_writer(&path, &FORMAT)?;
    let verdict: String = connection.query_row("PRAGMA integrity_check(1)", [], |row| row.get(0)).map_err(fail)?;
    if verdict != "ok" {
        return Err(StoreError::Damaged { path: path.clone(), detail: verdict });
    }
    check_level(&connection, &path, speaks)?;
    let (last, revision) = rows::applied(&connection).map_err(fail)?;
    let objects = rows::all(&connection).map_err(fail)?.into_iter().map(|it| (it.key.clone(), it)).collect();
    let group = rows::membership(&connection).map_err(fail)?;
    Ok((ClusterState { revision, objects }, group, last.ok_or(StoreError::NotFormed)?))
}

/// Replaces the Raft group.
pub fn set_group(dir: &Path, group: &StoredMembership) -> Result<(), StoreError> {
    change(dir, |connection| rows::put_membership(connection, group))
}

/// Turns the state `old` into `new`, as the entry `id`. The audit log has it with the author and the time of `write`.
pub fn rewrite(dir: &Path, old: &ClusterState, new: &ClusterState, id: LogId, write: Write) -> Result<(), StoreError> {
    let keys: BTreeSet<&Key> = old.objects.keys().chain(new.objects.keys()).collect();
    let differing = keys.into_iter().filter(|key| old.get(key) != new.get(key));
    let (old, packed_new) = (Packing(old), Packing(new));
    let changed: Changed = differing.map(|key| (key.clone(), packed_new.object(key))).collect_map();
    let audited = audit::entry(&old, &Command::Write(write), &changed);
    change(dir, |connection| {
        for (key, object) in &changed {
            rows::put(connection, key, old.object(key).as_ref(), object.as_ref())?;
        }
        let head = chain::head(connection)?;
        let link = audited.map(|entry| chain::link(&head, new.revision, &entry)).transpose();
        let (text, hash) = link.map_err(|error| rusqlite::Error::ToSqlConversionFailure(Box::new(error)))?.unzip();
        let [index, term, leader] = [id.index, id.leader_id.term, id.leader_id.node_id].map(u64::cast_signed);
        let sql = "INSERT INTO entries (idx, term, leader, revision, audit, hash) VALUES (?1, ?2, ?3, ?1, ?4, ?5)";
        connection.execute(sql, (index, term, leader, text, hash)).map(drop)
    })
}

fn change(dir: &Path, work: impl FnOnce(&Connection) -> rusqlite::Result<()>) -> Result<(), StoreError> {
    let path = dir.join(FILE);
    let fail = |error| disk::refused("write", &path, error);
    let mut connection = disk::open_writer(&path, &FORMAT)?;
    let transaction = connection.transaction().map_err(fail)?;
    work(&transaction).map_err(fail)?;
    transaction.commit().map_err(fail)
}
