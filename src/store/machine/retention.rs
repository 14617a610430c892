//! The limit in bytes for the table of entries. Beyond it, the oldest entries lose their audit text and their changed keys.
//! Their receipts stay, because a retry must have the same effect on every member.

use rusqlite::Connection;

use super::{chain, changes, receipts, rows};
use crate::raft::types::common_level;
use seedbed_model::Level;

/// The limit for the texts of all entries together.
const BYTES_MAX: u64 = 32 << 20;
/// A member of an earlier level would read a trimmed entry in a snapshot as one that has changed nothing.
const TRIMS_FROM: Level = Level(2);
/// The bytes that trimming a row frees: the brackets of `changed` stay.
const TEXT_BYTES: &str = "ifnull(octet_length(audit), 0) + ifnull(octet_length(changed) - 2, 0)";

/// The size of the texts in the table. It depends only on the log, however the entries are batched.
#[derive(Clone, Copy, Default)]
pub(super) struct EntryTexts {
    bytes: u64,
    /// No entry before this one has a text.
    oldest: u64,
}

impl EntryTexts {
    /// Measures them after a start or a snapshot.
    pub(super) fn load(connection: &Connection) -> rusqlite::Result<Self> {
        Ok(Self { bytes: bytes_before(connection, i64::MAX.cast_unsigned())?, oldest: 0 })
    }

    /// Deletes the rows that expire while the log goes from the entry `first` to the entry `last`.
    pub(super) fn expire(&mut self, connection: &Connection, first: u64, last: u64) -> rusqlite::Result<()> {
        let Some(kept) = receipts::expiring(connection, first, last)? else { return Ok(()) };
        self.bytes = self.bytes.saturating_sub(bytes_before(connection, kept)?);
        chain::drop_before(connection, kept)?;
        connection.prepare_cached("DELETE FROM entries WHERE idx < ?1")?.execute([kept.cast_signed()]).map(drop)
    }

    /// Counts the texts of the new entry `index`, and trims older ones to make room.
    pub(super) fn add(
        &mut self,
        connection: &Connection,
        index: u64,
        (audit, changed): (Option<&str>, Option<&str>),
    ) -> rusqlite::Result<()> {
        // An upgrade deletes nothing: texts above the limit only give way to new ones.
        let allowed = self.bytes.max(BYTES_MAX);
        self.bytes +=
            (audit.map_or(0, str::len) + changed.map_or(0, |keys| keys.len() - changes::TRIMMED.len())) as u64;
        if self.bytes <= allowed || !may_trim(connection)? {
            return Ok(());
        }
        let (from, mut has_hash) = (self.oldest, false);
        let sql = format!(
            "SELECT idx, {TEXT_BYTES}, hash IS NOT NULL FROM entries WHERE idx >= ?1 AND idx < ?2 ORDER BY idx"
        );
        let mut statement = connection.prepare_cached(&sql)?;
        let mut older = statement.query([from, index].map(u64::cast_signed))?;
        while self.bytes > allowed
            && let Some(row) = older.next()?
        {
            self.oldest = row.get::<_, i64>(0)?.cast_unsigned() + 1;
            self.bytes = self.bytes.saturating_sub(row.get::<_, i64>(1)?.cast_unsigned());
            has_hash |= row.get::<_, bool>(2)?;
        }
        drop(older);
        if has_hash {
            chain::drop_before(connection, self.oldest)?;
        }
        let sql = "UPDATE entries SET audit = NULL, hash = NULL, changed = iif(changed IS NULL, NULL, ?3)
             WHERE idx >= ?1 AND idx < ?2";
        let trimmed = (from.cast_signed(), self.oldest.cast_signed(), changes::TRIMMED);
        connection.prepare_cached(sql)?.execute(trimmed).map(drop)
    }
}

fn bytes_before(connection: &Connection, index: u64) -> rusqlite::Result<u64> {
    let sql = format!("SELECT ifnull(sum({TEXT_BYTES}), 0) FROM entries WHERE idx < ?1");
    connection.prepare_cached(&sql)?.query_row([index.cast_signed()], |row| row.get(0)).map(i64::cast_unsigned)
}

fn may_trim(connection: &Connection) -> rusqlite::Result<bool> {
    Ok(common_level(rows::membership(connection)?.membership().nodes().map(|(_, node)| node)) >= TRIMS_FROM)
}
