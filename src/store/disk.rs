//! Opens the two SQLite files: checks that they are ours, migrates them, and configures how they are written.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode, OpenFlags, Transaction, TransactionBehavior};

use super::error::StoreError;
use super::lock::DirLock;
use super::reserve::{self, SpaceNeed};

/// The identity, the schema and the settings of one file.
pub(super) struct DatabaseFormat {
    /// Marks the file as ours: SQLite's `application_id`.
    pub(super) application: u32,
    /// Settings that must be made before the first table is created. They are permanent.
    pub(super) permanent: &'static str,
    /// One script for each version; `user_version` is the number of scripts that have run.
    pub(super) migrations: &'static [&'static str],
    /// Settings of a writing connection.
    pub(super) writer: &'static str,
}

/// The mode of database files. They hold secrets and hashes of passwords, also when they are copied out of their
/// directory. SQLite gives the files beside them the same mode.
pub(super) const PRIVATE: u32 = 0o600;

/// The most compiled statements that a connection keeps: more than the store has.
const STATEMENTS_MAX: usize = 64;

/// Opens a file for writing, creates it if it is missing, and migrates it to the newest format.
pub(super) fn open_writer(path: &Path, format: &DatabaseFormat) -> Result<Connection, StoreError> {
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_CREATE | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    create_if_missing(path).map_err(disk("create", path))?;
    let mut connection = Connection::open_with_flags(path, flags).map_err(|error| refused("open", path, error))?;
    let fail = |error| refused("open", path, error);
    check(&connection, path, format)?;
    make_private(path)?;
    connection.execute_batch(format.permanent).map_err(fail)?;
    connection.execute_batch("PRAGMA journal_mode = WAL;").map_err(fail)?;
    connection.execute_batch(format.writer).map_err(fail)?;
    keep_query_plans(&connection).map_err(fail)?;
    migrate(&mut connection, path, format)?;
    Ok(connection)
}

/// Only SQLite may have a database open: to close any handle of a file ends all locks of the process on it, see fcntl(2).
/// Another program that looks at the file would then take itself for the last user, and delete the write-ahead log.
fn create_if_missing(path: &Path) -> io::Result<()> {
    match File::options().create_new(true).write(true).mode(PRIVATE).open(path) {
        Err(cause) if cause.kind() != io::ErrorKind::AlreadyExists => Err(cause),
        Ok(_) | Err(_) => Ok(()),
    }
}

fn make_private(path: &Path) -> Result<(), StoreError> {
    for ending in ["", "-wal", "-shm"] {
        let mut file = path.as_os_str().to_owned();
        file.push(ending);
        match fs::set_permissions(&file, Permissions::from_mode(PRIVATE)) {
            Err(cause) if cause.kind() != io::ErrorKind::NotFound => {
                return Err(disk("protect", Path::new(&file))(cause));
            }
            Ok(()) | Err(_) => {}
        }
    }
    Ok(())
}

/// Opens an existing file for reading only.
pub(super) fn open_reader(path: &Path) -> Result<Connection, StoreError> {
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let fail = |error| refused("read", path, error);
    let connection = Connection::open_with_flags(path, flags).map_err(fail)?;
    connection
        .execute_batch(
            "PRAGMA query_only = ON; PRAGMA trusted_schema = OFF; PRAGMA busy_timeout = 5000; PRAGMA cache_size = -512;",
        )
        .map_err(fail)?;
    keep_query_plans(&connection).map_err(fail)?;
    Ok(connection)
}

/// Each statement is compiled once. By default SQLite compiles a query again at every run when a partial index might fit the
/// values that are bound to it.
fn keep_query_plans(connection: &Connection) -> rusqlite::Result<()> {
    connection.set_prepared_statement_cache_capacity(STATEMENTS_MAX);
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true).map(drop)
}

