//! What the declared paths of an instance held before, so that a rollback restores the files and not only their declarations. Pure.
//!
//! A member cannot tell a rollback from an edit, so the planner lists the paths in [`UNDONE_FILES`].

use std::collections::{BTreeMap, BTreeSet};

use data_encoding::{BASE64, HEXLOWER};
use seedbed_model::Spec;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::files::{self, DeclaredFile};

/// The field of a spec with the paths whose declarations were last changed by a rollback.
pub const UNDONE_FILES: &str = "undone_files";
/// The size of all saved files of an instance.
pub const SAVED_BYTES_MAX: usize = 512 << 10;

/// Updates [`UNDONE_FILES`] in the `next` spec of an instance.
pub fn mark_undone(stored: &Spec, next: &mut Spec, is_rollback: bool) {
    let (old, new) = (files::of(stored), files::of(next));
    let changed = old.keys().chain(new.keys()).filter(|path| old.get(*path) != new.get(*path)).cloned().collect();
    let marked: BTreeSet<String> =
        next.0.remove(UNDONE_FILES).and_then(|it| BTreeSet::deserialize(&it).ok()).unwrap_or_default();
    let marked = if is_rollback { &marked | &changed } else { &marked - &changed };
    next.0.extend((!marked.is_empty()).then(|| (UNDONE_FILES.to_owned(), marked.into_iter().collect())));
}

/// How far a declaration decides what is at a path.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum FileControl {
    #[default]
    Undeclared,
    IfNotPresent,
    Override,
}

impl FileControl {
    fn of(file: Option<&DeclaredFile>) -> Self {
        file.map_or(Self::Undeclared, |it| if it.is_written_once() { Self::IfNotPresent } else { Self::Override })
    }
}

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

/// What is known of one path.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct PathHistory {
    /// These three are of the declaration that was last carried out.
    control: FileControl,
    digest: String,
    on_change: Vec<String>,
    /// The content that a declaration has displaced, by the control that it had been under.
    saved: Vec<(FileControl, SavedContent)>,
    /// The disk that has the path; empty for the root.
    pub disk: String,
}

impl PathHistory {
    /// Whether the present content has to be saved before it is replaced for this declaration, or deleted without one.
    pub fn must_save(&self, file: Option<&DeclaredFile>) -> bool {
        ![FileControl::Override, FileControl::of(file)].contains(&self.control)
            && self.saved_under(self.control).is_none()
    }

    /// The history of a path that is on this disk now. What was saved from another one must not be written here.
    pub fn on(self, disk: String) -> Self {
        if disk == self.disk { self } else { Self { disk, saved: Vec::new(), ..self } }
    }

    pub fn has_saved(&self) -> bool {
        !self.saved.is_empty()
    }

    pub fn save(&mut self, content: SavedContent) {
        // A declaration has this text, which may be secret.
        let content = if self.has_declared(Some(&content)) { SavedContent::Absent } else { content };
        self.saved.push((self.control, content));
    }

    /// Whether the last content was too large to be saved.
    pub fn is_incomplete(&self) -> bool {
        self.saved.last().is_some_and(|(_, it)| *it == SavedContent::TooLarge)
    }

    /// The content that a rollback to this declaration restores.
    pub fn to_restore(&self, file: Option<&DeclaredFile>) -> Option<SavedContent> {
        let saved = match (self.control, file) {
            (FileControl::Override, None) => &self.saved.last()?.1,
            _ => self.saved_under(FileControl::of(file))?,
        };
        file.filter(|_| *saved == SavedContent::Absent).map_or_else(|| Some(saved.clone()), SavedContent::declared)
    }

    /// Whether the programs of the instance have written what is `found`, while no declaration enforced the path.
    pub fn is_of_instance(&self, found: Option<&SavedContent>) -> bool {
        match self.control {
            FileControl::IfNotPresent => !self.has_declared(found),
            // With such an entry, an interrupted attempt has written it.
            FileControl::Undeclared => {
                found != Some(&SavedContent::Absent) && self.saved_under(FileControl::Undeclared).is_none()
            }
            FileControl::Override => false,
        }
    }

    /// Whether the last declaration had this content.
    pub fn has_declared(&self, content: Option<&SavedContent>) -> bool {
        self.digest == digest(content)
    }

    /// The command that has told a program of the last declaration, unless the next one has its own.
    pub fn orphaned_command(&self, file: Option<&DeclaredFile>) -> Option<Vec<String>> {
        (!self.on_change.is_empty() && file.is_none_or(|it| it.on_change.is_empty())).then(|| self.on_change.clone())
    }

    /// The history once a declaration is carried out; `None` if nothing is left to know.
    pub fn after(&self, file: Option<&DeclaredFile>) -> Option<Self> {
        let mut next = Self { control: FileControl::of(file), disk: self.disk.clone(), ..Self::default() };
        next.saved.extend(self.saved.iter().filter(|(control, _)| *control != next.control).cloned());
        if let Some(file) = file {
            next.digest = digest(SavedContent::declared(file).as_ref());
            next.on_change.clone_from(&file.on_change);
        }
        (file.is_some() || self.control != FileControl::Override && !next.saved.is_empty()).then_some(next)
    }

    fn saved_under(&self, control: FileControl) -> Option<&SavedContent> {
        self.saved.iter().find(|(under, _)| *under == control).map(|(_, content)| content)
    }
}

/// Gives up saved files until all fit. Those of the `latest` paths stay if any can.
pub(super) fn trim(all: &mut BTreeMap<String, PathHistory>, latest: &BTreeSet<String>) {
    let (mut histories, mut room) = (Vec::from_iter(all), SAVED_BYTES_MAX.div_ceil(3) * 4);
    histories.sort_by_key(|(path, _)| !latest.contains(*path));
    for (_, content) in histories.into_iter().flat_map(|(_, it)| it.saved.iter_mut().rev()) {
        let SavedContent::File { base64, .. } = content else { continue };
        match room.checked_sub(base64.len()) {
            Some(left) => room = left,
            None => *content = SavedContent::TooLarge,
        }
    }
}

fn digest(content: Option<&SavedContent>) -> String {
    HEXLOWER.encode(&Sha256::digest(serde_json::json!(content).to_string())[..8])
}
