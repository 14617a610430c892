//! The history of a path belongs to the disk that has the path: it outlasts the root, and waits while that disk is detached or hidden.

use std::collections::BTreeMap;

use seedbed_host::HostError;
use seedbed_model::{Config, ReasonCode};

use super::file_history::{PathHistory, SAVED_BYTES_MAX, SavedContent, digest, trim};
use super::file_record::SyncRecord;
use super::files::{DeclaredFile, FILE_BYTES_MAX, disk_of};
use super::guest::Guest;

/// A waiting history is stored under its disk and its path, with this character between them. No path has it.
const SEPARATOR: char = '\0';

/// The path in a key of [`SyncRecord::history`].
pub(super) fn path_of(key: &str) -> &str {
    key.split_once(SEPARATOR).map_or(key, |(_, path)| path)
}

/// Gives a path the history of the `disk` that has it now. Returns whether a declaration is about to replace a file of that disk
/// which no rollback restores.
pub(super) async fn follow(
    guest: &dyn Guest,
    all: &mut BTreeMap<String, PathHistory>,
    (path, file): (&str, Option<&DeclaredFile>),
    disk: &str,
) -> Result<bool, HostError> {
    let key_on = |disk: &str| format!("{disk}{SEPARATOR}{path}");
    // A disk that has left and returned between two attempts is checked like any that returns.
    if let Some(returned) = all.get(path).filter(|it| it.may_be_detached && it.disk == disk).cloned() {
        all.extend([(path.to_owned(), returned.clone().on(String::new())), (key_on(disk), returned)]);
    }
    let (left, waiting) = (all.get(path).filter(|it| it.disk != disk).cloned(), all.remove(&key_on(disk)));
    if left.is_none() && waiting.is_none() {
        return Ok(false);
    }
    let found = guest.read(path, SAVED_BYTES_MAX).await?;
    // A file that was changed meanwhile is newer than the saved one.
    let waiting = waiting.filter(|it| it.is_unchanged(found.as_ref()));
    let mut is_unsaved = false;
    if let Some(left) = left {
        let is_foreign = found != Some(SavedContent::Absent)
            && !waiting.iter().chain([&left]).any(|it| it.has_declared(found.as_ref()));
        let is_replaced = file.is_some_and(|it| !it.is_written_once() && SavedContent::declared(it) != found);
        // A rollback restores only the paths whose declarations it changes.
        is_unsaved = left.is_declared() && is_foreign && is_replaced && !disk.is_empty();
        if is_unsaved && guest.is_on_trial() {
            return Err(not_restorable(path, NEW_DISK));
        }
        all.insert(path.to_owned(), left.clone().on(disk.to_owned()));
        all.extend(left.has_saved().then(|| (key_on(&left.disk), left)));
    }
    all.extend(waiting.map(|it| (path.to_owned(), it)));
    Ok(is_unsaved)
}

/// Copies the file at a path to a hidden name beside it, with its owner and mode. The name has a digest, so that no copy replaces
/// another.
///
/// # Errors
/// When the file is beyond the limit, or cannot be read or written.
pub async fn set_aside(guest: &dyn Guest, path: &str) -> Result<(), HostError> {
    match guest.read(path, FILE_BYTES_MAX).await? {
        None | Some(SavedContent::Absent) => Ok(()),
        Some(SavedContent::TooLarge) => {
            let cause =
                format!("its disk has a file there that is too large to save: over {} KiB", FILE_BYTES_MAX >> 10);
            let refusal = HostError::permanent(format!("replace {path}"), ReasonCode::SourceGone, cause);
            Err(refusal.hinting("move or delete that file first"))
        }
        Some(found) => guest.write(&copy_path(path, &digest(Some(&found))), &found).await,
    }
}

/// Where [`set_aside`] puts the file of a path. Programs that read a whole directory skip a name with a leading dot.
pub fn copy_path(path: &str, digest: &str) -> String {
    let (directory, name) = path.rsplit_once('/').unwrap_or_default();
    format!("{directory}/.{name}.replaced-{digest}")
}

/// One cause for [`not_restorable`].
pub const NEW_DISK: &str = "the same apply attaches its disk";

/// The refusal to replace a file during a trial.
pub fn not_restorable(path: &str, cause: &str) -> HostError {
    let cause = format!("a rollback could not restore it: {cause}");
    HostError::permanent(format!("replace {path}"), ReasonCode::SourceGone, cause)
        .hinting("delete the file first, or apply it without --rollback and --confirm")
}

impl SyncRecord {
    /// The record with which a new root begins: what is known of the paths on the other disks.
    #[must_use]
    pub fn for_next_root(&self, devices: &BTreeMap<String, Config>) -> Self {
        let mut next = Self { is_new: true, history: self.on_disks(), ..Self::default() };
        next.record.deletable.clone_from(&self.record.deletable);
        next.record.deletable.retain(|path, _| !disk_of(path, devices).is_empty());
        next
    }

    /// [That record](Self::for_next_root), together with the one that the next root has brought.
    pub(super) fn carried_into(self, own: Option<Self>) -> Self {
        let Some(mut own) = own else { return self };
        own.history.extend(self.history);
        trim(&mut own.history);
        own
    }

    /// The record before the container gets these devices; `None` if no disk with saved files leaves its path.
    pub(super) fn before_detaching(mut self, devices: &BTreeMap<String, Config>) -> Option<Self> {
        let mut leaving = self.on_disks();
        leaving.retain(|key, it| !it.may_be_detached && it.disk != disk_of(path_of(key), devices));
        leaving.values_mut().for_each(|it| it.may_be_detached = true);
        (!leaving.is_empty()).then(|| {
            self.history.extend(leaving);
            self
        })
    }

    /// The histories with a content that was saved from another disk than the root.
    pub(super) fn on_disks(&self) -> BTreeMap<String, PathHistory> {
        let mut all = self.history.clone();
        all.retain(|_, it| !it.disk.is_empty() && it.has_saved());
        all
    }
}
