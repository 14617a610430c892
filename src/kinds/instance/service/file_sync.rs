//! Compares the declared files of an instance with its container, writes them, and runs their commands. Members and the clients of LXD
//! and Incus share this.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seedbed_model::{Config, Version};

use tokio::time::{sleep, timeout};

use super::file_disks::{self, not_restorable};
use super::file_history::{PathHistory, SAVED_BYTES_MAX, SavedContent, UndoneFiles, trim};
use super::file_record::SyncRecord;
use super::files::{DeclaredFile, disk_of};
use super::guest::Guest;

use seedbed_host::HostError;
use seedbed_host::health::CheckFailure;

/// The time limit of `on_change`.
pub const COMMAND_LIMIT: Duration = Duration::from_secs(120);
/// A server that reloads may pass a probe with its old configuration for a moment.
pub const RELOAD_TIME: Duration = Duration::from_secs(2);
/// How long an init may take to mount `/run`, and the pause between two looks.
const MOUNT_WAIT: (Duration, Duration) = (Duration::from_secs(20), Duration::from_millis(50));
const RUN: [&str; 2] = ["/run", "/var/run"];

/// What one attempt does.
struct FileWork {
    /// The new content of each path.
    writes: BTreeMap<String, SavedContent>,
    /// The paths whose files are [set aside](file_disks::set_aside) first.
    unsaved: Vec<String>,
    /// The record that has to be stored before the writes, and the one for afterwards.
    before: SyncRecord,
    after: SyncRecord,
}

/// The files of one instance.
pub struct FileSync<'a> {
    /// The instance.
    pub guest: &'a dyn Guest,
    /// Its declarations.
    pub files: &'a BTreeMap<String, DeclaredFile>,
    /// Its devices, with those of its profiles.
    pub devices: BTreeMap<String, Config>,
    /// The paths that a rollback restores from the record, and the version of the instance; `None` if the record saves no files.
    pub undone: Option<(&'a UndoneFiles, Version)>,
    /// Whether changes by hand stay.
    pub is_held: bool,
}

