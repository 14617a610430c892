//! Compares the declared files of an instance with its container, writes them, and runs their commands.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seedbed_model::{ReasonCode, Revision};
use serde::{Deserialize, Serialize};

use tokio::time::{sleep, timeout};

use super::file_access::FileAccess;
use super::file_history::{PathHistory, SAVED_BYTES_MAX, SavedContent, trim};
use super::file_record::FileRecord;
use super::files::disk_of;

use super::output;
use crate::instance::names::machine_name;
use crate::instance::{InstanceSpec, expand};
use crate::registry::Local;
use seedbed_host::health::{CheckFailure, run_command};
use seedbed_host::{Host, HostError, MetadataFile, Stability, VolumeId};

/// The time limit of `on_change`.
pub const COMMAND_LIMIT: Duration = Duration::from_secs(120);
/// A server that reloads may pass a probe with its old configuration for a moment.
pub const RELOAD_TIME: Duration = Duration::from_secs(2);
/// How long an init may take to mount `/run`, and the pause between two looks.
const MOUNT_WAIT: (Duration, Duration) = (Duration::from_secs(20), Duration::from_millis(50));
const RUN: [&str; 2] = ["/run", "/var/run"];

/// The record as it is kept beside the root. A copy of the root has it too, and must not act on it.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct OwnedRecord {
    owner: (Revision, String),
    #[serde(flatten)]
    record: FileRecord,
    #[serde(default)]
    history: BTreeMap<String, PathHistory>,
    /// The `on_change` of declarations that were rolled back. Each runs once more, so that its program reads the restored files.
    #[serde(default)]
    undone_commands: BTreeSet<Vec<String>>,
    /// Whether the root has yet to get all of its first files.
    #[serde(default)]
    is_new: bool,
}

/// What one attempt does.
struct FileWork {
    /// The new content of each path.
    writes: BTreeMap<String, SavedContent>,
    /// The record that has to be stored before the writes, and the one for afterwards.
    before: OwnedRecord,
    after: OwnedRecord,
}

/// The files of one instance on its member.
pub struct FileSync<'a> {
    host: &'a Host,
    local: &'a Local<InstanceSpec>,
    root: &'a VolumeId,
    guest: FileAccess<'a>,
}

impl<'a> FileSync<'a> {
    pub fn new(host: &'a Host, local: &'a Local<InstanceSpec>, root: &'a VolumeId) -> Self {
        Self { host, local, root, guest: FileAccess { host, name: machine_name(&local.key) } }
    }

    /// What is to be done in the running container, as the text of a step; `None` when that is nothing.
    pub async fn pending(&self) -> Option<String> {
        let (files, stored) = (&self.local.spec.files, self.record().await);
        if self.local.spec.awaits_turn() || files.is_empty() && stored.is_none() {
            return None;
        }
        let Ok(FileWork { writes, after, .. }) = self.work(stored.as_ref(), &[]).await else {
            return Some("compare its files".to_owned());
        };
        let verb = |content: &SavedContent| if *content == SavedContent::Absent { "delete" } else { "write" };
        let mut work: Vec<String> = writes.iter().map(|(path, it)| format!("{} {path}", verb(it))).collect();
        let has_commands = !after.record.commands(files).is_empty() || !after.undone_commands.is_empty();
        work.extend(has_commands.then(|| "run `on_change`".to_owned()));
        work.extend((work.is_empty() && stored != Some(after)).then(|| "record its files".to_owned()));
        (!work.is_empty()).then(|| work.join(", "))
    }

