//! The file of a log without a running store.

use std::io;
use std::path::Path;

use rusqlite::Connection;

use super::{COMMITTED, FILE, FORMAT, PURGED, VOTE, claim, load, read_entries};
use crate::disk;
use crate::error::StoreError;
use crate::raft::codec;
use crate::raft::types::{LogId, RaftEntry, Vote};
use seedbed_model::MemberId;

/// The entries that continue a state which has applied `last`, committed or not.
pub fn entries_after(dir: &Path, last: Option<LogId>) -> Result<Vec<RaftEntry>, StoreError> {
    let (path, from) = (dir.join(FILE), last.map_or(0, |id| id.index + 1));
    let entries = read_entries(&disk::open_reader(&path)?, from, i64::MAX.cast_unsigned());
    let numbered = entries.map_err(disk::disk("read", &path))?.into_iter().zip(from..);
    // A snapshot may have replaced entries that are still in the file.
    let continuing = numbered.take_while(|(entry, index)| entry.log_id.index == *index && Some(entry.log_id) > last);
    Ok(continuing.map(|(entry, _)| entry).collect())
}

/// Whether the log has an entry or a vote that is later than `last`.
pub fn is_ahead_of(dir: &Path, last: LogId) -> Result<bool, StoreError> {
    let path = dir.join(FILE);
    let own = load(&disk::open_reader(&path)?, &path)?;
    let leader = (last.leader_id.term, last.leader_id.node_id);
    let has_voted_since = own.vote.is_some_and(|vote| (vote.leader_id.term, vote.leader_id.node_id) > leader);
    Ok(has_voted_since || own.last() > Some(last))
}

/// The part of a log after a state.
pub struct LogTail {
    /// The last entry of the state.
    pub purged: Option<LogId>,
    /// The last entry that is known to be committed.
    pub committed: Option<LogId>,
    /// The entries after the state.
    pub entries: Vec<RaftEntry>,
}

/// Creates the empty log of a member whose state has applied `last`.
pub fn create(dir: &Path, member: MemberId, last: LogId) -> Result<(), StoreError> {
    let vote = Vote::new(last.leader_id.term, last.leader_id.node_id);
    write(dir, member, Some(vote), &LogTail { purged: Some(last), committed: None, entries: Vec::new() })
}

/// Creates a log in `to` with these entries, and with the vote of the log in `from`.
pub fn continue_in(from: &Path, to: &Path, member: MemberId, tail: &LogTail) -> Result<(), StoreError> {
    let path = from.join(FILE);
    write(to, member, load(&disk::open_reader(&path)?, &path)?.vote, tail)
}

fn write(dir: &Path, member: MemberId, vote: Option<Vote>, tail: &LogTail) -> Result<(), StoreError> {
    let path = dir.join(FILE);
    let mut connection = disk::open_writer(&path, &FORMAT)?;
    claim(&connection, dir, &path, member)?;
    insert(&mut connection, vote, tail).map_err(|error| disk::refused("write", &path, error))
}

fn insert(connection: &mut Connection, vote: Option<Vote>, tail: &LogTail) -> rusqlite::Result<()> {
    let unwritable = |error: io::Error| rusqlite::Error::ToSqlConversionFailure(Box::new(error));
    let id_bytes = |id: LogId| {
        let mut bytes = Vec::new();
        codec::write_log_id(&id, &mut bytes);
        bytes
    };
    let vote = vote.map(|vote| serde_json::to_vec(&vote)).transpose().map_err(|error| unwritable(error.into()))?;
    let transaction = connection.transaction()?;
    for (name, value) in [(VOTE, vote), (PURGED, tail.purged.map(id_bytes)), (COMMITTED, tail.committed.map(id_bytes))]
    {
        transaction.execute("INSERT INTO meta (name, value) SELECT ?1, ?2 WHERE ?2 IS NOT NULL", (name, value))?;
    }
    for entry in &tail.entries {
        let mut bytes = Vec::new();
        codec::write_entry(entry, &mut bytes).map_err(unwritable)?;
        transaction
            .execute("INSERT INTO log (idx, entry) VALUES (?1, ?2)", (entry.log_id.index.cast_signed(), bytes))?;
    }
    transaction.commit()
}
