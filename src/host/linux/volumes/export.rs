//! A volume as an archive, which a thread writes while it is read.

use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use super::mark::{Mark, Owners};
use super::pack::Packer;
use super::pipe::{CHUNK_BYTES, PipeWriter, pipe};
use super::place::{VolumePaths, files};
use crate::host::archive::{ArchiveEntry, EntryKind, Section, Writer};
use crate::host::linux::containers::user_of;
use crate::host::linux::io_failure;
use crate::host::linux::locks::Held;
use crate::host::transfer::VolumeExport;
use crate::host::{ByteStream, DesiredVolume, HostError, ImageMetadata, MetadataFile, VolumeId, VolumeKind};

const METADATA: &str = "metadata.yaml";

/// Begins to write the archive. `held` keeps the volume and its snapshots where they are until it is written.
pub fn export(
    state: &Path,
    desired: &DesiredVolume,
    export: VolumeExport,
    held: Held,
) -> Result<ByteStream, HostError> {
    let place = VolumePaths::of(state, &desired.id)?;
    let job = Export { state: state.to_owned(), id: desired.id.clone(), place, export };
    let (at, mark) = job.find(&Section::volume(""))?;
    if mark.uid != desired.uid {
        super::foreign(&desired.id, &at, true).refuse(job.doing())?;
    }
    // Once the stream has begun, another member only learns that it broke off.
    job.must_be_unused()?;
    job.export.sections.iter().try_for_each(|section| job.find(section).map(drop))?;
    if job.export.must_be_unused && !mark.was_sent {
        Mark { was_sent: true, ..mark }.write(&at)?;
    }
    let (writer, reader) = pipe();
    tokio::task::spawn_blocking(move || {
        let _until_it_is_done = held;
        if let Err(error) = job.write(writer.clone()) {
            tracing::warn!(volume = %job.id, %error, "an archive was not written to its end");
            writer.fail(io::Error::other(error));
        }
    });
    Ok(Box::pin(reader))
}

struct Export {
    state: PathBuf,
    id: VolumeId,
    place: VolumePaths,
    export: VolumeExport,
}

impl Export {
    fn write(&self, into: PipeWriter) -> Result<(), HostError> {
        let failed = |cause| io_failure(self.doing(), &cause);
        let mut archive = Writer::new(BufWriter::with_capacity(CHUNK_BYTES, into), self.export.compressor);
        for (path, text) in &self.export.texts {
            archive.text(path, text).map_err(failed)?;
        }
        for section in &self.export.sections {
            self.write_section(section, &mut archive)?;
        }
        self.must_be_unused()?;
        archive.finish().map(drop).map_err(failed)
    }

    fn write_section(&self, section: &Section, archive: &mut Writer<impl Write>) -> Result<(), HostError> {
        let (at, mark) = self.find(section)?;
        let shifted = match (mark.owners, mark.becoming) {
            (Owners::Machine(ids), _) | (_, Some(Owners::Machine(ids))) => Some(ids),
            (Owners::Inside, _) => None,
        };
        let (prefix, files) = (&section.prefix, files(self.id.kind));
        if self.id.kind == VolumeKind::Custom {
            return Packer::new(archive, &at.join(files), prefix, shifted)?.add("");
        }
        let begun = match &self.export.image {
            Some(image_metadata) => {
                metadata(&at, image_metadata).and_then(|text| archive.text(&prefix.join(METADATA), &text))
            }
            None => archive.begin(&ArchiveEntry::of_root(prefix, EntryKind::Directory, 0o700)),
        };
        begun.map_err(|cause| io_failure(self.doing(), &cause))?;
        // Without the record, templates would be rendered once more after a move. Instances of an image begin without one.
        let rendered = MetadataFile::rendered();
        let own = [METADATA, rendered.name()].into_iter().filter(|_| self.export.image.is_none());
        let mut packer = Packer::new(archive, &at, prefix, shifted)?;
        own.chain([MetadataFile::TEMPLATES, files]).try_for_each(|top| packer.add(top))
    }

    fn find(&self, section: &Section) -> Result<(PathBuf, Mark), HostError> {
        let at = section.snapshot.as_ref().map_or_else(|| Ok(self.place.volume()), |name| self.place.snapshot(name))?;
        match Mark::read(&at) {
            Some(mark) => Ok((at, mark)),
            None => Err(HostError::lasting(self.doing(), "VolumeMissing", format!("`{}` is not there", at.display()))),
        }
    }

    fn must_be_unused(&self) -> Result<(), HostError> {
        let user = self.export.must_be_unused.then(|| user_of(&self.state, &self.id)).flatten();
        let Some(name) = user else { return Ok(()) };
        let cause = format!("`{name}` runs, and would write while its files are copied one by one");
        Err(HostError::lasting(self.doing(), "SourceRuns", cause).hinting("stop it, or take a snapshot of it instead"))
    }

    fn doing(&self) -> String {
        format!("pack the volume `{}`", self.id)
    }
}

/// What the new image says of itself.
fn metadata(volume: &Path, image_metadata: &ImageMetadata) -> io::Result<String> {
    let mut own: ImageMetadata = match std::fs::read_to_string(volume.join(METADATA)) {
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => ImageMetadata::default(),
        text => serde_saphyr::from_str(&text?).map_err(|_| io::Error::other("its `metadata.yaml` cannot be read"))?,
    };
    own.properties.extend(image_metadata.properties.clone());
    let all = ImageMetadata { properties: own.properties, templates: own.templates, ..image_metadata.clone() };
    serde_saphyr::to_string(&all).map_err(io::Error::other)
}
