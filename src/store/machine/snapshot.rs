//! Snapshots: whole copies of the state as files, found again after a restart.
//!
//! A snapshot is on disk under its final name before openraft learns of it. openraft then purges the log up to it. If a
//! power cut rolls the live state back behind that entry, the state is restored from the snapshot.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use rusqlite::Connection;
use rusqlite::backup::Backup;
use sha2::{Digest, Sha256};

use super::{FILE, FORMAT, rows};
use crate::disk::{self, disk as failed};
use crate::error::StoreError;
use crate::raft::types::{LogId, RaftSnapshot, SnapshotMeta};

const PREFIX: &str = "snapshot-";
const SUFFIX: &str = ".db";
const INCOMING: &str = "incoming-";
/// The suffix of an unfinished copy from another disk.
const PART: &str = ".part";
const DRAFT: &str = "snapshot.tmp";

/// Copies the live state, while the writer continues.
pub(super) fn build(dir: &Path) -> Result<RaftSnapshot, StoreError> {
    let (live, draft) = (dir.join(FILE), dir.join(DRAFT));
    remove_if_there(&draft)?;
    copy(&live, &draft)?;
    let meta = read_meta(&draft)?;
    let file = place(dir, &draft, meta.last_log_id).map_err(failed("keep", &draft))?;
    Ok(RaftSnapshot { meta, snapshot: file })
}

/// Copies a state into a new file, as it is at one moment.
pub(super) fn copy(from: &Path, to: &Path) -> Result<(), StoreError> {
    let connection = disk::open_reader(from)?;
    // The connection only reads the database; VACUUM INTO writes another file.
    let copied = connection
        .execute_batch("PRAGMA query_only = OFF;")
        .and_then(|()| connection.execute("VACUUM INTO ?1", [to.to_string_lossy()]));
    copied.map(drop).map_err(|error| disk::refused("copy", from, error))
}

/// Gives a finished file its final name, and removes older snapshots. A file that already has its name is kept.
pub(super) fn place(dir: &Path, file: &Path, last: Option<LogId>) -> io::Result<PathBuf> {
    let index = last.map_or(0, |id| id.index);
    let named = dir.join(format!("{PREFIX}{index:020}{SUFFIX}"));
    let whole = File::open(file)?;
    whole.set_permissions(fs::Permissions::from_mode(disk::PRIVATE))?;
    whole.sync_all()?;
    if file != named {
        move_file(file, &named)?;
    }
    File::open(dir)?.sync_all()?;
    // A slow copy must not remove a newer snapshot that has arrived meanwhile: the names sort by entry.
    for old in files(dir, PREFIX)?.into_iter().filter(|old| *old < named) {
        fs::remove_file(old)?;
    }
    Ok(named)
}

/// The newest snapshot on disk.
pub(super) fn newest(dir: &Path) -> Result<Option<RaftSnapshot>, StoreError> {
    let mut files = files(dir, PREFIX).map_err(failed("list", dir))?;
    files.sort();
    let Some(file) = files.pop() else { return Ok(None) };
    Ok(Some(RaftSnapshot { meta: read_meta(&file)?, snapshot: file }))
}

/// Checks that a snapshot file is whole and readable by this program, and returns its metadata.
pub(crate) fn checked(file: &Path) -> Result<SnapshotMeta, StoreError> {
    let connection = disk::open_reader(file)?;
    disk::check(&connection, file, &FORMAT)?;
    quick_check(&connection, file)?;
    read_meta(file)
}

/// Whether a snapshot is of a history without this audited entry. One that ends before the entry, or that no longer lists
/// entries of its age, contradicts nothing.
pub(crate) fn contradicts(file: &Path, audited: LogId) -> Result<bool, StoreError> {
    let sql = "SELECT (SELECT min(idx) FROM entries) <= ?1 AND ?1 <= (SELECT max(idx) FROM entries)
        AND NOT EXISTS (SELECT 1 FROM entries WHERE idx = ?1 AND term = ?2 AND leader = ?3)";
    let entry = [audited.index, audited.leader_id.term, audited.leader_id.node_id].map(u64::cast_signed);
    let found = disk::open_reader(file)?.query_row(sql, entry, |row| row.get::<_, Option<bool>>(0));
    found.map(Option::unwrap_or_default).map_err(|error| disk::refused("read", file, error))
}

