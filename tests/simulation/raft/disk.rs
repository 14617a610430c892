//! The disk of a member: as slow as the faults make it, and what is on it after a power cut.

use std::fs::{self, File};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rusqlite::Connection;
use seedbed_kinds::Rng;
use seedbed_store::BlockingIo;

use super::bugs::Flaw;
use crate::rng::Seeded;

/// How long a healthy disk takes at most, in milliseconds.
const FAST_MS: u64 = 2;

/// What the log and the state write into before they fold it into their files.
const LOG_WAL: &str = "raft-log.db-wal";
const STATE_WAL: &str = "state.db-wal";
const STATE: &str = "state.db";

/// How slow a disk is.
pub struct Disk {
    dice: Mutex<Seeded>,
    ms_max: AtomicU64,
}

impl Disk {
    pub fn new(dice: Seeded) -> Arc<Self> {
        Arc::new(Self { dice: Mutex::new(dice), ms_max: AtomicU64::new(FAST_MS) })
    }

    /// Makes each access take up to this long; a healthy time for `None`.
    pub fn slow_down(&self, ms_max: Option<u64>) {
        self.ms_max.store(ms_max.unwrap_or(FAST_MS), Ordering::Relaxed);
    }

    /// The way in which the store uses it.
    pub fn io(self: &Arc<Self>) -> BlockingIo {
        let disk = Arc::clone(self);
        BlockingIo::Tasks(Arc::new(move || {
            let ms_max = disk.ms_max.load(Ordering::Relaxed);
            Duration::from_millis(disk.dice.lock().expect("one thread").below(ms_max))
        }))
    }
}

/// Copies what is on a disk when the power fails. The log is synced at each write, and what had not been written yet never
/// comes here; the state is not, so that any part of what it wrote last may be missing.
pub fn after_power_cut(from: &Path, to: &Path, dice: &mut Seeded, flaw: Flaw) {
    fs::create_dir(to).expect("a directory");
    if flaw == Flaw::DiskIsLost {
        return;
    }
    for entry in fs::read_dir(from).expect("the files of a member") {
        let name = entry.expect("a file").file_name();
        let text = name.to_string_lossy();
        if text != "lock" && !text.ends_with("-shm") {
            fs::copy(from.join(&name), to.join(&name)).expect("it is copied");
        }
    }
    cut_short(&to.join(STATE_WAL), dice);
    match flaw {
        Flaw::LogIsNotSynced => cut_short(&to.join(LOG_WAL), dice),
        Flaw::AppliedIsForgotten => forget_applied(&to.join(STATE)),
        _ => {}
    }
}

fn cut_short(file: &Path, dice: &mut Seeded) {
    let Ok(file) = File::options().write(true).open(file) else { return };
    let length = file.metadata().expect("its length").len();
    // A process that was only killed loses nothing.
    if dice.percent(60) {
        file.set_len(dice.below(length + 1)).expect("it is cut short");
    }
}

/// The state stays, and how far it is goes back.
fn forget_applied(state: &Path) {
    let state = Connection::open(state).expect("the state");
    let last = "SELECT idx FROM entries ORDER BY idx DESC LIMIT 3";
    // A state that was cut down to nothing has no tables.
    let _none = state.execute(&format!("DELETE FROM entries WHERE idx IN ({last})"), []);
}

/// All that a member has written into its state and its log, but for how it was batched: two members must have the same.
pub fn rows(dir: &Path) -> Vec<String> {
    let entries = "SELECT idx, term, leader, revision, hex(request), reply, audit, hex(hash), changed FROM entries
         WHERE request IS NOT NULL OR changed IS NOT NULL ORDER BY idx";
    let connection = Connection::open(dir.join(STATE)).expect("the state");
    let mut statement = connection.prepare(entries).expect("the table of entries");
    let columns = statement.column_count();
    let row = |row: &rusqlite::Row<'_>| {
        let values = (0..columns).map(|column| row.get::<_, rusqlite::types::Value>(column));
        Ok(format!("{:?}", values.collect::<rusqlite::Result<Vec<_>>>()?))
    };
    let rows = statement.query_map([], row).expect("rows");
    rows.collect::<rusqlite::Result<_>>().expect("rows that can be read")
}
