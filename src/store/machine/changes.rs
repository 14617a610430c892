//! The objects that have changed since an entry. Their keys are a column in the table of entries: a commit needs no
//! extra page for them, and they are kept as long as the entries.

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::Connection;

use super::{receipts, rows};
use crate::block_in_place::{FEW, block_in_place_if};
use seedbed_model::{Key, Object, Revision};

/// Replaces the keys of an entry that was [trimmed](super::retention). An entry without changes has none at all.
pub(super) const TRIMMED: &str = "[]";

/// The changes of the state since an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangesSince {
    /// The revision that they lead to.
    pub revision: Revision,
    /// Each changed object, as it is now; `None` where it was removed.
    pub objects: BTreeMap<Key, Option<Object>>,
}

/// The stored form of the objects that an entry has changed: their keys, or `None` when there are none.
pub(super) fn written<'a>(changed: impl Iterator<Item = &'a Key>) -> Result<Option<String>, serde_json::Error> {
    let keys: Vec<&Key> = changed.collect();
    (!keys.is_empty()).then(|| serde_json::to_string(&keys)).transpose()
}

/// The wanted changes of the entries after `after`; `None` when some of these entries are no longer kept.
pub(super) fn since(
    connection: &Connection,
    after: Revision,
    is_wanted: &dyn Fn(&Key) -> bool,
) -> rusqlite::Result<Option<ChangesSince>> {
    let (applied, revision) = rows::applied(connection)?;
    if after.0.saturating_add(1) < receipts::oldest_kept(applied.map_or(0, |id| id.index)) {
        return Ok(None);
    }
    let Some(mut keys) = keys(connection, after)? else { return Ok(None) };
    keys.retain(is_wanted);
    let read = |key: Key| rows::get(connection, &key).map(|object| (key, object));
    let objects = block_in_place_if(keys.len() >= FEW, || keys.into_iter().map(read).collect::<rusqlite::Result<_>>())?;
    Ok(Some(ChangesSince { revision, objects }))
}

fn keys(connection: &Connection, after: Revision) -> rusqlite::Result<Option<BTreeSet<Key>>> {
    let sql = "SELECT changed FROM entries WHERE idx > ?1 AND changed IS NOT NULL";
    let mut statement = connection.prepare_cached(sql)?;
    let mut rows = statement.query([after.0.cast_signed()])?;
    let mut keys = BTreeSet::new();
    while let Some(row) = rows.next()? {
        if row.get_ref(0)?.as_str()? == TRIMMED {
            return Ok(None);
        }
        keys.extend(rows::from_json::<Vec<Key>>(row, 0)?);
    }
    Ok(Some(keys))
}