/// Refuses a file that is not ours, or newer than this program.
pub(super) fn check(connection: &Connection, path: &Path, format: &DatabaseFormat) -> Result<(), StoreError> {
    let fail = |error| refused("read", path, error);
    let application: u32 = connection.query_row("PRAGMA application_id", [], |row| row.get(0)).map_err(fail)?;
    let tables: u32 = connection.query_row("SELECT count(*) FROM sqlite_master", [], |row| row.get(0)).map_err(fail)?;
    let is_fresh = application == 0 && tables == 0;
    if !is_fresh && application != format.application {
        return Err(StoreError::Foreign { path: path.to_owned() });
    }
    let (found, known) = (version(connection).map_err(fail)?, newest(format));
    if found > known {
        return Err(StoreError::Newer { path: path.to_owned(), found, known });
    }
    Ok(())
}

/// Runs the scripts that are new to the file, each in one transaction with its version number.
pub(super) fn migrate(connection: &mut Connection, path: &Path, format: &DatabaseFormat) -> Result<(), StoreError> {
    let fail = |error| refused("upgrade", path, error);
    let done = version(connection).map_err(fail)?;
    for (number, script) in (1u32..).zip(format.migrations).skip(done as usize) {
        let upgrade = |transaction: &Transaction<'_>| {
            transaction.execute_batch(script)?;
            transaction.pragma_update(None, "application_id", format.application)?;
            transaction.pragma_update(None, "user_version", number)
        };
        let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate).map_err(fail)?;
        upgrade(&transaction).and_then(|()| transaction.commit()).map_err(fail)?;
    }
    Ok(())
}

fn version(connection: &Connection) -> rusqlite::Result<u32> {
    connection.query_row("PRAGMA user_version", [], |row| row.get(0))
}

fn newest(format: &DatabaseFormat) -> u32 {
    u32::try_from(format.migrations.len()).unwrap_or(u32::MAX)
}

/// Turns an error of SQLite into a [`StoreError`]. A file that is no database is foreign.
pub(super) fn refused(doing: &'static str, path: &Path, error: rusqlite::Error) -> StoreError {
    match error.sqlite_error_code() {
        Some(ErrorCode::NotADatabase) => StoreError::Foreign { path: path.to_owned() },
        Some(ErrorCode::DatabaseCorrupt) => StoreError::Damaged { path: path.to_owned(), detail: error.to_string() },
        _ => StoreError::Database { doing, path: path.to_owned(), source: error },
    }
}

/// Creates the directory with mode 0700.
pub(super) fn make_dir(dir: &Path) -> Result<(), StoreError> {
    let made = DirBuilder::new().recursive(true).mode(0o700).create(dir);
    made.map_err(disk("create", dir))?;
    if let Some(parent) = dir.parent().filter(|parent| parent.is_dir()) {
        sync_dir(parent)?;
    }
    Ok(())
}

/// Locks the directory for this process: two writers would destroy each other's log. On a full disk it also makes room
/// to open the files.
pub(super) fn lock_dir(dir: &Path) -> Result<DirLock, StoreError> {
    let path = dir.join("lock");
    let lock = DirLock::take(&path).map_err(|refused| match refused {
        fs::TryLockError::WouldBlock => StoreError::InUse { path: dir.to_owned() },
        fs::TryLockError::Error(source) => StoreError::Disk { doing: "lock", path, source },
    })?;
    reserve::release_if_full(dir, SpaceNeed::Start);
    Ok(lock)
}

/// Makes the names in a directory durable.
pub(super) fn sync_dir(dir: &Path) -> Result<(), StoreError> {
    File::open(dir).and_then(|dir| dir.sync_all()).map_err(disk("sync", dir))
}

/// Turns an error of the system into a [`StoreError`].
pub(super) fn disk(doing: &'static str, path: &Path) -> impl FnOnce(io::Error) -> StoreError {
    let path: PathBuf = path.to_owned();
    move |source| StoreError::Disk { doing, path, source }
}
