//! Reads and writes whole files in a container.

use std::io::Cursor;

use data_encoding::BASE64;
use seedbed_host::{FileAttributes, FoundContent, FoundFile, Host, HostError, NewContent, NewFile};
use seedbed_model::ReasonCode;
use tokio::io::AsyncReadExt as _;

use super::file_history::{SAVED_BYTES_MAX, SavedContent};
use super::files::DeclaredFile;

/// The files of one container.
pub(super) struct FileAccess<'a> {
    pub host: &'a Host,
    pub name: String,
}

impl FileAccess<'_> {
    /// What is at a path; `None` for a directory.
    pub async fn read(&self, path: &str, bytes_max: usize) -> Result<Option<SavedContent>, HostError> {
        let FoundFile { attributes: FileAttributes { uid, gid, mode, .. }, content } =
            match self.host.containers.read_file(&self.name, path).await {
                Err(error) if is_missing(&error) => return Ok(Some(SavedContent::Absent)),
                found => found?,
            };
        let (stream, mut bytes) = match content {
            FoundContent::File { bytes, .. } => (bytes, Vec::new()),
            FoundContent::Symlink(target) => return Ok(Some(SavedContent::Symlink(target))),
            FoundContent::Directory(_) => return Ok(None),
        };
        let unread = |cause| HostError::transient(format!("read {path}"), ReasonCode::IoFailed, cause);
        Ok(Some(match stream.take(bytes_max as u64 + 1).read_to_end(&mut bytes).await.map_err(unread)? > bytes_max {
            true => SavedContent::TooLarge,
            false => SavedContent::File { attributes: (uid, gid, mode), base64: BASE64.encode(&bytes) },
        }))
    }

    pub async fn exists(&self, path: &str) -> bool {
        self.host.containers.read_file(&self.name, path).await.is_ok()
    }

    /// Whether a path has the text, the owner and the mode of a declaration.
    pub async fn has(&self, path: &str, file: &DeclaredFile) -> bool {
        self.read(path, file.text().map_or(0, str::len)).await.is_ok_and(|found| found == SavedContent::declared(file))
    }

    /// Puts a content at a path. A link that is there is not followed.
    pub async fn write(&self, path: &str, content: &SavedContent) -> Result<(), HostError> {
        let new = match content {
            SavedContent::Absent => return self.delete(path).await,
            SavedContent::Symlink(target) => {
                self.delete(path).await?;
                NewFile { uid: None, gid: None, mode: None, content: NewContent::Symlink(target.clone()) }
            }
            SavedContent::File { attributes: (uid, gid, mode), base64 } => {
                let bytes =
                    BASE64.decode(base64.as_bytes()).map_err(|_| not_restored(path, "its saved copy is damaged"))?;
                let content = NewContent::File { bytes: Box::pin(Cursor::new(bytes)), append: false };
                NewFile { uid: Some(*uid), gid: Some(*gid), mode: Some(*mode), content }
            }
            SavedContent::TooLarge => {
                let cause = format!(
                    "an instance saves at most {} KiB of the files that declarations replace",
                    SAVED_BYTES_MAX >> 10
                );
                return Err(not_restored(path, &cause));
            }
        };
        match self.read(path, 0).await {
            Ok(Some(SavedContent::Symlink(_))) => self.delete(path).await?,
            Ok(Some(SavedContent::Absent)) => self.make_parents(path).await?,
            _ => {}
        }
        self.host.containers.write_file(&self.name, path, new).await
    }

    /// The path that the init creates once it has mounted `/run`; `None` for an init that is not known to do that.
    pub async fn sign_of_run(&self) -> Option<&'static str> {
        match self.read("/sbin/init", 0).await {
            Ok(Some(SavedContent::Symlink(target))) if target.ends_with("systemd") => Some("/run/systemd/system"),
            _ => self.exists("/sbin/openrc").await.then_some("/run/openrc/softlevel"),
        }
    }

    async fn delete(&self, path: &str) -> Result<(), HostError> {
        match self.host.containers.delete_file(&self.name, path).await {
            // What has taken its place is not the declared file.
            Err(error) if !is_missing(&error) && error.reason != ReasonCode::DirectoryNotEmpty => Err(error),
            _ => Ok(()),
        }
    }

    async fn make_parents(&self, path: &str) -> Result<(), HostError> {
        for parent in path.match_indices('/').skip(1).map(|(at, _)| &path[..at]) {
            if self.read(parent, 0).await == Ok(Some(SavedContent::Absent)) {
                let directory = NewFile { uid: None, gid: None, mode: None, content: NewContent::Directory };
                self.host.containers.write_file(&self.name, parent, directory).await?;
            }
        }
        Ok(())
    }
}

fn not_restored(path: &str, cause: &str) -> HostError {
    HostError::permanent(format!("roll back {path}"), ReasonCode::SourceGone, cause)
        .hinting("get the file from a snapshot or a backup; then apply any other declaration of it, such as `apply: if-not-present`")
}

fn is_missing(error: &HostError) -> bool {
    ReasonCode::is_any(error.reason, &[ReasonCode::FileMissing, ReasonCode::NotADirectory])
}
