//! Reads a state of format 0, and writes it as today's tables.

use std::collections::{BTreeMap, HashSet};
use std::path::Path;

use rusqlite::Connection;
use rusqlite::types::Type;
use serde_json::{Value, json};

use super::packed::PackedObject;
use super::receipts::{self, RequestDigest};
use super::state_view::request;
use super::{FILE, FORMAT, offline, rows};
use crate::disk;
use crate::error::StoreError;
use crate::raft::types::LogId;
use seedbed_model::{ClusterState, Command, Key, Object, format_0};

/// The copy of the old state while it is read.
const OLD: &str = "format-0.db";

/// The audit log is copied byte for byte, because its hashes cover its text. Of a refused request only the refusal is
/// kept: its client has ended with the old daemon.
const COPY_ENTRIES: &str = r#"
    INSERT INTO entries (idx, term, leader, revision, request, reply, audit, hash)
        SELECT idx, term, leader, revision, request, iif(reply LIKE '{"refused"%', '{"refused":{"faults":[]}}', reply),
            audit, hash FROM old.entries;
    INSERT INTO audit_anchor SELECT id, hash FROM old.audit_anchor;
    INSERT INTO membership SELECT id, record FROM old.membership;"#;

/// What a member of format 0 had applied.
#[derive(Default)]
pub struct AppliedState {
    /// The last entry.
    pub last: Option<LogId>,
    /// The objects, with their specs not converted.
    pub state: ClusterState,
    requests: HashSet<RequestDigest>,
}

impl AppliedState {
    /// Records the request of a command. False when it repeats an earlier one, and so has no effect.
    pub fn note_request(&mut self, command: &Command) -> bool {
        request(command).is_none_or(|id| self.requests.insert(receipts::digest(id)))
    }
}

/// Writes the newest state in `from` to `to`.
pub fn convert(
    from: &Path,
    to: &Path,
    content: &dyn Fn(&mut Object) -> Result<(), serde_json::Error>,
) -> Result<AppliedState, StoreError> {
    let (path, old) = (to.join(FILE), to.join(OLD));
    offline::copy_newest(from, to)?;
    if !path.exists() {
        return disk::open_writer(&path, &FORMAT).map(|_| AppliedState::default());
    }
    std::fs::rename(&path, &old).map_err(disk::disk("rename", &path))?;
    let copied = copy(&mut disk::open_writer(&path, &FORMAT)?, &old, content);
    let applied = copied.map_err(|error| disk::refused("convert", &from.join(FILE), error))?;
    std::fs::remove_file(&old).map_err(disk::disk("remove", &old))?;
    Ok(applied)
}

fn copy(
    connection: &mut Connection,
    old: &Path,
    content: &dyn Fn(&mut Object) -> Result<(), serde_json::Error>,
) -> rusqlite::Result<AppliedState> {
    connection.execute("ATTACH ?1 AS old", [old.to_string_lossy()])?;
    let transaction = connection.transaction()?;
    transaction.execute_batch(COPY_ENTRIES)?;
    rows::put_membership(&transaction, &rows::membership(&transaction)?)?;
    let objects = old_objects(&transaction)?;
    for mut object in objects.values().cloned() {
        content(&mut object).map_err(unreadable)?;
        let packed = PackedObject::of(object);
        rows::put(&transaction, &packed.bare.key, None, Some(&packed))?;
    }
    let sql = "SELECT request FROM entries WHERE request IS NOT NULL";
    let requests = transaction.prepare(sql)?.query_map([], |row| row.get(0))?.collect::<rusqlite::Result<_>>()?;
    let (last, revision) = rows::applied(&transaction)?;
    transaction.commit()?;
    Ok(AppliedState { last, state: ClusterState { revision, objects }, requests })
}

fn old_objects(connection: &Connection) -> rusqlite::Result<BTreeMap<Key, Object>> {
    let mut statement = connection.prepare("SELECT kind, project, name, record, id FROM old.objects")?;
    let mut placements = connection.prepare("SELECT member, record FROM old.placements WHERE object = ?1")?;
    let objects = statement.query_map([], |row| {
        let text = |column| row.get::<_, String>(column);
        let mut record: serde_json::Map<String, Value> = rows::from_json(row, 3)?;
        record.insert("key".to_owned(), json!({"kind": text(0)?, "project": text(1)?, "name": text(2)?}));
        let placed =
            placements.query_map([row.get::<_, i64>(4)?], |row| Ok((row.get(0)?, rows::from_json(row, 1)?)))?;
        record.insert("placements".to_owned(), Value::Object(placed.collect::<rusqlite::Result<_>>()?));
        let object = format_0::object(record.into()).map_err(unreadable)?;
        Ok((object.key.clone(), object))
    })?;
    objects.collect()
}

fn unreadable(error: serde_json::Error) -> rusqlite::Error {
    rusqlite::Error::FromSqlConversionFailure(3, Type::Text, Box::new(error))
}
