//! What the declared paths of an instance held before, so that a rollback restores the files and not only their declarations. Pure.
//!
//! A member saves what it replaces under the version of the instance. The planner lists the paths of a rollback in [`UNDONE_FILES`],
//! each with the version that it returns to.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use data_encoding::{BASE64, HEXLOWER};
use seedbed_model::{Version, json_len};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::files::DeclaredFile;

/// The field of a spec with its [`UndoneFiles`].
pub const UNDONE_FILES: &str = "undone_files";
/// The size of all saved files of an instance.
pub const SAVED_BYTES_MAX: usize = 512 << 10;
/// The number of saved contents of one path.
pub const SAVED_VERSIONS_MAX: usize = 16;
/// The number of paths that keep their saved contents although they are no longer declared.
pub const ENDED_PATHS_MAX: usize = 100;
/// The share of the histories in the size of a stored record.
const HISTORIES_BYTES_MAX: usize = 800 << 10;

/// The paths that were last changed by a rollback, each with the version of the instance that it returns to.
pub type UndoneFiles = BTreeMap<String, Version>;

/// What a path holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SavedContent {
    /// Nothing.
    Absent,
    /// A regular file.
    File {
        /// Its owner, its group and its mode.
        attributes: (u32, u32, u32),
        /// Its bytes.
        base64: String,
    },
    /// A link, with its target.
    Symlink(String),
    /// A file beyond the limit of the reader.
    TooLarge,
}

impl SavedContent {
    /// A file with these bytes, unless they are more than `bytes_max`.
    pub fn of_file(attributes: (u32, u32, u32), bytes: &[u8], bytes_max: usize) -> Self {
        if bytes.len() > bytes_max { Self::TooLarge } else { Self::File { attributes, base64: BASE64.encode(bytes) } }
    }

    /// What a declaration puts at its path; `None` for a secret that an export has left out.
    pub fn declared(file: &DeclaredFile) -> Option<Self> {
        Some(Self::File { attributes: file.attributes(), base64: BASE64.encode(file.text()?.as_bytes()) })
    }
}

/// What a path held until a version of its instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct SavedVersion {
    until: Version,
    content: SavedContent,
    /// Whether a declaration has found its own text. On a shared volume, another instance may then have the original.
    was_adopted: bool,
}

/// What is known of one path.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct PathHistory {
    /// Whether a declaration decides what is at the path. Otherwise the programs of the instance do.
    is_enforced: bool,
    /// The digest of the declaration that was last carried out; empty once that has ended.
    digest: String,
    /// The digests of the latest contents that declarations and rollbacks have put there, or have begun to.
    written: Vec<String>,
    /// Whether the last declaration, or its end, has handed such a content over to the instance.
    is_handed_over: bool,
    on_change: Vec<String>,
    /// The oldest first.
    saved: Vec<SavedVersion>,
    /// The entry of [`UNDONE_FILES`] that was carried out.
    restored: Option<Version>,
    /// The disk that has the path; empty for the root.
    pub disk: String,
    /// Whether the container may have another disk at the path by now.
    pub may_be_detached: bool,
}

impl PathHistory {
    /// The history of a path that is on this disk now. What was saved from another one must not be written here.
    pub fn on(self, disk: String) -> Self {
        let saved = if disk == self.disk { self.saved } else { Vec::new() };
        Self { disk, saved, may_be_detached: false, ..self }
    }

    pub fn has_saved(&self) -> bool {
        !self.saved.is_empty()
    }

    /// Whether this disk has the declared text, and nothing is known of what that has replaced.
    pub fn is_unsaved_on(&self, disk: &str) -> bool {
        self.is_enforced && !self.has_saved() && self.disk == disk && !self.may_be_detached
    }

    pub fn is_declared(&self) -> bool {
        !self.digest.is_empty()
    }

    /// Whether the end of its declaration has been carried out.
    pub fn has_ended(&self) -> bool {
        self.is_handed_over && !self.is_declared()
    }

    /// Whether the present content has to be saved before a write, or before this declaration is enforced.
    pub fn must_save(&self, file: Option<&DeclaredFile>, writes: bool) -> bool {
        !self.is_enforced && (writes || is_enforced(file))
    }

    pub fn save(&mut self, mut content: SavedContent, file: Option<&DeclaredFile>, until: Version) {
        let was_adopted = is_enforced(file) && file.and_then(SavedContent::declared).as_ref() == Some(&content);
        if !self.is_unchanged(Some(&content)) {
            // No rollback undoes what programs have written into a file that was theirs.
            self.saved.clear();
        } else if self.is_handed_over && self.has_declared(Some(&content)) {
            // It was written once from a declaration, from which a rollback writes it again.
            content = SavedContent::Absent;
        }
        let was_adopted = self.saved.pop_if(|it| it.content == content).is_none_or(|it| it.was_adopted) && was_adopted;
        self.saved.push(SavedVersion { until, content, was_adopted });
        if self.saved.len() > SAVED_VERSIONS_MAX + 1 {
            self.saved.remove(0);
            self.saved[0].content = SavedContent::TooLarge;
        }
        (self.is_enforced, self.restored) = (is_enforced(file), None);
    }

