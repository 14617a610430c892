//! Objects as rows and rows as objects.

use std::collections::{BTreeMap, HashMap};

use rusqlite::types::Type;
use rusqlite::{Connection, OptionalExtension, Params, Row};
use serde::{Deserialize, Serialize};

use super::apply::due_members;
use super::packed::{PackedObject, SpecText};
use super::record::{Record, RecordRef};
use crate::block_in_place::{FEW, block_in_place, block_in_place_if};
use crate::raft::codec;
use crate::raft::types::{LogId, StoredMembership};
use seedbed_model::{
    Key, KindName, MemberName, Object, Phase, Placement, ProjectName, ReadSet, Revision, Spec, decode,
};

fn json_error(column: usize) -> impl FnOnce(serde_json::Error) -> rusqlite::Error {
    move |error| rusqlite::Error::FromSqlConversionFailure(column, Type::Text, Box::new(error))
}

fn to_json<T: Serialize>(value: &T) -> rusqlite::Result<String> {
    serde_json::to_string(value).map_err(|error| rusqlite::Error::ToSqlConversionFailure(Box::new(error)))
}

pub(super) fn from_json<T: for<'a> Deserialize<'a>>(row: &Row<'_>, column: usize) -> rusqlite::Result<T> {
    decode::text(row.get_ref(column)?.as_str()?).map_err(json_error(column))
}

/// The columns that make up a key, in the order of keys.
const KEY: &str = "kind, project, name, location";

const OF_KIND: &str = "WHERE kind = ?1";
const OF_SOURCE: &str = "WHERE source = ?1";
/// Most objects are in the default project, which the index of projects leaves out.
const IN_OTHER_PROJECT: &str = "WHERE project = ?1 AND project <> 'default'";

fn select(filter: &str) -> String {
    format!("SELECT {KEY}, record, id FROM objects {filter} ORDER BY {KEY}")
}

fn key_of(row: &Row<'_>) -> rusqlite::Result<Key> {
    let text = |column| row.get::<_, String>(column);
    let location = Some(text(3)?).filter(|member| !member.is_empty()).map(MemberName);
    Ok(Key { kind: KindName(text(0)?), project: ProjectName(text(1)?), name: text(2)?, location })
}

/// The objects that `filter` selects, with their placements, in the order of their keys.
fn objects(connection: &Connection, filter: &str, params: impl Params + Clone) -> rusqlite::Result<Vec<Object>> {
    let mut statement = connection.prepare_cached(&select(filter))?;
    let mut rows = statement.query_map(params.clone(), |row| {
        Ok((row.get::<_, i64>(5)?, from_json::<Record<Spec>>(row, 4)?.into_object(key_of(row)?)))
    })?;
    let mut found = rows.by_ref().take(FEW).collect::<rusqlite::Result<Vec<_>>>()?;
    block_in_place_if(found.len() == FEW, || {
        for row in rows {
            found.push(row?);
        }
        with_placements(connection, filter, params, found)
    })
}

/// The objects that `filter` has selected, with their row ids, completed by their placements.
fn with_placements(
    connection: &Connection,
    filter: &str,
    params: impl Params,
    found: Vec<(i64, Object)>,
) -> rusqlite::Result<Vec<Object>> {
    if found.is_empty() {
        return Ok(Vec::new());
    }
    let (ids, mut objects): (Vec<i64>, Vec<Object>) = found.into_iter().unzip();
    let positions: HashMap<i64, usize> = ids.into_iter().zip(0..).collect();
    let sql =
        format!("SELECT object, member, record FROM placements WHERE object IN (SELECT id FROM objects {filter})");
    let mut statement = connection.prepare_cached(&sql)?;
    let rows = statement.query_map(params, |row| {
        Ok((row.get::<_, i64>(0)?, MemberName(row.get(1)?), from_json::<Placement>(row, 2)?))
    })?;
    for row in rows {
        let (id, member, placement) = row?;
        if let Some(object) = positions.get(&id).and_then(|place| objects.get_mut(*place)) {
            object.placements.insert(member, placement);
        }
    }
    Ok(objects)
}

/// All objects.
pub(super) fn all(connection: &Connection) -> rusqlite::Result<Vec<Object>> {
    objects(connection, "", [])
}

/// All objects of a kind.
pub(super) fn of_kind(connection: &Connection, kind: &str) -> rusqlite::Result<Vec<Object>> {
    objects(connection, OF_KIND, [kind])
}

