//! Compares the declared files of an instance with its container, writes them, and runs their commands.

use std::io::Cursor;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::io::AsyncReadExt as _;

use super::file_record::FileRecord;
use super::files::DeclaredFile;
use super::output;
use crate::instance::InstanceSpec;
use crate::instance::names::machine_name;
use crate::registry::Local;
use seedbed_host::health::{CheckFailure, run_command};
use seedbed_host::{
    FileAttributes, FoundContent, FoundFile, Host, HostError, MetadataFile, NewContent, NewFile, Stability, VolumeId,
};
use seedbed_model::{ReasonCode, Revision};

/// The time limit of `on_change`.
pub const COMMAND_LIMIT: Duration = Duration::from_secs(120);
/// A server that reloads may pass a probe with its old configuration for a moment.
pub const RELOAD_TIME: Duration = Duration::from_secs(2);

/// The record as it is kept beside the root. A copy of the root has it too, and must not act on it.
#[derive(Serialize, Deserialize)]
struct OwnedRecord {
    owner: (Revision, String),
    #[serde(flatten)]
    record: FileRecord,
}

/// The files of one instance on its member.
pub struct FileSync<'a> {
    host: &'a Host,
    local: &'a Local<InstanceSpec>,
    root: &'a VolumeId,
    name: String,
}

impl<'a> FileSync<'a> {
    pub fn new(host: &'a Host, local: &'a Local<InstanceSpec>, root: &'a VolumeId) -> Self {
        Self { host, local, root, name: machine_name(&local.key) }
    }

    /// What is to be done in the running container, as the text of a step; `None` when that is nothing.
    pub async fn pending(&self) -> Option<String> {
        let (files, stored) = (&self.local.spec.files, self.record().await);
        if self.local.spec.awaits_turn() || files.is_empty() && stored.is_none() {
            return None;
        }
        let stale = self.stale().await;
        let record = stored.clone().unwrap_or_default().before_writing(files, &stale);
        let deleted = record.undeclared(files).map(|path| format!("delete {path}"));
        let mut work: Vec<String> = stale.iter().map(|path| format!("write {path}")).chain(deleted).collect();
        work.extend((!record.commands(files).is_empty()).then(|| "run `on_change`".to_owned()));
        work.extend((work.is_empty() && stored != Some(record)).then(|| "record its files".to_owned()));
        (!work.is_empty()).then(|| work.join(", "))
    }

    /// Writes the files into the stopped container. A new root needs no commands: its programs have not read the files yet.
    pub async fn before_start(&self) -> Result<(), HostError> {
        let files = &self.local.spec.files;
        match self.record().await {
            None if files.is_empty() => Ok(()),
            None => {
                self.write_all(&self.stale().await).await?;
                self.save(FileRecord::default().before_writing(files, &[])).await
            }
            Some(_) if self.local.spec.awaits_turn() => Ok(()),
            Some(stored) => {
                // An instance that has run must come back. The error shows again once it runs.
                let written = self.write(stored).await;
                written.err().into_iter().for_each(|error| tracing::warn!(%error, "starting anyway"));
                Ok(())
            }
        }
    }

    /// Does what is [pending](Self::pending).
    pub async fn while_running(&self) -> Result<(), HostError> {
        if self.pending().await.is_none() {
            return Ok(());
        }
        let (files, record) = (&self.local.spec.files, self.write(self.record().await.unwrap_or_default()).await?);
        let (mut outcome, mut failed, commands) = (Ok(()), Vec::new(), record.commands(files));
        for (path, command) in &commands {
            if let Err(failure) = run_command(self.host.containers.as_ref(), &self.name, command, COMMAND_LIMIT).await {
                failed.push(*command);
                outcome = outcome.and(Err(self.command_failed(path, &failure)));
            }
        }
        self.save(record.after_commands(files, &failed)).await?;
        if outcome.is_ok() && !commands.is_empty() && !self.local.spec.health.is_empty() {
            tokio::time::sleep(RELOAD_TIME).await;
        }
        outcome
    }

    fn command_failed(&self, path: &str, failure: &CheckFailure) -> HostError {
        let (doing, cause) =
            (format!("run `on_change` of {path}"), output::shown(failure, &output::secrets_of(self.local)));
        // Its init may not take commands yet.
        match self.host.containers.stability(&self.name).uptime < Stability::STABLE_AFTER {
            true => HostError::transient(doing, ReasonCode::CommandFailed, cause),
            false => {
                HostError::permanent(doing, ReasonCode::CommandFailed, cause).hinting("correct the file or the command")
            }
        }
    }

