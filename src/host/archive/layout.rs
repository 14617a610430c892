//! Where the files of a volume and of its snapshots stand in an archive.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::{ArchiveEntry, ArchiveError, EntryKind, shown};

/// One directory of an archive, with the files of a volume or of one of its snapshots.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Section {
    /// The directory: `backup/container`.
    pub prefix: PathBuf,
    /// The snapshot as the machine calls it; `None` for the volume itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot: Option<String>,
}

impl Section {
    /// The volume itself, in this directory.
    pub fn volume(prefix: impl Into<PathBuf>) -> Self {
        Self { prefix: prefix.into(), snapshot: None }
    }

    /// A snapshot, in this directory.
    pub fn snapshot(prefix: impl Into<PathBuf>, name: impl Into<String>) -> Self {
        Self { prefix: prefix.into(), snapshot: Some(name.into()) }
    }
}

/// Sorts the entries of an archive into its sections.
pub struct Layout {
    sections: Vec<Section>,
    is_seen: Vec<bool>,
}

impl Layout {
    /// The layout of an archive that must have all of these sections.
    pub fn new(sections: &[Section]) -> Self {
        Self { sections: sections.to_vec(), is_seen: vec![false; sections.len()] }
    }

    /// The index of an entry's section, and the entry with paths that begin there; `None` for an entry of no section.
    ///
    /// # Errors
    /// For a hard link to a file outside of its section: writing to a volume would change its snapshot.
    pub fn locate(&mut self, mut entry: ArchiveEntry) -> Result<Option<(usize, ArchiveEntry)>, ArchiveError> {
        let found = self.sections.iter().position(|section| entry.path.starts_with(&section.prefix));
        let Some(index) = found else { return Ok(None) };
        let prefix = &self.sections[index].prefix;
        let inner = |path: &Path| match path.strip_prefix(prefix) {
            Ok(inner) => Ok(inner.to_owned()),
            Err(_) => Err(ArchiveError::refused(format!("a hard link leads out of `{}`", name_of(prefix)))),
        };
        entry.path = inner(&entry.path)?;
        if let EntryKind::Hardlink(to) = &mut entry.kind {
            *to = inner(to)?;
        }
        self.is_seen[index] = true;
        Ok(Some((index, entry)))
    }

    /// Checks that the archive had every section.
    ///
    /// # Errors
    /// The first one that it did not have.
    pub fn finish(self) -> Result<(), ArchiveError> {
        match self.sections.iter().zip(self.is_seen).find(|(_, is_seen)| !is_seen) {
            Some((section, _)) => Err(ArchiveError::refused(format!("it has no `{}`", name_of(&section.prefix)))),
            None => Ok(()),
        }
    }
}

fn name_of(path: &Path) -> String {
    shown(path.as_os_str().as_encoded_bytes())
}