/// All objects of a read set.
pub(super) fn within(connection: &Connection, read_set: &ReadSet) -> rusqlite::Result<Vec<Object>> {
    let ReadSet { keys, kinds, referring, projects, owned, placed, uncreated } = read_set;
    let mut found = Vec::new();
    for key in keys {
        found.extend(get(connection, key)?);
    }
    for kind in kinds {
        found.extend(of_kind(connection, kind.as_str())?);
    }
    for (kind, name) in referring {
        let filter = "WHERE id IN (SELECT object FROM object_references WHERE kind = ?1 AND name = ?2)";
        found.extend(objects(connection, filter, (kind.as_str(), name.as_str()))?);
    }
    for project in projects {
        found.extend(in_project(connection, project)?);
    }
    for source in owned {
        found.extend(objects(connection, OF_SOURCE, [source.as_str()])?);
    }
    if *placed {
        found.extend(objects(connection, "WHERE id IN (SELECT object FROM placements)", [])?);
    }
    if *uncreated {
        found.extend(objects(connection, "WHERE created = 0", [])?);
    }
    Ok(found)
}

fn in_project(connection: &Connection, project: &ProjectName) -> rusqlite::Result<Vec<Object>> {
    let filter = if project.is_default() { "WHERE project = ?1" } else { IN_OTHER_PROJECT };
    objects(connection, filter, [project.as_str()])
}

/// How many objects there are of each kind.
pub(super) fn counts(connection: &Connection) -> rusqlite::Result<BTreeMap<KindName, u64>> {
    let sql = "SELECT kind, count(*) FROM objects GROUP BY kind";
    let mut statement = connection.prepare_cached(sql)?;
    let counts = statement.query_map([], |row| Ok((KindName(row.get(0)?), row.get::<_, i64>(1)?.cast_unsigned())))?;
    counts.collect()
}

/// The keys of all objects of a kind, or of those in one project, without reading the objects.
pub(super) fn keys(connection: &Connection, kind: &str, project: Option<&ProjectName>) -> rusqlite::Result<Vec<Key>> {
    let Some(project) = project else {
        let sql = format!("SELECT {KEY} FROM objects WHERE kind = ?1 ORDER BY {KEY}");
        return collect_keys(connection.prepare_cached(&sql)?.query_map([kind], key_of)?);
    };
    let sql = format!("SELECT {KEY} FROM objects WHERE kind = ?1 AND project = ?2 ORDER BY {KEY}");
    collect_keys(connection.prepare_cached(&sql)?.query_map((kind, project.as_str()), key_of)?)
}

/// Reads the first few keys directly, and the rest without blocking other tasks.
fn collect_keys(mut rows: impl Iterator<Item = rusqlite::Result<Key>>) -> rusqlite::Result<Vec<Key>> {
    let mut keys = rows.by_ref().take(FEW).collect::<rusqlite::Result<Vec<_>>>()?;
    // A statement that has returned its last row would start again.
    if keys.len() == FEW {
        keys.extend(block_in_place(|| rows.collect::<rusqlite::Result<Vec<_>>>())?);
    }
    Ok(keys)
}

/// The keys of all objects that have a placement on a member.
pub(super) fn placed_on(connection: &Connection, member: &str) -> rusqlite::Result<Vec<Key>> {
    let sql = format!("SELECT {KEY} FROM objects WHERE id IN (SELECT object FROM placements WHERE member = ?1)");
    connection.prepare_cached(&sql)?.query_map([member], key_of)?.collect()
}

/// All objects whose placement on a member needs action.
pub(super) fn due_on(connection: &Connection, member: &str) -> rusqlite::Result<Vec<Object>> {
    let sql = "SELECT 1 FROM placements WHERE member = ?1 AND due = 1 LIMIT 1";
    if !connection.prepare_cached(sql)?.exists([member])? {
        return Ok(Vec::new());
    }
    objects(connection, "WHERE id IN (SELECT object FROM placements WHERE member = ?1 AND due = 1)", [member])
}

/// How many members have a placement that needs action.
pub(super) fn members_at_work(connection: &Connection) -> rusqlite::Result<u32> {
    let sql = "SELECT count(DISTINCT member) FROM placements WHERE due = 1";
    connection.prepare_cached(sql)?.query_row([], |row| row.get(0))
}

/// One object.
pub(super) fn get(connection: &Connection, key: &Key) -> rusqlite::Result<Option<Object>> {
    let Some((record, id)) = record::<Spec>(connection, key)? else { return Ok(None) };
    Ok(Some(Object { placements: placements(connection, id)?, ..record.into_object(key.clone()) }))
}