impl FileSync<'_> {
    /// What is to be done in the running container, as the text of a step; `None` when that is nothing.
    pub(super) async fn pending(&self, stored: Option<SyncRecord>) -> Option<String> {
        let files = self.files;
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

    /// Writes the files into the stopped container, except those that a mount would hide. A new root has no record.
    ///
    /// # Errors
    /// The first file that cannot be written.
    pub async fn before_start(&self, stored: Option<&SyncRecord>) -> Result<(), HostError> {
        let mounts = mount_points(&self.devices, self.sign_of_run().await.is_some());
        let mut work = self.work(stored, &mounts).await?;
        for (path, file) in self.files.iter().filter(|(path, it)| it.secret.is_some() && is_below(path, &mounts)) {
            // Release 6b3c8e9a wrote them there, where a published image would have them.
            work.writes.extend(self.guest.has(path, file).await.then(|| (path.clone(), SavedContent::Absent)));
        }
        // A new root needs no commands, because its programs have not read the files yet.
        if stored.is_none_or(|it| it.is_new) {
            work.before.is_new = true;
            work.after.record.due.clear();
        }
        self.write(stored, work).await?.1
    }

    /// Writes the files into the running container. Returns the record with their commands, beside the error of a file that cannot be
    /// rolled back, which holds nothing else back.
    ///
    /// # Errors
    /// The first other file that cannot be written.
    pub async fn while_running(&self, stored: &SyncRecord) -> Result<(SyncRecord, Result<(), HostError>), HostError> {
        if let Some(sign) = self.sign_of_run().await {
            let (limit, pause) = MOUNT_WAIT;
            let mounted = async {
                while !self.guest.exists(sign).await {
                    sleep(pause).await;
                }
            };
            let _another_init_may_run = timeout(limit, mounted).await;
        }
        self.write(Some(stored), self.work(Some(stored), &[]).await?).await
    }

    /// Rolls back the paths on the disks of the running container, which is about to stop or to get other devices. Fails only for a
    /// disk that leaves its path: the others are tried again with all files.
    pub(super) async fn restore_disks(&self, mut record: SyncRecord) -> Result<(), HostError> {
        let mut outcome = Ok(());
        for (path, history) in record.on_disks() {
            let leaves = history.disk != disk_of(&path, &self.devices);
            let restored = self.restore(&path, history, &mut record).await;
            outcome = outcome.and(if leaves { restored } else { Ok(()) });
        }
        outcome
    }

    async fn restore(&self, path: &str, mut history: PathHistory, record: &mut SyncRecord) -> Result<(), HostError> {
        let (file, version) = (self.files.get(path), self.returns_to(path));
        let Some((saved, is_forced)) = history.to_restore(file, version) else { return Ok(()) };
        let found = self.guest.read(path, SAVED_BYTES_MAX).await?;
        if found.as_ref() == Some(&saved) || !(is_forced || history.is_unchanged(found.as_ref())) {
            return Ok(());
        }
        record.undone_commands.extend(history.orphaned_command(file));
        record.record = record.record.before_writing(self.files, &[path.to_owned()]);
        self.guest.save(record).await?;
        self.prepare(path, &mut history, Some(&saved)).await?;
        self.guest.write(path, &saved).await?;
        record.history.extend(history.after(file, version, true).map(|it| (path.to_owned(), it)));
        trim(&mut record.history);
        self.guest.save(record).await
    }

    /// Updates the history of a path before it gets the `next` content, if any. Returns whether the present one was saved.
    async fn prepare(
        &self,
        path: &str,
        history: &mut PathHistory,
        next: Option<&SavedContent>,
    ) -> Result<bool, HostError> {
        let file = self.files.get(path);
        let version = self.undone.map(|(_, version)| version).filter(|_| history.must_save(file, next.is_some()));
        if let Some(version) = version {
            self.guest.read(path, SAVED_BYTES_MAX).await?.into_iter().for_each(|it| history.save(it, file, version));
        }
        next.into_iter().for_each(|it| history.note_write(it));
        Ok(version.is_some())
    }

    /// Runs the commands that are due, and returns the first that fails, with its path. If the instance `is_checked`, its programs then
    /// get the time to reload.
    ///
    /// # Errors
    /// When the record cannot be stored.
    pub async fn run_commands(
        &self,
        written: &SyncRecord,
        is_checked: bool,
    ) -> Result<Option<(String, CheckFailure)>, HostError> {
        let (mut first, mut failed, commands) = (None, Vec::new(), written.record.commands(self.files));
        for command in written.undone_commands.iter().filter(|it| commands.iter().all(|(_, due)| due != it)) {
            let _it_may_be_the_cause_of_the_rollback = self.guest.run(command).await;
        }
        for (path, command) in &commands {
            if let Err(failure) = self.guest.run(command).await {
                failed.push(*command);
                first.get_or_insert(((*path).to_owned(), failure));
            }
        }
        let record = written.record.after_commands(self.files, &failed);
        self.guest.save(&SyncRecord { record, undone_commands: BTreeSet::new(), ..written.clone() }).await?;
        if first.is_none() && is_checked && !(commands.is_empty() && written.undone_commands.is_empty()) {
            sleep(RELOAD_TIME).await;
        }
        Ok(first)
    }

    fn is_undone(&self, path: &str) -> bool {
        self.returns_to(path).is_some()
    }

    fn returns_to(&self, path: &str) -> Option<Version> {
        self.undone?.0.get(path).copied()
    }

    /// That of the guest, if a path in `/run` is to be written.
    async fn sign_of_run(&self) -> Option<&'static str> {
        self.files
            .keys()
            .chain(self.undone.iter().flat_map(|(all, _)| all.keys()))
            .find(|path| is_below(path, &RUN))?;
        self.guest.sign_of_run().await
    }

    /// Compares all paths that are not below one of the `mounts`.
    async fn work(&self, stored: Option<&SyncRecord>, mounts: &[String]) -> Result<FileWork, HostError> {
        let (files, mut before) = (self.files, stored.cloned().unwrap_or_default());
        // `delete: allow` is rolled back too. A file that release 6b3c8e9a has written can only be deleted.
        let is_restored = |path: &String| {
            self.is_undone(path)
                && before.history.get(path).is_some_and(|it| !it.is_unsaved_on(&disk_of(path, &self.devices)))
        };
        before.record.deletable.retain(|path, _| !is_restored(path));
        let all = files.keys().chain(before.history.keys()).chain(before.record.deletable.keys());
        let paths: BTreeSet<String> =
            all.map(|it| file_disks::path_of(it).to_owned()).filter(|path| !is_below(path, mounts)).collect();
        let mut unsaved = Vec::new();
        for path in &paths {
            let disk = disk_of(path, &self.devices);
            if file_disks::follow(self.guest, &mut before.history, (path, files.get(path)), &disk).await? {
                unsaved.push(path.clone());
            }
        }
        let (mut writes, mut next) = (BTreeMap::new(), before.history.clone());
        let (mut saved, mut changed) = (Vec::new(), Vec::new());
        for path in paths {
            let disk = disk_of(&path, &self.devices);
            let (file, mut history) = (files.get(&path), next.remove(&path).unwrap_or_default().on(disk));
            let content = self.wanted(&path, &history, before.record.deletable.contains_key(&path)).await?;
            if content.is_some() || self.undone.is_some() && history.changes_on_disk(file, self.returns_to(&path)) {
                before.undone_commands.extend(history.orphaned_command(file).filter(|_| self.is_undone(&path)));
                changed.push(path.clone());
            }
            let has_saved = self.prepare(&path, &mut history, content.as_ref()).await?;
            if content.is_some() && self.undone.is_some() {
                before.history.insert(path.clone(), history.clone());
                saved.extend(has_saved.then(|| path.clone()));
            }
            let after = history.after(file, self.returns_to(&path), content.is_some());
            next.extend(after.map(|it| (path.clone(), it)));
            writes.extend(content.map(|it| (path, it)));
        }
        [&mut before.history, &mut next].into_iter().for_each(trim);
        if let Some(path) = saved.iter().find(|path| before.history.get(*path).is_some_and(PathHistory::is_incomplete))
            && stored.is_some_and(|it| !it.is_new)
            && self.guest.is_on_trial()
        {
            return Err(not_restorable(path, &format!("an instance saves at most {} KiB", SAVED_BYTES_MAX >> 10)));
        }
        before.record = before.record.before_writing(files, &changed);
        Ok(FileWork { writes, unsaved, after: SyncRecord { history: next, is_new: false, ..before.clone() }, before })
    }

    /// The content that a path is to get; `None` if it stays as it is.
    async fn wanted(
        &self,
        path: &str,
        history: &PathHistory,
        is_deletable: bool,
    ) -> Result<Option<SavedContent>, HostError> {
        let file = self.files.get(path);
        if let Some((saved, is_forced)) = history.to_restore(file, self.returns_to(path)) {
            let found = self.guest.read(path, SAVED_BYTES_MAX).await?;
            if is_forced || history.is_unchanged(found.as_ref()) {
                return Ok(Some(saved).filter(|it| found.as_ref() != Some(it)));
            }
        }
        let Some(file) = file else {
            return Ok((is_deletable && !history.has_ended()).then_some(SavedContent::Absent));
        };
        let declared = SavedContent::declared(file);
        let is_left_alone = file.is_written_once() || self.is_held && history.has_declared(declared.as_ref());
        // A file that cannot be read is written, so that the write reports why.
        let is_current = if is_left_alone { self.guest.exists(path).await } else { self.guest.has(path, file).await };
        Ok(declared.filter(|_| !is_current))
    }

    async fn write(
        &self,
        stored: Option<&SyncRecord>,
        FileWork { writes, unsaved, before, mut after }: FileWork,
    ) -> Result<(SyncRecord, Result<(), HostError>), HostError> {
        for path in &unsaved {
            file_disks::set_aside(self.guest, path).await?;
        }
        if stored != Some(&before) {
            self.guest.save(&before).await?;
        }
        // A directory may take the place of a deleted file.
        let (deleted, written): (Vec<_>, Vec<_>) = writes.iter().partition(|(_, it)| **it == SavedContent::Absent);
        let mut outcome = Ok(());
        for (path, content) in deleted.into_iter().chain(written) {
            match self.guest.write(path, content).await {
                Err(error) if self.is_undone(path) => {
                    after.history.extend(before.history.get(path).map(|it| (path.clone(), it.clone())));
                    outcome = Err(error);
                }
                written => written?,
            }
        }
        if after != before {
            self.guest.save(&after).await?;
        }
        Ok((after, outcome))
    }
}

/// Where a running container has other files than its root.
fn mount_points(devices: &BTreeMap<String, Config>, mounts_run: bool) -> Vec<String> {
    let disks = devices.values().filter_map(|it| it.value("source").and(it.value("path")));
    let of_init = RUN.into_iter().filter(|_| mounts_run).chain(["/dev"]);
    disks.map(|it| format!("/{}", it.trim_matches('/'))).chain(of_init.map(str::to_owned)).collect()
}

/// Whether a path may be out of reach while a container with these devices is stopped.
pub fn may_be_mounted(path: &str, devices: &BTreeMap<String, Config>) -> bool {
    is_below(path, &mount_points(devices, true))
}

fn is_below(path: &str, directories: &[impl AsRef<str>]) -> bool {
    directories.iter().any(|it| std::path::Path::new(path).starts_with(it.as_ref()))
}
