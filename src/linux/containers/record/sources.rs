//! The sources of the disks that a container has had since its start.

use std::collections::BTreeMap;

use super::Folder;
use seedbed_host::HostError;

const SOURCES: &str = "sources.json";
const REPLACED_SOURCES: &str = "replaced-sources.json";

impl Folder {
    /// The device and inode that a disk shows: its source may have been replaced since.
    pub fn source(&self, disk: &str) -> Option<(u64, u64)> {
        self.sources().remove(disk)
    }

    fn sources(&self) -> BTreeMap<String, (u64, u64)> {
        self.files.read(SOURCES).unwrap_or_default()
    }

    /// Writes down what a disk is about to show.
    pub fn remember_source(&self, disk: &str, identity: (u64, u64)) -> Result<(), HostError> {
        if let Some(earlier) = self.source(disk) {
            self.files.add_to(REPLACED_SOURCES, &earlier)?;
        }
        self.files.put_into(SOURCES, disk, identity)
    }

    /// Forgets the source of a removed disk that nothing can write through.
    pub fn forget_source(&self, disk: &str) -> Result<(), HostError> {
        let mut sources = self.sources();
        sources.remove(disk);
        self.files.write(SOURCES, &sources)
    }

    /// Forgets the sources of an earlier start.
    pub fn forget_sources(&self) -> Result<(), HostError> {
        self.files.remove(SOURCES).and(self.files.remove(REPLACED_SOURCES))
    }

    /// The sources of its disks, and of the writable ones that were removed since the start.
    pub fn sources_since_start(&self) -> Vec<(u64, u64)> {
        let mut all: Vec<_> = self.files.read(REPLACED_SOURCES).unwrap_or_default();
        all.extend(self.sources().into_values());
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_source_is_known_until_the_next_start_although_another_disk_takes_its_name() {
        let state = tempfile::tempdir().expect("a directory");
        let folder = Folder::of(state.path(), "c1").expect("a name");
        folder.remember_source("data", (8, 1)).expect("written");
        folder.remember_source("data", (8, 2)).expect("written");
        assert_eq!(folder.sources_since_start(), [(8, 1), (8, 2)]);
        folder.forget_source("data").expect("written");
        assert_eq!(folder.sources_since_start(), [(8, 1)]);
        folder.forget_sources().expect("removed");
        assert_eq!(folder.sources_since_start(), []);
    }
}