    /// Notes that the path gets this content.
    pub fn note_write(&mut self, content: &SavedContent) {
        if *content != SavedContent::TooLarge {
            let digest = digest(Some(content));
            self.written.retain(|it| *it != digest);
            self.written.insert(0, digest);
            self.written.truncate(SAVED_VERSIONS_MAX);
        }
    }

    /// Whether the last content was too large to be saved.
    pub fn is_incomplete(&self) -> bool {
        self.saved.last().is_some_and(|it| it.content == SavedContent::TooLarge)
    }

    /// The content that a rollback to this declaration and version has yet to restore, and whether it also replaces a changed file.
    pub fn to_restore(&self, file: Option<&DeclaredFile>, version: Option<Version>) -> Option<(SavedContent, bool)> {
        let version = version.filter(|_| self.restored != version && !is_enforced(file))?;
        // An instance that was stopped has not carried out every version.
        let saved =
            self.saved.iter().find(|it| it.until > version).or(self.saved.last().filter(|_| self.is_enforced))?;
        let content = match (file, &saved.content) {
            (Some(file), SavedContent::Absent) => SavedContent::declared(file)?,
            (_, content) => content.clone(),
        };
        Some((content, self.is_enforced && !self.may_be_detached && (self.disk.is_empty() || !saved.was_adopted)))
    }

    /// Whether a path on a disk is to have another content. An instance that shares the disk may have written that already.
    pub fn changes_on_disk(&self, file: Option<&DeclaredFile>, version: Option<Version>) -> bool {
        let is_redeclared = || is_enforced(file) && !self.has_declared(file.and_then(SavedContent::declared).as_ref());
        !self.disk.is_empty() && (is_redeclared() || self.to_restore(file, version).is_some())
    }

    /// Whether nobody else has written what is `found`.
    pub fn is_unchanged(&self, found: Option<&SavedContent>) -> bool {
        self.written.contains(&digest(found))
    }

    /// Whether the last declaration had this content.
    pub fn has_declared(&self, content: Option<&SavedContent>) -> bool {
        self.digest == digest(content)
    }

    /// The command that has told a program of the last declaration, unless the next one has its own.
    pub fn orphaned_command(&self, file: Option<&DeclaredFile>) -> Option<Vec<String>> {
        (!self.on_change.is_empty() && file.is_none_or(|it| it.on_change.is_empty())).then(|| self.on_change.clone())
    }

    /// The history once a declaration and the rollback to a version are carried out; `None` if nothing is left to know.
    pub fn after(mut self, file: Option<&DeclaredFile>, restored: Option<Version>, has_written: bool) -> Option<Self> {
        let content = file.and_then(SavedContent::declared);
        let declared = file.map(|_| digest(content.as_ref())).unwrap_or_default();
        let is_ours = has_written || self.is_enforced || self.is_handed_over && self.digest == declared;
        (self.is_enforced, self.digest) = (is_enforced(file), declared);
        self.is_handed_over = is_ours && !self.is_enforced;
        content.iter().filter(|_| is_enforced(file)).for_each(|it| self.note_write(it));
        file.into_iter().for_each(|it| self.on_change.clone_from(&it.on_change));
        (file.is_some() || self.has_saved()).then_some(Self { restored, ..self })
    }

    fn last_saved(&self) -> Option<Version> {
        self.saved.last().map(|it| it.until)
    }
}

fn is_enforced(file: Option<&DeclaredFile>) -> bool {
    file.is_some_and(|it| !it.is_written_once())
}

/// Gives up saved files until all fit, the oldest first.
pub(super) fn trim(all: &mut BTreeMap<String, PathHistory>) {
    let is_undeclared = |it: &PathHistory| !it.is_declared() && !it.is_enforced;
    for _ in ENDED_PATHS_MAX..all.values().filter(|it| is_undeclared(it)).count() {
        let oldest = all.iter().filter(|(_, it)| is_undeclared(it)).min_by_key(|(_, it)| it.last_saved());
        oldest.map(|(path, _)| path.clone()).and_then(|path| all.remove(&path));
    }
    let size = |it: &SavedVersion| if let SavedContent::File { base64, .. } = &it.content { base64.len() } else { 0 };
    let overhead = json_len(all) - all.values().flat_map(|it| &it.saved).map(size).sum::<usize>();
    let mut room = HISTORIES_BYTES_MAX.saturating_sub(overhead).min(SAVED_BYTES_MAX.div_ceil(3) * 4);
    let mut saved = Vec::from_iter(all.values_mut().flat_map(|it| &mut it.saved));
    saved.sort_by_key(|it| Reverse(it.until));
    for it in saved {
        match room.checked_sub(size(it)) {
            Some(left) => room = left,
            None => it.content = SavedContent::TooLarge,
        }
    }
}

pub(super) fn digest(content: Option<&SavedContent>) -> String {
    HEXLOWER.encode(&Sha256::digest(serde_json::json!(content).to_string())[..8])
}
