//! The files of an instance on its member.

use std::collections::BTreeMap;
use std::io::Cursor;

use seedbed_host::{
    FileAttributes, FoundContent, FoundFile, Host, HostError, HostFuture, MemberServices, MetadataFile, NewContent,
    NewFile, Retirements, Stability, VolumeId,
};
use serde::{Deserialize, Serialize};
use tokio::io::AsyncReadExt as _;

use super::file_history::{PathHistory, SavedContent};
use super::file_record::SyncRecord;
use super::file_sync::{COMMAND_LIMIT, FileSync};
use super::files::disk_of;
use super::guest::{CommandFuture, Guest, GuestEntry};
use super::output;
use crate::Local;
use crate::custom_volume::VolumeName;
use crate::data::Predecessor;
use crate::instance::desired::desired;
use crate::instance::{InstanceSpec, expand, machine_name};
use seedbed_host::health::run_command;
use seedbed_model::{Config, ReasonCode, Revision, suggest};

/// The record as it is kept beside the root. A copy of the root has it too, and must not act on it.
#[derive(Serialize, Deserialize)]
struct OwnedRecord {
    owner: (Revision, String),
    /// Release 6b3c8e9a kept no history.
    #[serde(default)]
    has_history: bool,
    #[serde(flatten)]
    record: SyncRecord,
}

/// One instance.
pub struct MemberFiles<'a> {
    host: &'a Host,
    local: &'a Local<InstanceSpec>,
    root: &'a VolumeId,
    name: String,
    retirements: &'a dyn Retirements,
}

impl<'a> MemberFiles<'a> {
    pub fn new(
        MemberServices { host, cluster }: &'a MemberServices,
        local: &'a Local<InstanceSpec>,
        root: &'a VolumeId,
    ) -> Self {
        Self { host, local, root, name: machine_name(&local.key), retirements: cluster.retirements.as_ref() }
    }

    /// See [`FileSync::pending`]. An instance that waits for its turn has nothing to do.
    pub async fn pending(&self) -> Option<String> {
        let stored = self.record().await;
        if self.local.spec.awaits_turn() || self.local.spec.files.is_empty() && stored.is_none() {
            return None;
        }
        self.sync().pending(stored).await
    }

    /// See [`FileSync::before_start`]. A root that `has_run` without files has no record, but is not new.
    pub async fn before_start(&self, has_run: bool) -> Result<(), HostError> {
        let gets_first_files = has_run && !self.local.spec.files.is_empty();
        let stored = self.record().await.or_else(|| gets_first_files.then(SyncRecord::default));
        let is_new = stored.as_ref().is_none_or(|it| it.is_new);
        if stored.is_none() && self.local.spec.files.is_empty() || !is_new && self.local.spec.awaits_turn() {
            return Ok(());
        }
        match self.sync().before_start(stored.as_ref()).await {
            // An instance that has run must come back. The error shows again once it runs.
            Err(error) if !is_new => tracing::warn!(%error, "starting anyway"),
            written => written?,
        }
        Ok(())
    }

    /// Does what is [pending](Self::pending).
    pub async fn while_running(&self) -> Result<(), HostError> {
        if self.pending().await.is_none() {
            return Ok(());
        }
        let sync = self.sync();
        let (written, outcome) = sync.while_running(&self.record().await.unwrap_or_default()).await?;
        let Some((path, failure)) = sync.run_commands(&written, !self.local.spec.health.is_empty()).await? else {
            return outcome;
        };
        let doing = format!("run `on_change` of {path}");
        let container = self.host.containers.observe(&desired(self.local)?).await?;
        let cause = output::of_member(&failure, self.local, container.as_ref());
        // Its init may not take commands yet.
        outcome.and(Err(match self.host.containers.stability(&self.name).uptime < Stability::STABLE_AFTER {
            true => HostError::transient(doing, ReasonCode::CommandFailed, cause),
            false => {
                HostError::permanent(doing, ReasonCode::CommandFailed, cause).hinting("correct the file or the command")
            }
        }))
    }

    /// See [`FileSync::restore_disks`].
    pub async fn restore_disks(&self) -> Result<(), HostError> {
        if !self.local.spec.undone_files.is_empty()
            && let Some(stored) = self.record().await
            && let Err(error) = self.sync().restore_disks(stored).await
        {
            let key = &self.local.key;
            let stop = suggest!("stop {} {}", key.name, key.project.option_words()).to_string();
            return Err(error.hinting(format!(
                "its volume stays attached until the file is restored; to postpone that until it is attached there again: {stop}"
            )));
        }
        Ok(())
    }

    /// Records which disks leave their paths, so that no rollback takes the file of another disk for a manual edit.
    pub async fn before_detaching(&self) -> Result<(), HostError> {
        match self.record().await.and_then(|it| it.before_detaching(&self.devices())) {
            Some(next) => self.save(&next).await,
            None => Ok(()),
        }
    }

    /// Replaces the root, and gives the next one the files that were saved from other disks.
    pub async fn replace_root(&self, replace: HostFuture<'_, ()>) -> Result<(), HostError> {
        let carried = self.record().await.unwrap_or_default().for_next_root(&self.devices());
        if carried.history.is_empty() && carried.record.deletable.is_empty() {
            return replace.await;
        }
        self.store(&MetadataFile::carried_files(), &carried).await?;
        replace.await?;
        self.save(&carried.carried_into(self.record().await)).await
    }