    /// Writes the files into the stopped container, except those that a mount would hide.
    pub async fn before_start(&self) -> Result<(), HostError> {
        let stored = self.record().await;
        let is_new = stored.as_ref().is_none_or(|it| it.is_new);
        if stored.is_none() && self.local.spec.files.is_empty() || !is_new && self.local.spec.awaits_turn() {
            return Ok(());
        }
        let written = async {
            let mounts = self.mount_points().await;
            let mut work = self.work(stored.as_ref(), &mounts).await?;
            for (path, file) in
                self.local.spec.files.iter().filter(|(path, it)| it.secret.is_some() && is_below(path, &mounts))
            {
                // Release 6b3c8e9a wrote them there, where a published image would have them.
                work.writes.extend(self.guest.has(path, file).await.then(|| (path.clone(), SavedContent::Absent)));
            }
            // A new root needs no commands, because its programs have not read the files yet.
            if is_new {
                work.before.is_new = true;
                work.after.record.due.clear();
            }
            self.write(stored.as_ref(), work).await?.1
        };
        match written.await {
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
        self.await_run().await;
        let (files, stored) = (&self.local.spec.files, self.record().await.unwrap_or_default());
        let (written, mut outcome) = self.write(Some(&stored), self.work(Some(&stored), &[]).await?).await?;
        let (mut failed, commands) = (Vec::new(), written.record.commands(files));
        let run = |command| run_command(self.host.containers.as_ref(), &self.guest.name, command, COMMAND_LIMIT);
        for command in written.undone_commands.iter().filter(|it| commands.iter().all(|(_, due)| due != it)) {
            let _it_may_be_the_cause_of_the_rollback = run(command).await;
        }
        for (path, command) in &commands {
            if let Err(failure) = run(command).await {
                failed.push(*command);
                outcome = outcome.and(Err(self.command_failed(path, &failure)));
            }
        }
        let record = written.record.after_commands(files, &failed);
        self.save(&OwnedRecord { record, undone_commands: BTreeSet::new(), ..written.clone() }).await?;
        let has_reloaded = !commands.is_empty() || !written.undone_commands.is_empty();
        if outcome.is_ok() && has_reloaded && !self.local.spec.health.is_empty() {
            sleep(RELOAD_TIME).await;
        }
        outcome
    }

    fn command_failed(&self, path: &str, failure: &CheckFailure) -> HostError {
        let (doing, cause) =
            (format!("run `on_change` of {path}"), output::shown(failure, &output::secrets_of(self.local)));
        // Its init may not take commands yet.
        match self.host.containers.stability(&self.guest.name).uptime < Stability::STABLE_AFTER {
            true => HostError::transient(doing, ReasonCode::CommandFailed, cause),
            false => {
                HostError::permanent(doing, ReasonCode::CommandFailed, cause).hinting("correct the file or the command")
            }
        }
    }

    /// Compares all paths that are not below one of the `mounts`.
    async fn work(&self, stored: Option<&OwnedRecord>, mounts: &[String]) -> Result<FileWork, HostError> {
        let InstanceSpec { files, undone_files, .. } = &self.local.spec;
        let mut before = OwnedRecord { owner: self.owner(), ..stored.cloned().unwrap_or_default() };
        // `delete: allow` is rolled back too. Without a history, release 6b3c8e9a has written the file.
        before.record.deletable.retain(|path, _| !(undone_files.contains(path) && before.history.contains_key(path)));
        let all = files.keys().chain(before.history.keys()).chain(before.record.deletable.keys());
        let paths: BTreeSet<String> = all.filter(|path| !is_below(path, mounts)).cloned().collect();
        let (mut writes, mut next) = (BTreeMap::new(), before.history.clone());
        let (devices, mut saved) = (expand(&self.local.spec, &self.local.inputs).devices, BTreeSet::new());
        for path in paths {
            let disk = disk_of(&path, &devices);
            let (file, mut history) = (files.get(&path), next.remove(&path).unwrap_or_default().on(disk.clone()));
            let content = self.wanted(&path, &history, before.record.deletable.contains_key(&path)).await?;
            // A text that is there already may be replaced by a later declaration. On a volume, a sibling may have just written it.
            let is_taken_over = disk.is_empty() && file.is_some_and(|it| it.content.is_some() && !it.is_written_once());
            if (content.is_some() || is_taken_over) && history.must_save(file) {
                self.guest.read(&path, SAVED_BYTES_MAX).await?.into_iter().for_each(|it| history.save(it));
                before.history.insert(path.clone(), history.clone());
                saved.insert(path.clone());
            }
            let is_undone = content.is_some() && undone_files.contains(&path);
            before.undone_commands.extend(history.orphaned_command(file).filter(|_| is_undone));
            next.extend(history.after(file).map(|it| (path.clone(), it)));
            writes.extend(content.map(|it| (path, it)));
        }
        [&mut before.history, &mut next].into_iter().for_each(|all| trim(all, &saved));
        before.record = before.record.before_writing(files, &Vec::from_iter(writes.keys().cloned()));
        Ok(FileWork { writes, after: OwnedRecord { history: next, is_new: false, ..before.clone() }, before })
    }

    /// The content that a path is to get; `None` if it stays as it is.
    async fn wanted(
        &self,
        path: &str,
        history: &PathHistory,
        is_deletable: bool,
    ) -> Result<Option<SavedContent>, HostError> {
        let file = self.local.spec.files.get(path);
        if let Some(saved) = history.to_restore(file).filter(|_| self.local.spec.undone_files.contains(path)) {
            let found = self.guest.read(path, SAVED_BYTES_MAX).await?;
            // No rollback undoes what programs have written into a file that was theirs.
            let is_theirs = history.is_of_instance(found.as_ref());
            return Ok(Some(saved).filter(|it| !is_theirs && found.as_ref() != Some(it)));
        }
        let Some(file) = file else { return Ok(is_deletable.then_some(SavedContent::Absent)) };
        let declared = SavedContent::declared(file);
        let is_left_alone =
            file.is_written_once() || self.local.inputs.is_held && history.has_declared(declared.as_ref());
        // A file that cannot be read is written, so that the write reports why.
        let is_current = if is_left_alone { self.guest.exists(path).await } else { self.guest.has(path, file).await };
        Ok(declared.filter(|_| !is_current))
    }

    /// Writes and deletes files, and returns the record with their commands. A file that cannot be rolled back holds nothing else
    /// back, so its error comes beside the record.
    async fn write(
        &self,
        stored: Option<&OwnedRecord>,
        FileWork { writes, before, mut after }: FileWork,
    ) -> Result<(OwnedRecord, Result<(), HostError>), HostError> {
        if stored != Some(&before) {
            self.save(&before).await?;
        }
        // A directory may take the place of a deleted file.
        let (deleted, written): (Vec<_>, Vec<_>) = writes.iter().partition(|(_, it)| **it == SavedContent::Absent);
        let mut outcome = Ok(());
        for (path, content) in deleted.into_iter().chain(written) {
            match self.guest.write(path, content).await {
                Err(error) if self.local.spec.undone_files.contains(path) => {
                    after.history.extend(before.history.get(path).map(|it| (path.clone(), it.clone())));
                    outcome = Err(error);
                }
                written => written?,
            }
        }
        if after != before {
            self.save(&after).await?;
        }
        Ok((after, outcome))
    }

    /// Where the running container has other files than its root.
    async fn mount_points(&self) -> Vec<String> {
        let run = self.guest.sign_of_run().await.map(|_| RUN).into_iter().flatten();
        let devices = expand(&self.local.spec, &self.local.inputs).devices;
        let disks = devices.values().filter_map(|it| it.value("source").and(it.value("path")));
        disks.map(|it| format!("/{}", it.trim_matches('/'))).chain(run.chain(["/dev"]).map(str::to_owned)).collect()
    }

    /// Waits until the init of a container that has just started has mounted `/run`, if a file is declared there.
    async fn await_run(&self) {
        let (limit, pause) = MOUNT_WAIT;
        if self.local.spec.files.keys().any(|path| is_below(path, &RUN))
            && let Some(sign) = self.guest.sign_of_run().await
        {
            let mounted = async {
                while !self.guest.exists(sign).await {
                    sleep(pause).await;
                }
            };
            let _another_init_may_run = timeout(limit, mounted).await;
        }
    }

    fn owner(&self) -> (Revision, String) {
        (self.local.spec.first_uid(self.local.uid), self.local.spec.first_name(&self.guest.name).to_owned())
    }

    async fn record(&self) -> Option<OwnedRecord> {
        let bytes = self.host.metadata.read(self.root, &MetadataFile::declared_files()).await.ok()??;
        let mut stored = serde_json::from_slice(&bytes).ok().filter(|it: &OwnedRecord| it.owner == self.owner())?;
        // Release 6b3c8e9a kept no history. Its files that are as declared need no step.
        if stored.history.is_empty() {
            for (path, file) in &self.local.spec.files {
                if file.is_written_once() && self.guest.exists(path).await || self.guest.has(path, file).await {
                    stored.history.extend(PathHistory::default().after(Some(file)).map(|it| (path.clone(), it)));
                }
            }
        }
        Some(stored)
    }

    async fn save(&self, record: &OwnedRecord) -> Result<(), HostError> {
        let text = serde_json::json!(record).to_string();
        self.host.metadata.write(self.root, &MetadataFile::declared_files(), Some(text.as_bytes())).await
    }
}

fn is_below(path: &str, directories: &[impl AsRef<str>]) -> bool {
    directories.iter().any(|it| std::path::Path::new(path).starts_with(it.as_ref()))
}