/// The same, packed.
pub(super) fn get_packed(connection: &Connection, key: &Key) -> rusqlite::Result<Option<PackedObject>> {
    let Some((record, id)) = record::<SpecText>(connection, key)? else { return Ok(None) };
    let mut object = record.into_packed(key.clone());
    object.bare.placements = placements(connection, id)?;
    Ok(Some(object))
}

/// The record of an object, and its row id.
fn record<S>(connection: &Connection, key: &Key) -> rusqlite::Result<Option<(Record<S>, i64)>>
where
    S: for<'a> Deserialize<'a>,
{
    let sql = "SELECT record, id FROM objects WHERE kind = ?1 AND project = ?2 AND name = ?3 AND location = ?4";
    connection.prepare_cached(sql)?.query_row(names(key), |row| Ok((from_json(row, 0)?, row.get(1)?))).optional()
}

fn placements(connection: &Connection, id: i64) -> rusqlite::Result<BTreeMap<MemberName, Placement>> {
    let mut statement = connection.prepare_cached("SELECT member, record FROM placements WHERE object = ?1")?;
    statement.query_map([id], |row| Ok((MemberName(row.get(0)?), from_json(row, 1)?)))?.collect()
}

// In the order of `KEY`. The location of an object without one is empty, because a unique index allows any number of
// NULLs.
fn names(key: &Key) -> (&str, &str, &str, &str) {
    let location = key.location.as_ref().map_or("", MemberName::as_str);
    (key.kind.as_str(), key.project.as_str(), key.name.as_str(), location)
}

/// The row id of an object, which must exist.
fn id_of(connection: &Connection, key: &Key) -> rusqlite::Result<i64> {
    let sql = "SELECT id FROM objects WHERE kind = ?1 AND project = ?2 AND name = ?3 AND location = ?4";
    connection.prepare_cached(sql)?.query_row(names(key), |row| row.get(0))
}

/// Writes what differs between an object before and after.
pub(super) fn put(
    connection: &Connection,
    key: &Key,
    old: Option<&PackedObject>,
    new: Option<&PackedObject>,
) -> rusqlite::Result<()> {
    match (old, new) {
        (None, None) => Ok(()),
        (Some(_), None) => {
            // The placements go with it.
            let id = id_of(connection, key)?;
            connection.prepare_cached("DELETE FROM objects WHERE id = ?1")?.execute([id]).map(drop)
        }
        (None, Some(new)) => {
            let sql = "INSERT INTO objects (kind, project, name, location, source, created, record)
                 VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)";
            let ((kind, project, name, location), (source, created)) = (names(key), indexed(&new.bare));
            let row = (kind, project, name, location, source, created, to_json(&RecordRef::of(new))?);
            let id = connection.prepare_cached(sql)?.insert(row)?;
            put_references(connection, id, &new.bare)?;
            put_placements(connection, id, None, &new.bare)
        }
        (Some(old), Some(new)) => {
            let id = id_of(connection, key)?;
            // Most reports change a placement only.
            if RecordRef::of(old) != RecordRef::of(new) {
                let sql = "UPDATE objects SET record = ?2 WHERE id = ?1";
                connection.prepare_cached(sql)?.execute((id, to_json(&RecordRef::of(new))?))?;
            }
            // Separate statements: SQLite rewrites an index when its columns are named, even if they are unchanged.
            if indexed(&old.bare) != indexed(&new.bare) {
                let (source, created) = indexed(&new.bare);
                let sql = "UPDATE objects SET source = ?2, created = ?3 WHERE id = ?1";
                connection.prepare_cached(sql)?.execute((id, source, created))?;
            }
            if old.bare.references != new.bare.references {
                connection.prepare_cached("DELETE FROM object_references WHERE object = ?1")?.execute([id])?;
                put_references(connection, id, &new.bare)?;
            }
            put_placements(connection, id, Some(&old.bare), &new.bare)
        }
    }
}

/// The indexed columns of an object: the source that owns it, and whether it is created.
fn indexed(object: &Object) -> (Option<&str>, bool) {
    (object.management.source.as_deref(), object.phase == Phase::Created)
}

fn put_references(connection: &Connection, id: i64, object: &Object) -> rusqlite::Result<()> {
    // Two projects may have objects of one name.
    let sql = "INSERT OR IGNORE INTO object_references (kind, name, object) VALUES (?1, ?2, ?3)";
    for key in &object.references {
        connection.prepare_cached(sql)?.execute((key.kind.as_str(), key.name.as_str(), id))?;
    }
    Ok(())
}

