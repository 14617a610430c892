//! What is remembered of the files of an instance between two attempts. Pure.
//!
//! A command is recorded as due before its file is written. So it runs at least once, wherever an attempt ends.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::file_history::PathHistory;
use super::files::DeclaredFile;

type Files = BTreeMap<String, DeclaredFile>;

/// The record of one instance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FileRecord {
    /// The paths whose `on_change` has still to run. The command is that of the newest declaration, so it can be corrected.
    pub due: BTreeSet<String>,
    /// The paths with `delete: allow`, each with its last `on_change`.
    pub deletable: BTreeMap<String, Vec<String>>,
}

/// The same with what only a member stores.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct SyncRecord {
    /// The part that the inventory of an LXD or Incus has too.
    #[serde(flatten)]
    pub record: FileRecord,
    pub(super) history: BTreeMap<String, PathHistory>,
    /// The `on_change` of declarations that were rolled back. Each runs once more, so that its program reads the restored files.
    pub(super) undone_commands: BTreeSet<Vec<String>>,
    /// Whether the root has yet to get all of its first files.
    pub(super) is_new: bool,
}

impl From<FileRecord> for SyncRecord {
    fn from(record: FileRecord) -> Self {
        Self { record, ..Self::default() }
    }
}

impl FileRecord {
    /// The record before the paths in `written` are written.
    #[must_use]
    pub fn before_writing(&self, files: &Files, written: &[String]) -> Self {
        let has_command = |path: &&String| files.get(*path).is_some_and(|file| !file.on_change.is_empty());
        let mut deletable = self.deletable.clone();
        deletable.retain(|path, _| !files.contains_key(path));
        let allowed = files.iter().filter(|(_, file)| file.may_be_deleted());
        deletable.extend(allowed.map(|(path, file)| (path.clone(), file.on_change.clone())));
        Self { due: self.due.iter().chain(written).filter(has_command).cloned().collect(), deletable }
    }

    /// The paths to delete.
    pub fn undeclared<'a>(&'a self, files: &Files) -> impl Iterator<Item = &'a String> {
        self.deletable.keys().filter(|path| !files.contains_key(*path))
    }

    /// The commands to run after the writes and deletions, each once and with its first path.
    pub fn commands<'a>(&'a self, files: &'a Files) -> Vec<(&'a str, &'a [String])> {
        let of_written = self.due.iter().filter_map(|path| Some((path, &files.get(path)?.on_change)));
        let of_deleted = self.deletable.iter().filter(|(path, _)| !files.contains_key(*path));
        let mut seen = BTreeSet::new();
        let all = of_written.chain(of_deleted).filter(|(_, command)| !command.is_empty() && seen.insert(*command));
        all.map(|(path, command)| (path.as_str(), command.as_slice())).collect()
    }

    /// The record after all commands have run. Those of deleted files are not repeated: no manifest could correct them.
    #[must_use]
    pub fn after_commands(&self, files: &Files, failed: &[&[String]]) -> Self {
        let mut next = self.clone();
        next.due.retain(|path| files.get(path).is_some_and(|file| failed.contains(&file.on_change.as_slice())));
        next.deletable.retain(|path, _| files.contains_key(path));
        next
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn files(value: serde_json::Value) -> Files {
        serde_json::from_value(value).expect("files")
    }

    #[test]
    fn a_shared_command_runs_once_and_stays_due_until_it_has_succeeded() {
        let declared = files(json!({"/a": {"on_change": ["reload"]}, "/b": {"on_change": ["reload"]}, "/c": {}}));
        let record = FileRecord::default().before_writing(&declared, &["/a", "/b", "/c"].map(str::to_owned));
        let reload = ["reload".to_owned()];
        assert_eq!(record.commands(&declared), [("/a", &reload[..])]);
        assert_eq!(record.after_commands(&declared, &[&reload]), record);
        assert_eq!(record.after_commands(&declared, &[]), FileRecord::default());
        let corrected = files(json!({"/a": {"on_change": ["restart"]}}));
        assert_eq!(record.before_writing(&corrected, &[]).commands(&corrected), [("/a", &["restart".to_owned()][..])]);
    }

    #[test]
    fn only_a_file_that_last_allowed_it_is_deleted() {
        let allowed = files(json!({"/a": {"delete": "allow"}, "/b": {"delete": "allow"}, "/c": {}}));
        let record = FileRecord::default().before_writing(&allowed, &[]);
        let record = record.before_writing(&files(json!({"/a": {"delete": "allow"}, "/b": {}})), &[]);
        assert_eq!(record.undeclared(&Files::new()).collect::<Vec<_>>(), ["/a"]);
        assert_eq!(record.after_commands(&Files::new(), &[]), FileRecord::default());
    }
}
