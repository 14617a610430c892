//! The file of a log without a running store.

use std::path::Path;

use super::{FILE, FORMAT, PURGED, VOTE, claim, load, read_entries};
use crate::model::MemberId;
use crate::store::disk;
use crate::store::error::StoreError;
use crate::store::raft::codec;
use crate::store::raft::types::{LogId, RaftEntry, Vote};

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

/// Creates the empty log of a member whose state has applied `last`.
pub fn create(dir: &Path, member: MemberId, last: LogId) -> Result<(), StoreError> {
    let path = dir.join(FILE);
    let connection = disk::open_writer(&path, &FORMAT)?;
    claim(&connection, dir, &path, member)?;
    let vote = serde_json::to_vec(&Vote::new(last.leader_id.term, last.leader_id.node_id));
    let vote = vote.map_err(std::io::Error::other).map_err(disk::disk("write", &path))?;
    let mut purged = Vec::new();
    codec::write_log_id(&last, &mut purged);
    let sql = "INSERT INTO meta (name, value) VALUES (?1, ?2), (?3, ?4)";
    let written = connection.execute(sql, (VOTE, vote, PURGED, purged));
    written.map(drop).map_err(|error| disk::refused("write", &path, error))
}