fn put_placements(connection: &Connection, id: i64, old: Option<&Object>, new: &Object) -> rusqlite::Result<()> {
    let gone = old.into_iter().flat_map(|old| old.placements.keys());
    for member in gone.filter(|member| !new.placements.contains_key(*member)) {
        let sql = "DELETE FROM placements WHERE object = ?1 AND member = ?2";
        connection.prepare_cached(sql)?.execute((id, member.as_str()))?;
    }
    let (due_before, due) = (old.map(due_members).unwrap_or_default(), due_members(new));
    for (member, placement) in &new.placements {
        let is_due = due.contains(member);
        let is_same = old
            .is_some_and(|old| old.placements.get(member) == Some(placement) && due_before.contains(member) == is_due);
        if !is_same {
            let sql = "INSERT INTO placements (object, member, due, record) VALUES (?1, ?2, ?3, ?4)
                 ON CONFLICT (object, member) DO UPDATE SET due = excluded.due, record = excluded.record";
            connection.prepare_cached(sql)?.execute((id, member.as_str(), is_due, to_json(placement)?))?;
        }
    }
    Ok(())
}

/// The progress of the state: the last entry and the last command.
pub(super) fn applied(connection: &Connection) -> rusqlite::Result<(Option<LogId>, Revision)> {
    let sql = "SELECT idx, term, leader, revision FROM entries ORDER BY idx DESC LIMIT 1";
    let row = connection.prepare_cached(sql)?.query_row([], |row| {
        let number = |column| row.get::<_, i64>(column).map(i64::cast_unsigned);
        Ok((codec::log_id(number(1)?, number(2)?, number(0)?), Revision(number(3)?)))
    });
    Ok(row.optional()?.map_or((None, Revision(0)), |(id, revision)| (Some(id), revision)))
}

/// The last applied entry that is in the audit log: the last one that has changed something.
pub(super) fn last_audited(connection: &Connection) -> rusqlite::Result<Option<LogId>> {
    let sql = "SELECT term, leader, idx FROM entries WHERE hash IS NOT NULL ORDER BY idx DESC LIMIT 1";
    let row = connection.query_row(sql, [], |row| {
        let number = |column| row.get::<_, i64>(column).map(i64::cast_unsigned);
        Ok(codec::log_id(number(0)?, number(1)?, number(2)?))
    });
    row.optional()
}

/// The members of the Raft group.
pub(super) fn membership(connection: &Connection) -> rusqlite::Result<StoredMembership> {
    let row = connection.prepare_cached("SELECT record FROM membership")?.query_row([], |row| from_json(row, 0));
    Ok(row.optional()?.unwrap_or_default())
}

/// Replaces the members of the Raft group.
pub(super) fn put_membership(connection: &Connection, membership: &StoredMembership) -> rusqlite::Result<()> {
    let sql = "INSERT INTO membership (id, record) VALUES (1, ?1) ON CONFLICT DO UPDATE SET record = excluded.record";
    connection.prepare_cached(sql)?.execute([to_json(membership)?]).map(drop)
}

#[cfg(test)]
mod tests {
    use rusqlite::StatementStatus;

    use super::*;
    use crate::disk;
    use crate::machine::FORMAT;

    #[test]
    fn a_filter_uses_an_index_and_is_compiled_once() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("state.db");
        let writer = disk::open_writer(&path, &FORMAT).expect("it opens");
        let reader = disk::open_reader(&path).expect("it opens");
        for filter in [OF_KIND, OF_SOURCE, IN_OTHER_PROJECT] {
            let sql = select(filter);
            for connection in [&writer, &reader] {
                for value in ["one", "other"] {
                    assert_eq!(objects(connection, filter, [value]), Ok(Vec::new()));
                }
                let statement = connection.prepare_cached(&sql).expect("it is kept");
                let counts = [StatementStatus::Run, StatementStatus::RePrepare].map(|it| statement.get_status(it));
                assert_eq!(counts, [2, 0], "{filter}");
                let explain = format!("EXPLAIN QUERY PLAN {sql}");
                let plan: String = connection.query_row(&explain, ["one"], |row| row.get(3)).expect("a plan");
                assert!(plan.starts_with("SEARCH objects USING INDEX"), "{filter}: {plan}");
            }
        }
    }
}
