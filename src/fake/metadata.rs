//! The files beside the roots of a fake machine. Snapshots have none of their own.

use std::collections::BTreeMap;
use std::io::{Cursor, Read as _};
use std::path::Path;

use super::FakeImages;
use super::persisted::Persisted;
use seedbed_host::archive::{self, ArchiveError, EntryKind};
use seedbed_host::{HostError, HostFuture, MetadataFile, MetadataFiles, VolumeId, VolumeSource, VolumeStep};

/// The files of one volume, by their paths.
pub(super) type FakeVolumeFiles = BTreeMap<String, Vec<u8>>;

/// The files beside the roots of a fake machine.
pub struct FakeMetadata(Persisted<String, FakeVolumeFiles>);

impl FakeMetadata {
    /// None, or those that are kept below `persisted`.
    pub fn new(persisted: Option<&Path>) -> Self {
        Self(Persisted::new(persisted, "fake-metadata.json"))
    }

    pub(super) fn all(&self, volume: &VolumeId) -> FakeVolumeFiles {
        self.0.get().get(&volume.to_string()).cloned().unwrap_or_default()
    }

    pub(super) fn replace(&self, volume: &VolumeId, files: FakeVolumeFiles) -> Result<(), HostError> {
        self.0.change(&[volume.to_string()], |all| Ok(all.insert(volume.to_string(), files))).map(drop)
    }

    /// Lets the files go along with a step of their volume.
    pub(super) fn follow(&self, volume: &VolumeId, step: &VolumeStep, images: &FakeImages) -> Result<(), HostError> {
        self.0.change(&changed_by(volume, step), |all| {
            let files = match step {
                VolumeStep::Make(VolumeSource::Image(image)) | VolumeStep::Rebuild { image: Some(image), .. } => {
                    of_image(images.first_file(image)).ok()
                }
                VolumeStep::Make(VolumeSource::Volume { of, .. } | VolumeSource::Snapshot { of, .. }) => {
                    all.get(&of.to_string()).cloned()
                }
                VolumeStep::Rename { from } => {
                    all.remove(&VolumeId { name: from.clone(), ..volume.clone() }.to_string())
                }
                VolumeStep::Remove | VolumeStep::Rebuild { image: None, .. } => None,
                _ => return Ok(()),
            };
            all.remove(&volume.to_string());
            all.extend(files.map(|files| (volume.to_string(), files)));
            Ok(())
        })
    }
}

/// The volumes that a step changes, in their text form.
pub(super) fn changed_by(volume: &VolumeId, step: &VolumeStep) -> Vec<String> {
    let mut changed = vec![volume.to_string()];
    if let VolumeStep::Rename { from } = step {
        changed.push(VolumeId { name: from.clone(), ..volume.clone() }.to_string());
    }
    changed
}

fn of_image(first_file: Vec<u8>) -> Result<FakeVolumeFiles, ArchiveError> {
    let Some(form) = archive::form(&mut first_file.as_slice())? else { return Ok(FakeVolumeFiles::new()) };
    let (mut entries, mut files) = (form.entries(Cursor::new(first_file))?, FakeVolumeFiles::new());
    while let Some(entry) = entries.next_entry()? {
        if matches!(entry.kind, EntryKind::File { .. }) && !entry.path.starts_with("rootfs") {
            let bytes = files.entry(entry.path.display().to_string()).or_default();
            entries.by_ref().take(MetadataFile::BYTES_MAX).read_to_end(bytes)?;
        }
    }
    Ok(files)
}

impl MetadataFiles for FakeMetadata {
    fn read<'a>(&'a self, root: &'a VolumeId, file: &'a MetadataFile) -> HostFuture<'a, Option<Vec<u8>>> {
        Box::pin(
            async move { Ok(self.0.get().get(&root.to_string()).and_then(|all| all.get(&file.to_string())).cloned()) },
        )
    }

    fn write<'a>(&'a self, root: &'a VolumeId, file: &'a MetadataFile, bytes: Option<&'a [u8]>) -> HostFuture<'a, ()> {
        Box::pin(async move {
            self.0.change(&[root.to_string()], |all| {
                let files = all.entry(root.to_string()).or_default();
                files.remove(&file.to_string());
                files.extend(bytes.map(|bytes| (file.to_string(), bytes.to_vec())));
                Ok(())
            })
        })
    }

    fn templates<'a>(&'a self, root: &'a VolumeId) -> HostFuture<'a, Vec<String>> {
        Box::pin(async move {
            let files = self.0.get().get(&root.to_string()).cloned().unwrap_or_default();
            Ok(files.keys().filter_map(|path| path.strip_prefix("templates/")).map(str::to_owned).collect())
        })
    }
}