/// Replaces the live state by a snapshot, in one transaction of the live file.
pub(super) fn restore(live: &mut Connection, file: &Path) -> Result<(), StoreError> {
    let fail = |error| disk::refused("install", file, error);
    let source = disk::open_reader(file)?;
    let backup = Backup::new(&source, live).map_err(fail)?;
    backup.run_to_completion(i32::MAX, std::time::Duration::ZERO, None).map_err(fail)?;
    drop(backup);
    live.flush_prepared_statement_cache();
    disk::migrate(live, file, &FORMAT)
}

/// Removes unfinished files that a crash has left.
pub(super) fn sweep(dir: &Path) -> Result<(), StoreError> {
    remove_if_there(&dir.join(DRAFT))?;
    remove_if_there(&dir.join(format!("{DRAFT}-journal")))?;
    let left = [(INCOMING, SUFFIX), (PREFIX, PART)].map(|(prefix, suffix)| named(dir, prefix, suffix));
    for files in left {
        files.map_err(failed("list", dir))?.iter().try_for_each(|file| remove_if_there(file))?;
    }
    Ok(())
}

/// The file of an incoming snapshot. It is removed when this value is dropped, unless the snapshot was installed by
/// then.
#[derive(Debug)]
pub struct Incoming(PathBuf);

impl Incoming {
    pub(crate) fn new(dir: &Path, number: u64) -> Self {
        Self(dir.join(format!("{INCOMING}{number}{SUFFIX}")))
    }

    /// Where to write it.
    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for Incoming {
    fn drop(&mut self) {
        if let Err(error) = remove_if_there(&self.0) {
            tracing::warn!(%error, "cannot remove an unfinished snapshot: the next start removes it");
        }
    }
}

/// Asks SQLite whether a file is whole.
pub(super) fn quick_check(connection: &Connection, path: &Path) -> Result<(), StoreError> {
    let verdict: String = connection
        .query_row("PRAGMA quick_check(1)", [], |row| row.get(0))
        .map_err(|error| disk::refused("check", path, error))?;
    match verdict.as_str() {
        "ok" => Ok(()),
        _ => Err(StoreError::Damaged { path: path.to_owned(), detail: verdict }),
    }
}

/// The SHA-256 of a file in hexadecimal.
pub(crate) fn digest(file: &Path) -> Result<String, StoreError> {
    let mut hash = Sha256::new();
    let hashed = File::open(file).and_then(|mut file| io::copy(&mut file, &mut HashWriter(&mut hash)));
    hashed.map_err(failed("read", file))?;
    Ok(HEXLOWER.encode(&hash.finalize()))
}

struct HashWriter<'a>(&'a mut Sha256);

impl io::Write for HashWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Renames, or copies where the file lies on another disk.
fn move_file(from: &Path, to: &Path) -> io::Result<()> {
    match fs::rename(from, to) {
        Err(error) if error.kind() == io::ErrorKind::CrossesDevices => {
            let draft = to.with_extension(&PART[1..]);
            fs::copy(from, &draft)?;
            File::open(&draft)?.sync_all()?;
            fs::rename(&draft, to)?;
            fs::remove_file(from)
        }
        renamed => renamed,
    }
}

pub(super) fn read_meta(file: &Path) -> Result<SnapshotMeta, StoreError> {
    let connection = disk::open_reader(file)?;
    let fail = |error| disk::refused("read", file, error);
    let (last_log_id, _) = rows::applied(&connection).map_err(fail)?;
    let last_membership = rows::membership(&connection).map_err(fail)?;
    Ok(SnapshotMeta { last_log_id, last_membership })
}

fn files(dir: &Path, prefix: &str) -> io::Result<Vec<PathBuf>> {
    named(dir, prefix, SUFFIX)
}

fn named(dir: &Path, prefix: &str, suffix: &str) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        if name.starts_with(prefix) && name.ends_with(suffix) {
            found.push(path);
        }
    }
    Ok(found)
}

fn remove_if_there(file: &Path) -> Result<(), StoreError> {
    match fs::remove_file(file) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(StoreError::Disk { doing: "remove", path: file.to_owned(), source: error })
        }
        _ => Ok(()),
    }
}
