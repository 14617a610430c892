//! Backups as files of the state directory: those that wait for a client to fetch them, and those that a client has sent.

use std::io::{self, Read as _, Seek as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::fs;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;

use super::bad_archive;
use crate::archive::{self, ArchiveError, Entries, EntryKind, FileScan, IdCounts};
use crate::{ByteStream, Host, HostError};
use seedbed_model::ReasonCode;

const CHUNK_BYTES: usize = 256 << 10;
/// After this pause whoever sends a file counts as gone.
const PAUSE_MAX: Duration = Duration::from_secs(120);
/// A description of an instance with all of its snapshots is shorter.
const TEXT_BYTES_MAX: u64 = 4 << 20;

/// So much of the disk stays free for the database, which is in the same directory.
const RESERVE_BYTES: u64 = 256 << 20;

/// The backups of one machine.
pub struct BackupFiles {
    dir: PathBuf,
}

impl BackupFiles {
    /// Those of this machine.
    pub fn of(host: &Host) -> Self {
        Self { dir: host.dirs.state.join("backups") }
    }

    /// How large a backup of this size may be when it is unpacked. A volume may well be full of zeros, of which gzip makes a
    /// thousandth; what goes far beyond that was made to fill disks.
    pub fn unpacked_max(size: u64) -> u64 {
        size.saturating_mul(2000).max(1 << 30)
    }

    /// Writes a new file to the disk. What a failure leaves of it is for the caller to remove.
    ///
    /// # Errors
    /// When the bytes break off, or cannot be stored.
    pub async fn write(&self, name: &str, mut bytes: ByteStream) -> Result<(), HostError> {
        let written = async {
            fs::DirBuilder::new().recursive(true).mode(0o700).create(&self.dir).await?;
            let mut file =
                fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(self.path(name)?).await?;
            let mut chunk = vec![0; CHUNK_BYTES];
            while let count @ 1.. = timeout(PAUSE_MAX, bytes.read(&mut chunk)).await?? {
                must_have_room(&self.dir)?;
                file.write_all(&chunk[..count]).await?;
            }
            file.flush().await?;
            file.sync_all().await?;
            fs::File::open(&self.dir).await?.sync_all().await
        };
        written.await.map_err(|cause| self.failure("write", &cause))
    }

    /// Gives a file the name of another one, in one step.
    ///
    /// # Errors
    /// When it is gone, or the disk fails.
    pub async fn rename(&self, from: &str, to: &str) -> Result<(), HostError> {
        let renamed = async {
            fs::rename(self.path(from)?, self.path(to)?).await?;
            fs::File::open(&self.dir).await?.sync_all().await
        };
        renamed.await.map_err(|cause| self.failure("rename", &cause))
    }

    /// A file, with its size in bytes.
    ///
    /// # Errors
    /// When it is gone.
    pub async fn read(&self, name: &str) -> Result<(ByteStream, u64), HostError> {
        let opened = async {
            let file = fs::File::open(self.path(name)?).await?;
            let size = file.metadata().await?.len();
            Ok((Box::pin(file) as ByteStream, size))
        };
        opened.await.map_err(|cause| self.failure("read", &cause))
    }

    /// The text of the file `inner` in the archive `name`.
    ///
    /// # Errors
    /// When it is no archive, and when `inner` is missing, too large or no plain file.
    pub async fn text_in(&self, name: &str, inner: &'static str) -> Result<String, HostError> {
        let path = self.path(name).map_err(|cause| self.failure("read", &cause))?;
        let found = tokio::task::spawn_blocking(move || text_in(&path, inner)).await;
        found.map_err(bad_archive)?.map_err(bad_archive)
    }

    /// Reads the whole archive `name`, which has the files of this container.
    ///
    /// # Errors
    /// When it is no archive, or damaged.
    pub async fn scan(&self, name: &str, container: IdCounts) -> Result<FileScan, HostError> {
        let path = self.path(name).map_err(|cause| self.failure("read", &cause))?;
        let found = tokio::task::spawn_blocking(move || archive::scan_files(entries_of(&path)?, &[container])).await;
        found.map_err(bad_archive)?.map_err(bad_archive)
    }

    /// The names of all files.
    ///
    /// # Errors
    /// When the directory cannot be read.
    pub fn names(&self) -> Result<Vec<String>, HostError> {
        let name = |entry: io::Result<std::fs::DirEntry>| Ok(entry?.file_name().to_string_lossy().into_owned());
        match std::fs::read_dir(&self.dir).and_then(|entries| entries.map(name).collect()) {
            Err(cause) if cause.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
            listed => listed.map_err(|cause| self.failure("look for", &cause)),
        }
    }

    /// Removes a file. It need not exist.
    ///
    /// # Errors
    /// When it stays.
    pub async fn remove(&self, name: &str) -> Result<(), HostError> {
        match async { fs::remove_file(self.path(name)?).await }.await {
            Err(cause) if cause.kind() != io::ErrorKind::NotFound => Err(self.failure("remove", &cause)),
            Ok(()) | Err(_) => Ok(()),
        }
    }

    fn path(&self, name: &str) -> io::Result<PathBuf> {
        let is_name = Path::new(name).file_name().is_some_and(|last| last == name);
        is_name.then(|| self.dir.join(name)).ok_or_else(|| io::ErrorKind::InvalidFilename.into())
    }

    fn failure(&self, verb: &str, cause: &io::Error) -> HostError {
        HostError::transient(format!("{verb} a backup in `{}`", self.dir.display()), ReasonCode::IoFailed, cause)
    }
}

fn must_have_room(dir: &Path) -> io::Result<()> {
    let disk = rustix::fs::statvfs(dir)?;
    match disk.f_bavail.saturating_mul(disk.f_frsize) {
        RESERVE_BYTES.. => Ok(()),
        _ => Err(io::Error::other("the disk is nearly full, and the rest is kept for the database: free some space")),
    }
}

fn entries_of(path: &Path) -> Result<Entries<impl io::Read + use<>>, ArchiveError> {
    let mut file = std::fs::File::open(path)?;
    let bytes_max = BackupFiles::unpacked_max(file.metadata()?.len());
    let form =
        archive::form(&mut file)?.ok_or_else(|| ArchiveError::refused("it is not an archive in a known format"))?;
    file.rewind()?;
    Ok(form.entries(file)?.up_to(bytes_max))
}

fn text_in(path: &Path, inner: &str) -> Result<String, ArchiveError> {
    let mut entries = entries_of(path)?;
    while let Some(entry) = entries.next_entry()? {
        if entry.path != Path::new(inner) {
            continue;
        }
        return match entry.kind {
            EntryKind::File { size: ..=TEXT_BYTES_MAX, .. } => Ok(io::read_to_string(entries.take(TEXT_BYTES_MAX))?),
            EntryKind::File { size, .. } => Err(ArchiveError::refused(format!(
                "its `{inner}` has {size} bytes, more than the limit of {TEXT_BYTES_MAX}"
            ))),
            _ => Err(ArchiveError::refused(format!("its `{inner}` is not a file"))),
        };
    }
    Err(ArchiveError::refused(format!("it has no `{inner}`: it is not a backup")))
}
