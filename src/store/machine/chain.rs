//! The audit log in the table of entries. It is a hash chain, so that a changed or missing entry is detected.

use data_encoding::HEXLOWER;
use rusqlite::{Connection, OptionalExtension, Row};
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::rows;
use seedbed_model::{AuditCheck, AuditEntry, BrokenEntry, ChainedEntry, Key, Revision, decode, format_0};

/// SHA-256 of the previous hash, the index of the entry, and its text.
pub(super) type Hash = [u8; 32];

/// One entry as it is stored.
pub(super) type ChainEntry = (String, Hash);

/// A query of the audit log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AuditQuery {
    /// Only entries that touch this object, as a [`Key`](seedbed_model::Key) is written.
    pub key: Option<String>,
    /// Only entries that were made at this moment or later, in milliseconds since 1970.
    pub since_ms: Option<i64>,
    /// How many of the newest entries; 0 for all.
    pub limit: usize,
}

/// The hash from which the next entry continues.
pub(super) fn head(connection: &Connection) -> rusqlite::Result<Hash> {
    let sql = "SELECT hash FROM entries WHERE hash IS NOT NULL ORDER BY idx DESC LIMIT 1";
    match connection.query_row(sql, [], |row| row.get(0)).optional()? {
        Some(hash) => Ok(hash),
        None => anchor(connection),
    }
}

/// Adds an entry to the chain.
pub(super) fn link(before: &Hash, revision: Revision, entry: &AuditEntry) -> Result<ChainEntry, serde_json::Error> {
    let text = serde_json::to_string(entry)?;
    let hash = hashed(before, revision, &text);
    Ok((text, hash))
}

fn hashed(before: &Hash, revision: Revision, text: &str) -> Hash {
    let hash = Sha256::new().chain_update(before).chain_update(revision.0.to_le_bytes()).chain_update(text);
    hash.finalize().into()
}

fn anchor(connection: &Connection) -> rusqlite::Result<Hash> {
    let anchor = connection.query_row("SELECT hash FROM audit_anchor", [], |row| row.get(0)).optional()?;
    Ok(anchor.unwrap_or_default())
}

/// Stores the hash of the last entry that is about to be dropped.
pub(super) fn drop_before(connection: &Connection, index: u64) -> rusqlite::Result<()> {
    let sql = "INSERT OR REPLACE INTO audit_anchor (id, hash)
         SELECT 1, hash FROM entries WHERE idx < ?1 AND hash IS NOT NULL ORDER BY idx DESC LIMIT 1";
    connection.prepare_cached(sql)?.execute([index.cast_signed()]).map(drop)
}

/// The entries that match the query, the newest first.
pub(super) fn list(connection: &Connection, query: &AuditQuery) -> rusqlite::Result<Vec<ChainedEntry>> {
    let mut found = Vec::new();
    let spellings = query.key.as_deref().map(spellings);
    // Only entries whose text has the key are parsed; each entry has a quote.
    let quoted = |keys: &[String; 3]| keys.each_ref().map(|key| Value::from(key.as_str()).to_string());
    let parts = spellings.as_ref().map_or_else(|| ["\""; 3].map(str::to_owned), quoted);
    let sql = "SELECT idx, audit, hash FROM entries
        WHERE instr(audit, ?1) > 0 OR instr(audit, ?2) > 0 OR instr(audit, ?3) > 0 ORDER BY idx DESC";
    let mut statement = connection.prepare_cached(sql)?;
    let mut rows = statement.query(parts)?;
    while let Some(row) = rows.next()? {
        let (revision, text, hash) = stored(row)?;
        // An entry that cannot be parsed was tampered with; the check reports it.
        let Ok(entry) = decode::text::<AuditEntry>(&text) else { continue };
        let is_of = |keys: &[String; 3]| entry.what.iter().any(|change| keys.contains(&change.key));
        let is_new = |since: i64| entry.at.0 >= since;
        if spellings.as_ref().is_none_or(is_of) && query.since_ms.is_none_or(is_new) {
            found.push(ChainedEntry { revision, entry, hash: HEXLOWER.encode(&hash) });
        }
        if found.len() == query.limit && query.limit > 0 {
            break;
        }
    }
    Ok(found)
}