    /// Writes and deletes files, and returns the record with their commands.
    async fn write(&self, stored: FileRecord) -> Result<FileRecord, HostError> {
        let (files, stale) = (&self.local.spec.files, self.stale().await);
        let record = stored.before_writing(files, &stale);
        if record != stored {
            self.save(record.clone()).await?;
        }
        for path in record.undeclared(files) {
            match self.host.containers.delete_file(&self.name, path).await {
                // What has taken its place is not the declared file.
                Err(error) if !is_missing(&error) && error.reason != ReasonCode::DirectoryNotEmpty => {
                    return Err(error);
                }
                _ => {}
            }
        }
        self.write_all(&stale).await.map(|()| record)
    }

    async fn write_all(&self, paths: &[String]) -> Result<(), HostError> {
        let containers = &self.host.containers;
        for (path, file) in self.local.spec.files.iter().filter(|(path, _)| paths.contains(path)) {
            match containers.read_file(&self.name, path).await.map(|found| found.content) {
                Ok(FoundContent::Symlink(_)) => containers.delete_file(&self.name, path).await?,
                Err(error) if is_missing(&error) => self.make_parents(path).await?,
                _ => {}
            }
            let ((uid, gid, mode), text) = (file.attributes(), file.text().unwrap_or_default().to_owned());
            let content = NewContent::File { bytes: Box::pin(Cursor::new(text)), append: false };
            containers
                .write_file(&self.name, path, NewFile { uid: Some(uid), gid: Some(gid), mode: Some(mode), content })
                .await?;
        }
        Ok(())
    }

    async fn make_parents(&self, path: &str) -> Result<(), HostError> {
        for parent in path.match_indices('/').skip(1).map(|(at, _)| &path[..at]) {
            if self.host.containers.read_file(&self.name, parent).await.is_err_and(|error| is_missing(&error)) {
                let directory = NewFile { uid: None, gid: None, mode: None, content: NewContent::Directory };
                self.host.containers.write_file(&self.name, parent, directory).await?;
            }
        }
        Ok(())
    }

    /// The paths to write. A file that cannot be read is among them, so that the write reports why.
    async fn stale(&self) -> Vec<String> {
        let mut stale = Vec::new();
        for (path, file) in self.local.spec.files.iter().filter(|(_, file)| file.text().is_some()) {
            let is_current = match self.host.containers.read_file(&self.name, path).await {
                Ok(found) => file.is_written_once() || is_as_declared(found, file).await,
                Err(_) => false,
            };
            stale.extend((!is_current).then(|| path.clone()));
        }
        stale
    }

    fn owner(&self) -> (Revision, String) {
        (self.local.spec.first_uid(self.local.uid), self.local.spec.first_name(&self.name).to_owned())
    }

    async fn record(&self) -> Option<FileRecord> {
        let bytes = self.host.metadata.read(self.root, &MetadataFile::declared_files()).await.ok()??;
        let OwnedRecord { owner, record } = serde_json::from_slice(&bytes).ok()?;
        (owner == self.owner()).then_some(record)
    }

    async fn save(&self, record: FileRecord) -> Result<(), HostError> {
        let text = serde_json::json!(OwnedRecord { owner: self.owner(), record }).to_string();
        self.host.metadata.write(self.root, &MetadataFile::declared_files(), Some(text.as_bytes())).await
    }
}

fn is_missing(error: &HostError) -> bool {
    ReasonCode::is_any(error.reason, &[ReasonCode::FileMissing, ReasonCode::NotADirectory])
}

async fn is_as_declared(found: FoundFile, file: &DeclaredFile) -> bool {
    let FoundFile { attributes: FileAttributes { uid, gid, mode, .. }, content } = found;
    let (FoundContent::File { bytes, .. }, Some(text)) = (content, file.text()) else { return false };
    let mut held = Vec::new();
    let is_read = bytes.take(text.len() as u64 + 1).read_to_end(&mut held).await.is_ok();
    is_read && held == text.as_bytes() && (uid, gid, mode) == file.attributes()
}
