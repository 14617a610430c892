//! The worker that owns the log's file.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use openraft::storage::IOFlushed;
use rusqlite::{Connection, Transaction, TransactionBehavior};
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::blocking::Worker;
use crate::failure::FatalFailure;
use crate::raft::types::Config;
use crate::reserve::{self, SpaceNeed};

/// How long the commit index may stay unwritten.
const COMMITTED_LAG_MAX: Duration = Duration::from_millis(50);

/// One change of the file.
pub(super) enum Op {
    Append {
        rows: Vec<(u64, Vec<u8>)>,
        callback: IOFlushed<Config>,
    },
    Meta {
        name: &'static str,
        value: Vec<u8>,
        done: oneshot::Sender<io::Result<()>>,
    },
    Truncate {
        from: u64,
        done: oneshot::Sender<io::Result<()>>,
    },
    Purge {
        upto: u64,
        name: &'static str,
        value: Vec<u8>,
        done: oneshot::Sender<io::Result<()>>,
    },
    /// The new commit index. No caller waits for it: it is written within [`COMMITTED_LAG_MAX`].
    Committed {
        name: &'static str,
        value: Vec<u8>,
    },
    /// Writes everything that is still pending.
    Sync {
        done: oneshot::Sender<io::Result<()>>,
    },
    Stop,
}

/// A commit index that is not on disk yet, and its deadline.
struct Committed {
    name: &'static str,
    value: Vec<u8>,
    due: Instant,
}

pub(super) struct LogWriter {
    connection: Connection,
    path: PathBuf,
    failure: FatalFailure,
    flushed: Box<dyn Fn(u64) + Send>,
    committed: Option<Committed>,
    is_broken: bool,
}

impl LogWriter {
    pub(super) fn new(
        connection: Connection,
        path: PathBuf,
        failure: FatalFailure,
        flushed: Box<dyn Fn(u64) + Send>,
    ) -> Self {
        Self { connection, path, failure, flushed, committed: None, is_broken: false }
    }

    /// Takes the newest commit index out of the batch. Its deadline is that of the oldest one that is not on disk yet.
    fn note_committed(&mut self, batch: &mut Vec<Op>) {
        for op in batch.extract_if(.., |op| matches!(op, Op::Committed { .. })) {
            let Op::Committed { name, value } = op else { continue };
            let due = self.committed.as_ref().map_or_else(|| Instant::now() + COMMITTED_LAG_MAX, |older| older.due);
            self.committed = Some(Committed { name, value, due });
        }
    }

    fn commit(&mut self, batch: &[Op]) -> Result<(), String> {
        // It would add a page to each append.
        let may_wait = batch.iter().all(|op| matches!(op, Op::Append { .. }));
        let committed = self.committed.take_if(|committed| !may_wait || committed.due <= Instant::now());
        // After a failed sync the content of the disk is unknown: a retry could acknowledge entries that are not there.
        if self.is_broken {
            return Err("the log has failed before".to_owned());
        }
        if let Some(dir) = self.path.parent() {
            reserve::release_if_full(dir, SpaceNeed::Write);
        }
        let write = |connection: &mut Connection| {
            let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
            batch.iter().try_for_each(|op| execute(&transaction, op))?;
            if let Some(Committed { name, value, .. }) = &committed {
                save(&transaction, name, value)?;
            }
            transaction.commit()
        };
        write(&mut self.connection).map_err(|error| {
            self.is_broken = true;
            self.failure.stop("write the log", &self.path, error).to_string()
        })
    }

    fn answer(&self, op: Op, result: &Result<(), String>) {
        let result = result.clone().map_err(io::Error::other);
        match op {
            Op::Append { rows, callback } => {
                if let (Ok(()), Some((index, _))) = (&result, rows.last()) {
                    (self.flushed)(*index);
                }
                callback.io_completed(result);
            }
            // The caller may have timed out; the change is made all the same.
            Op::Meta { done, .. } | Op::Truncate { done, .. } | Op::Purge { done, .. } | Op::Sync { done } => {
                let _gone = done.send(result);
            }
            Op::Committed { .. } | Op::Stop => {}
        }
    }
}

impl Worker for LogWriter {
    type Job = Op;

    /// Commits all of it as one transaction.
    fn work(&mut self, mut batch: Vec<Op>) -> bool {
        self.note_committed(&mut batch);
        let is_due = self.due().is_some_and(|due| due <= Instant::now());
        if batch.is_empty() && !is_due {
            return true;
        }
        let stops = batch.iter().any(|op| matches!(op, Op::Stop));
        let result = self.commit(&batch);
        for op in batch {
            self.answer(op, &result);
        }
        !stops
    }

    /// When it is time to write the committed index.
    fn due(&self) -> Option<Instant> {
        self.committed.as_ref().map(|committed| committed.due)
    }
}

fn execute(transaction: &Transaction<'_>, op: &Op) -> rusqlite::Result<()> {
    match op {
        Op::Append { rows, .. } => {
            let mut insert = transaction.prepare_cached("INSERT INTO log (idx, entry) VALUES (?1, ?2)")?;
            rows.iter().try_for_each(|(index, entry)| insert.execute((index.cast_signed(), entry)).map(drop))
        }
        Op::Meta { name, value, .. } => save(transaction, name, value),
        Op::Truncate { from, .. } => {
            transaction.execute("DELETE FROM log WHERE idx >= ?1", [from.cast_signed()]).map(drop)
        }
        Op::Purge { upto, name, value, .. } => {
            transaction.execute("DELETE FROM log WHERE idx <= ?1", [upto.cast_signed()])?;
            save(transaction, name, value)
        }
        Op::Committed { .. } | Op::Sync { .. } | Op::Stop => Ok(()),
    }
}

fn save(transaction: &Transaction<'_>, name: &str, value: &[u8]) -> rusqlite::Result<()> {
    let sql = "INSERT INTO meta (name, value) VALUES (?1, ?2) ON CONFLICT (name) DO UPDATE SET value = excluded.value";
    transaction.prepare_cached(sql)?.execute((name, value)).map(drop)
}