/// A key as it was given, as it is written today, and as entries of format 0 have it.
fn spellings(text: &str) -> [String; 3] {
    let given = || text.to_owned();
    text.parse::<Key>()
        .map_or_else(|_| [given(), given(), given()], |key| [given(), key.to_string(), format_0::key_text(&key)])
}

/// The next entries after `after`, the oldest first.
pub(super) fn next(connection: &Connection, after: Revision, limit: usize) -> rusqlite::Result<Vec<ChainedEntry>> {
    let sql = "SELECT idx, audit, hash FROM entries WHERE audit IS NOT NULL AND idx > ?1 ORDER BY idx LIMIT ?2";
    let mut statement = connection.prepare_cached(sql)?;
    let bounds = [after.0.cast_signed(), i64::try_from(limit).unwrap_or(i64::MAX)];
    let mut rows = statement.query(bounds)?;
    let mut found = Vec::new();
    while let Some(row) = rows.next()? {
        let (revision, text, hash) = stored(row)?;
        // An entry that cannot be parsed was tampered with; the check reports it.
        let Ok(entry) = decode::text::<AuditEntry>(&text) else { continue };
        found.push(ChainedEntry { revision, entry, hash: HEXLOWER.encode(&hash) });
    }
    Ok(found)
}

fn stored(row: &Row<'_>) -> rusqlite::Result<(Revision, String, Vec<u8>)> {
    let text = String::from_utf8_lossy(row.get_ref(1)?.as_bytes_or_null()?.unwrap_or_default()).into_owned();
    let hash = row.get_ref(2)?.as_bytes_or_null()?.unwrap_or_default().to_vec();
    Ok((Revision(row.get::<_, i64>(0)?.cast_unsigned()), text, hash))
}

/// Verifies the whole chain. The entries from `from` to `to` are also hashed separately.
pub(super) fn check(connection: &Connection, from: Revision, to: Revision) -> rusqlite::Result<AuditCheck> {
    let mut walk = Walk { hash: anchor(connection)?, ..Walk::default() };
    let sql = "SELECT idx, audit, hash FROM entries WHERE audit IS NOT NULL OR hash IS NOT NULL ORDER BY idx";
    let mut statement = connection.prepare(sql)?;
    let mut rows = statement.query([])?;
    let (mut digest, mut compared) = (Hash::default(), 0);
    while let Some(row) = rows.next()? {
        let (revision, text, hash) = stored(row)?;
        walk.step(revision, &text, &hash);
        if (from..=to).contains(&revision) {
            digest = hashed(&digest, revision, &text);
            compared += 1;
        }
    }
    let Walk { hash, entries, first, last, broken } = walk;
    let (_, applied) = rows::applied(connection)?;
    Ok(AuditCheck {
        applied,
        entries,
        first,
        last,
        head: HEXLOWER.encode(&hash),
        broken,
        digest: HEXLOWER.encode(&digest),
        compared,
    })
}

#[derive(Default)]
struct Walk {
    hash: Hash,
    entries: u64,
    first: Revision,
    last: Revision,
    broken: Option<BrokenEntry>,
}

impl Walk {
    fn step(&mut self, revision: Revision, text: &str, hash: &[u8]) {
        if self.entries == 0 {
            self.first = revision;
        }
        self.entries += 1;
        self.last = revision;
        let wanted = hashed(&self.hash, revision, text);
        if self.broken.is_none() && wanted != *hash {
            let why = match (text.is_empty(), hash.is_empty()) {
                (true, _) => "its text is missing",
                (_, true) => "its hash is missing",
                _ => "its text, its hash or the entry before it has been changed",
            };
            self.broken = Some(BrokenEntry { revision, why: why.to_owned() });
        }
        // Continues from the stored hash, so that an entry is reported for its own sake, and not for one before it.
        self.hash = hash.try_into().unwrap_or(wanted);
    }
}
