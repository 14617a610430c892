//! The file of a backup: a tar archive of `backup.json` and the SQLite database. It has no private key of a member.

use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt as _;

use super::scratch::{Scratch, failed};
use seedbed_api::ApiError;
use seedbed_host::ByteStream;
use seedbed_membership::durable;
use seedbed_membership::error::api_error;
use seedbed_membership::state_dir::StateDir;
use seedbed_model::{MemberName, Revision, Timestamp, decode};
use seedbed_service::{Release, rfc3339, store_failed};
use seedbed_store::{DatabaseCopy, StoreError};

/// The directory of a member's own backups in its state directory.
pub const BACKUPS: &str = "database-backups";
const INFO: &str = "backup.json";
const INFO_BYTES_MAX: u64 = 1 << 20;
const FORMAT: u32 = 1;

/// What a backup says of itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupInfo {
    /// The version of the file's format.
    pub format: u32,
    /// When it was made, as in RFC 3339.
    pub created_at: String,
    /// The revision of its state.
    pub revision: Revision,
    /// The members at that time.
    pub members: Vec<MemberName>,
    /// The SHA-256 of the database, in hexadecimal.
    pub sha256: String,
}

/// Writes a backup to a file that only this user can read.
pub fn pack(copy: &DatabaseCopy, file: &Path, now: Timestamp) -> Result<(), ApiError> {
    let info = BackupInfo {
        format: FORMAT,
        created_at: rfc3339(Timestamp(now.0 / 1000 * 1000)),
        revision: copy.state().revision,
        members: copy.state().members(),
        sha256: DatabaseCopy::digest(copy.dir()).map_err(store_failed)?,
    };
    write(&info, copy.dir(), file).map_err(failed("write", file))
}

fn write(info: &BackupInfo, dir: &Path, file: &Path) -> io::Result<()> {
    let header = |bytes: u64| {
        let mut header = tar::Header::new_gnu();
        header.set_size(bytes);
        header.set_mode(0o600);
        header
    };
    let (info, database) = (serde_json::to_vec_pretty(info)?, File::open(dir.join(DatabaseCopy::FILE))?);
    let mut archive = tar::Builder::new(File::options().write(true).create_new(true).mode(0o600).open(file)?);
    archive.append_data(&mut header(info.len() as u64), INFO, info.as_slice())?;
    archive.append_data(&mut header(database.metadata()?.len()), DatabaseCopy::FILE, &database)?;
    archive.into_inner()?.sync_all()
}

/// Adds a backup to those of this member, whole or not at all.
pub fn keep(dir: &StateDir, copy: &DatabaseCopy, file: &Path, now: Timestamp) -> Result<(), ApiError> {
    let draft = dir.path(BACKUPS).join("draft");
    durable::make_dir(&dir.path(BACKUPS)).and_then(|()| durable::remove(&draft)).map_err(|error| api_error(&error))?;
    if let Err(error) = pack(copy, &draft, now) {
        let _the_next_one_removes_it = durable::remove(&draft);
        return Err(error);
    }
    durable::rename(&draft, file).map_err(|error| api_error(&error))
}

/// The file for a backup of this member. Those with one prefix sort by their times.
pub fn file_at(dir: &StateDir, prefix: &str, at: Timestamp) -> PathBuf {
    let at = jiff::Timestamp::from_millisecond(at.0).unwrap_or(jiff::Timestamp::UNIX_EPOCH);
    dir.path(BACKUPS).join(format!("{prefix}{}.tar", at.strftime("%Y%m%dT%H%M%SZ")))
}

/// The backups in a directory, in the order of their names.
pub fn files(dir: &Path) -> Result<Vec<PathBuf>, ApiError> {
    let entries = match std::fs::read_dir(dir) {
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.map_err(failed("list", dir))?,
    };
    let mut files: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    files.retain(|file| file.extension().is_some_and(|ending| ending == "tar"));
    files.sort();
    Ok(files)
}

/// Writes a backup that arrives to a file.
pub async fn receive(mut bytes: ByteStream, scratch: &Scratch) -> Result<PathBuf, ApiError> {
    let path = scratch.path().join("backup.tar");
    let mut file = tokio::fs::File::create(&path).await.map_err(failed("create", &path))?;
    tokio::io::copy(&mut bytes, &mut file).await.map_err(failed("receive", &path))?;
    file.flush().await.map_err(failed("write", &path))?;
    Ok(path)
}

/// Unpacks a backup, and checks its digest, every page of its database, and that every object can be read.
pub fn unpack(file: &Path, scratch: &Scratch) -> Result<(BackupInfo, DatabaseCopy), ApiError> {
    let unusable = |why: &str| ApiError::bad_request(format!("the backup cannot be used: {why}"));
    let archive = File::open(file).map_err(failed("read", file))?;
    let info = extract(archive, scratch.path()).map_err(|cause| match cause.raw_os_error() {
        Some(_) => failed("unpack", file)(cause),
        None => unusable("it is damaged, or was not made by `seedbed backup database`"),
    })?;
    if info.format != FORMAT {
        return Err(unusable("a newer version has written it"));
    }
    if DatabaseCopy::digest(scratch.path()).map_err(store_failed)? != info.sha256 {
        return Err(unusable("it is damaged: its checksum is wrong"));
    }
    match DatabaseCopy::open(scratch.path(), Release::running().level) {
        Ok(copy) => Ok((info, copy)),
        Err(StoreError::Damaged { detail, .. }) => Err(unusable(&format!("it is damaged: {detail}"))),
        Err(error) => Err(unusable(&store_failed(error).message)),
    }
}

/// Names in the archive are compared, and never used as paths.
fn extract(archive: File, dir: &Path) -> io::Result<BackupInfo> {
    let mut archive = tar::Archive::new(archive);
    let mut entries = archive.entries()?.raw(true);
    let info = decode::text(&io::read_to_string(next_file(&mut entries, INFO)?.take(INFO_BYTES_MAX))?)?;
    io::copy(&mut next_file(&mut entries, DatabaseCopy::FILE)?, &mut File::create(dir.join(DatabaseCopy::FILE))?)?;
    Ok(info)
}

fn next_file<'a>(entries: &mut tar::Entries<'a, File>, name: &str) -> io::Result<tar::Entry<'a, File>> {
    let entry = entries.next().transpose()?;
    let entry = entry.filter(|it| it.header().entry_type().is_file() && *it.path_bytes() == *name.as_bytes());
    entry.ok_or_else(|| io::Error::from(io::ErrorKind::InvalidData))
}
