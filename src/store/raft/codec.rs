//! The format of commands and log entries, on disk and between members. Golden files pin it, because members of
//! different versions read each other's entries.
//!
//! The first byte of a command is its level. The format of a command, and what applying it does, change only with a new
//! [`Level::NEWEST`]: entries of older levels are read and applied as before, and `golden/history-N.jsonl` replays
//! them. No member proposes a command of level 0: that is a [`ConvertedCommand`].

use std::io;

use bytes::Bytes;
use openraft::entry::EntryPayload;
use openraft::impls::leader_id_adv::LeaderId;
use serde::{Deserialize, Serialize};

use super::types::{LogId, Proposal, RaftEntry};
use crate::error::StoreError;
use seedbed_model::{AuditEntry, Command, Level};

/// The first byte of every entry.
const ENTRY_VERSION: u8 = 1;
/// Version, kind, term, leader and index.
const ENTRY_HEAD_BYTES: usize = 2 + 3 * 8;
/// The largest size of a command. A larger one would delay the heartbeats behind it.
pub const COMMAND_BYTES_MAX: usize = 8 << 20;

/// Encodes a command for the log: the byte of its level, then JSON.
pub fn propose(command: Command, level: Level) -> Result<Proposal, StoreError> {
    let unwritable = |_| StoreError::Message { detail: format!("level {level} has no byte") };
    let mut bytes = vec![u8::try_from(level.0).map_err(unwritable)?];
    serde_json::to_writer(&mut bytes, &command).map_err(|error| StoreError::Message { detail: error.to_string() })?;
    if bytes.len() > COMMAND_BYTES_MAX {
        return Err(StoreError::TooLarge { bytes: bytes.len(), bytes_max: COMMAND_BYTES_MAX });
    }
    Ok(Proposal::parsed(bytes.into(), command))
}

/// Reads a command of a level up to `newest`. A later level is an error: a member that skipped the command would have a
/// different state from the others.
pub fn read_command(bytes: &[u8], newest: Level) -> Result<Command, String> {
    let (level, json) = bytes.split_first().ok_or("a command is empty")?;
    let level = Level(u64::from(*level));
    if !(Level::OLDEST..=newest).contains(&level) {
        return Err(format!("a command has level {level}, but this seedbed supports only {newest}: upgrade it"));
    }
    serde_json::from_slice(json).map_err(|error| format!("a command: {error}"))
}

/// A command of format 0 that was in the log and not applied when the database was converted.
#[derive(Serialize, Deserialize)]
pub struct ConvertedCommand {
    /// The command with the same effect at level 1.
    pub command: Command,
    /// What format 0 wrote to the audit log for it.
    pub audit: Option<AuditEntry>,
}

/// The first byte of a [`ConvertedCommand`].
const CONVERTED: u8 = 0;

/// Encodes a converted command for the log.
pub fn propose_converted(converted: &ConvertedCommand) -> Result<Proposal, serde_json::Error> {
    let mut bytes = vec![CONVERTED];
    serde_json::to_writer(&mut bytes, converted)?;
    Ok(bytes.into())
}

/// Reads a converted command; `None` for a command of any level.
pub fn read_converted(bytes: &[u8]) -> Result<Option<ConvertedCommand>, String> {
    let converted = bytes.strip_prefix(&[CONVERTED]).map(serde_json::from_slice).transpose();
    converted.map_err(|error| format!("a converted command: {error}"))
}

/// Checks that a command from another member can be read: the log must not get commands that members cannot read.
/// `common` is the level that all of them speak.
pub fn propose_bytes(bytes: Bytes, common: Level) -> Result<Proposal, String> {
    let command = read_command(&bytes, common)?;
    Ok(Proposal::parsed(bytes, command))
}

/// The kinds of entries.
const BLANK: u8 = 0;
const COMMAND: u8 = 1;
const MEMBERSHIP: u8 = 2;

/// Appends an entry to `out`: version, kind, term, leader and index, then its payload.
pub fn write_entry(entry: &RaftEntry, out: &mut Vec<u8>) -> io::Result<()> {
    let (kind, body): (u8, Bytes) = match &entry.payload {
        EntryPayload::Blank => (BLANK, Bytes::new()),
        EntryPayload::Normal(proposal) => (COMMAND, proposal.bytes.clone()),
        EntryPayload::Membership(membership) => (MEMBERSHIP, serde_json::to_vec(membership)?.into()),
    };
    out.reserve(ENTRY_HEAD_BYTES + body.len());
    out.extend([ENTRY_VERSION, kind]);
    write_log_id(&entry.log_id, out);
    out.extend_from_slice(&body);
    Ok(())
}

/// Reads what [`write_entry`] wrote.
pub fn read_entry(bytes: &Bytes) -> io::Result<RaftEntry> {
    if bytes.len() < ENTRY_HEAD_BYTES || bytes[0] != ENTRY_VERSION {
        return Err(unreadable("a log entry has a format that this seedbed does not know: upgrade it"));
    }
    let log_id = read_log_id(&bytes[2..ENTRY_HEAD_BYTES])?;
    let body = bytes.slice(ENTRY_HEAD_BYTES..);
    let payload = match bytes[1] {
        BLANK => EntryPayload::Blank,
        COMMAND => EntryPayload::Normal(Proposal::unparsed(body)),
        MEMBERSHIP => EntryPayload::Membership(serde_json::from_slice(&body)?),
        _ => return Err(unreadable("a log entry carries something that this seedbed does not know: upgrade it")),
    };
    Ok(RaftEntry { log_id, payload })
}

pub fn write_log_id(id: &LogId, out: &mut Vec<u8>) {
    for number in [id.leader_id.term, id.leader_id.node_id, id.index] {
        out.extend_from_slice(&number.to_le_bytes());
    }
}

pub fn read_log_id(bytes: &[u8]) -> io::Result<LogId> {
    let number = |at: usize| -> io::Result<u64> {
        let eight = bytes.get(at..at + 8).and_then(|slice| slice.try_into().ok());
        eight.map(u64::from_le_bytes).ok_or_else(|| unreadable("a log id is cut short"))
    };
    Ok(log_id(number(0)?, number(8)?, number(16)?))
}

/// The id of an entry.
pub fn log_id(term: u64, leader: u64, index: u64) -> LogId {
    LogId { leader_id: LeaderId { term, node_id: leader }, index }
}

pub fn unreadable(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what.to_owned())
}