    /// Its devices. Each volume has its first name, so that a rename does not make it another disk.
    fn devices(&self) -> BTreeMap<String, Config> {
        let Local { key, spec, inputs, .. } = self.local;
        let mut devices = expand(spec, inputs).devices;
        for device in devices.values_mut() {
            let volume =
                VolumeName::attached(|name| device.value(name)).and_then(|it| inputs.get(&it.key(&key.project)));
            let first = volume.and_then(|it| Predecessor::first(&it.spec));
            if let Some(VolumeName { pool, name }) = first.as_ref().and_then(|it| VolumeName::of(&it.key)) {
                *device = device.overlaid(&[("pool", pool), ("source", name)].into());
            }
        }
        devices
    }

    fn sync(&self) -> FileSync<'_> {
        let Local { spec, inputs, .. } = self.local;
        FileSync {
            guest: self,
            files: &spec.files,
            devices: self.devices(),
            undone: inputs.version.map(|version| (&spec.undone_files, version)),
            is_held: inputs.is_held,
        }
    }

    fn owner(&self) -> (Revision, String) {
        (self.local.spec.first_uid(self.local.uid), self.local.spec.first_name(&self.name).to_owned())
    }

    async fn load(&self, file: &MetadataFile) -> Option<SyncRecord> {
        let (bytes, guest): (_, &dyn Guest) = (self.host.metadata.read(self.root, file).await.ok()??, self);
        let OwnedRecord { has_history, mut record, .. } =
            serde_json::from_slice(&bytes).ok().filter(|it: &OwnedRecord| it.owner == self.owner())?;
        // After an upgrade, the files that are as declared need no step.
        for (path, file) in self.local.spec.files.iter().filter(|_| !has_history) {
            if file.is_written_once() && guest.exists(path).await || guest.has(path, file).await {
                let history = PathHistory::default().on(disk_of(path, &self.devices()));
                record.history.extend(history.after(Some(file), None, false).map(|it| (path.clone(), it)));
            }
        }
        Some(record)
    }

    async fn store(&self, file: &MetadataFile, record: &SyncRecord) -> Result<(), HostError> {
        let text = serde_json::json!(OwnedRecord { owner: self.owner(), has_history: true, record: record.clone() })
            .to_string();
        self.host.metadata.write(self.root, file, Some(text.as_bytes())).await
    }

    async fn record(&self) -> Option<SyncRecord> {
        let own = self.load(&MetadataFile::declared_files()).await;
        match self.load(&MetadataFile::carried_files()).await {
            Some(carried) => Some(carried.carried_into(own)),
            None => own,
        }
    }
}

impl Guest for MemberFiles<'_> {
    fn is_on_trial(&self) -> bool {
        self.retirements.is_on_trial(&self.local.key)
    }

    fn read<'a>(&'a self, path: &'a str, bytes_max: usize) -> HostFuture<'a, Option<SavedContent>> {
        Box::pin(async move {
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
            stream.take(bytes_max as u64 + 1).read_to_end(&mut bytes).await.map_err(unread)?;
            Ok(Some(SavedContent::of_file((uid, gid, mode), &bytes, bytes_max)))
        })
    }

    fn put<'a>(&'a self, path: &'a str, entry: GuestEntry) -> HostFuture<'a, ()> {
        Box::pin(async move {
            // A write would follow a link.
            if matches!(entry, GuestEntry::Symlink(_))
                || matches!(self.read(path, 0).await, Ok(Some(SavedContent::Symlink(_))))
            {
                self.delete(path).await?;
            }
            let plain = |content| NewFile { uid: None, gid: None, mode: None, content };
            let new = match entry {
                GuestEntry::File((uid, gid, mode), bytes) => {
                    let content = NewContent::File { bytes: Box::pin(Cursor::new(bytes)), append: false };
                    NewFile { uid: Some(uid), gid: Some(gid), mode: Some(mode), content }
                }
                GuestEntry::Symlink(target) => plain(NewContent::Symlink(target)),
                GuestEntry::Directory => plain(NewContent::Directory),
            };
            self.host.containers.write_file(&self.name, path, new).await
        })
    }

    fn delete<'a>(&'a self, path: &'a str) -> HostFuture<'a, ()> {
        Box::pin(async move {
            match self.host.containers.delete_file(&self.name, path).await {
                // What has taken its place is not the declared file.
                Err(error) if !is_missing(&error) && error.reason != ReasonCode::DirectoryNotEmpty => Err(error),
                _ => Ok(()),
            }
        })
    }

    fn run<'a>(&'a self, command: &'a [String]) -> CommandFuture<'a> {
        Box::pin(run_command(self.host.containers.as_ref(), &self.name, command, COMMAND_LIMIT))
    }

    fn save<'a>(&'a self, record: &'a SyncRecord) -> HostFuture<'a, ()> {
        Box::pin(async move {
            self.store(&MetadataFile::declared_files(), record).await?;
            self.host.metadata.write(self.root, &MetadataFile::carried_files(), None).await
        })
    }
}

fn is_missing(error: &HostError) -> bool {
    ReasonCode::is_any(error.reason, &[ReasonCode::FileMissing, ReasonCode::NotADirectory])
}
