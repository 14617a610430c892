//! A volume as an archive, which a thread writes while it is read.

use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::sync::Arc;

use tokio::sync::oneshot;

use super::drivers::Driver;
use super::pack::Packer;
use super::pipe::{CHUNK_BYTES, PipeWriter, pipe};
use super::place::{VolumePaths, VolumeSlot, files};
use super::step::StepGuard;
use super::still::Still;
use super::users::VolumeUsers;
use crate::background::in_background;
use crate::io_failure;
use crate::storage::mark::{Mark, Owners};
use seedbed_host::archive::{ArchiveEntry, EntryKind, Section, Writer};
use seedbed_host::transfer::{ExportMode, VolumeExport};
use seedbed_host::{
    ByteStream, DesiredVolume, Held, HostError, ImageMetadata, MetadataFile, StepContext, VolumeId, VolumeKind, task,
};
use seedbed_model::ReasonCode;

const METADATA: &str = "metadata.yaml";

/// Begins to write the stream. `held` keeps the volume and its snapshots where they are until it is written.
pub async fn export(
    state: &Path,
    users: Arc<dyn VolumeUsers>,
    driver: Arc<Driver>,
    desired: &DesiredVolume,
    export: VolumeExport,
    mode: ExportMode,
    held: Held,
) -> Result<ByteStream, HostError> {
    let place = VolumePaths::of(state, &desired.id)?;
    let job = Export { users, id: desired.id.clone(), root: place.main(), place, export };
    // Once the stream has begun, another member only learns that it broke off.
    for section in job.export.sections.iter().chain([&Section::volume("")]) {
        let slot = job.slot(section)?;
        if !driver.exists(&slot).await? {
            return Err(job.missing(&slot));
        }
    }
    if driver.read_mark(&job.root).await?.uid != desired.uid {
        super::foreign(&desired.id, &job.root.path, true).refuse(job.doing())?;
    }
    job.must_be_unused()?;
    let (writer, reader) = pipe();
    task::spawn(async move {
        let (context, id) = (StepContext::detached(), job.id.clone());
        let written = job.run(&driver, mode, &writer, &StepGuard { context: &context, held }).await;
        if let Err(error) = written {
            tracing::warn!(volume = %id, %error, "an archive was not written to its end");
            writer.fail(io::Error::other(error)).await;
        }
    });
    Ok(Box::pin(reader))
}

struct Export {
    users: Arc<dyn VolumeUsers>,
    id: VolumeId,
    place: VolumePaths,
    /// Where the volume itself is read.
    root: VolumeSlot,
    export: VolumeExport,
}

impl Export {
    async fn run(
        mut self,
        driver: &Driver,
        mode: ExportMode,
        into: &PipeWriter,
        guard: &StepGuard<'_>,
    ) -> Result<(), HostError> {
        let names: Vec<String> = self.export.sections.iter().filter_map(|section| section.snapshot.clone()).collect();
        for name in &names {
            driver.open(&self.place.snapshot(name)?).await?;
        }
        let users = self.users.as_ref();
        let still = match mode {
            _ if names.len() == self.export.sections.len() => Still::of(self.root),
            ExportMode::Consistent => Still::begin(users, driver, self.root, guard).await?,
            // Only the export of a volume in use comes with a warning.
            ExportMode::Live if users.user_of(&self.id).is_none() => Still::in_place(users, self.root).await?,
            ExportMode::Live => Still::of(self.root),
        };
        self.root = still.slot().clone();
        let (place, writer) = (self.place.clone(), into.clone());
        let ((files_read, await_files), (verdict, await_verdict)) = (oneshot::channel::<()>(), oneshot::channel());
        // The archive gets its end, which says that it is whole, only if the files have stayed still.
        let has_stayed_still = move || {
            drop(files_read);
            await_verdict.blocking_recv().unwrap_or_default()
        };
        let write = in_background(guard.context, "packing the files", move |_| self.write(writer, has_stayed_still));
        let end = async {
            let _closed = await_files.await;
            let ended = still.end(driver, guard).await;
            let _the_writer_may_have_failed = verdict.send(ended.is_ok());
            ended
        };
        let (written, ended) = tokio::join!(write, end);
        written.and(ended).and(driver.close_snapshots(&place).await)
    }

    fn write(&self, into: PipeWriter, may_finish: impl FnOnce() -> bool) -> Result<(), HostError> {
        let failed = |cause| io_failure(self.doing(), &cause);
        let mut archive = Writer::new(BufWriter::with_capacity(CHUNK_BYTES, into), self.export.compressor);
        for (path, text) in &self.export.texts {
            archive.text(path, text).map_err(failed)?;
        }
        for section in &self.export.sections {
            self.write_section(section, &mut archive)?;
        }
        self.must_be_unused()?;
        if may_finish() { archive.finish().map(drop).map_err(failed) } else { Ok(()) }
    }

    fn write_section(&self, section: &Section, archive: &mut Writer<impl Write>) -> Result<(), HostError> {
        let slot = self.slot(section)?;
        let (mark, at) = (Mark::read(&slot.path).ok_or_else(|| self.missing(&slot))?, slot.path);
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
        let (rendered, declared) = (MetadataFile::rendered(), MetadataFile::declared_files());
        let own = [METADATA, rendered.name()].into_iter().filter(|_| self.export.image.is_none());
        // The files that were saved for rollbacks may hold earlier secrets.
        let own = own.chain(self.export.is_for_member().then(|| declared.name()));
        let mut packer = Packer::new(archive, &at, prefix, shifted)?;
        self.export.left_out.iter().try_for_each(|path| packer.leave_out(files, path))?;
        own.chain([MetadataFile::TEMPLATES, files]).try_for_each(|top| packer.add(top))
    }

    fn slot(&self, section: &Section) -> Result<VolumeSlot, HostError> {
        section.snapshot.as_ref().map_or_else(|| Ok(self.root.clone()), |name| self.place.snapshot(name))
    }

    fn missing(&self, slot: &VolumeSlot) -> HostError {
        HostError::permanent(self.doing(), ReasonCode::VolumeMissing, format!("`{}` is not there", slot.path.display()))
    }

    fn must_be_unused(&self) -> Result<(), HostError> {
        let user = self.export.must_be_unused.then(|| self.users.user_of(&self.id)).flatten();
        let Some(name) = user else { return Ok(()) };
        let cause = format!("`{name}` is running, and would write while its files are copied one by one");
        Err(HostError::permanent(self.doing(), ReasonCode::SourceRuns, cause)
            .hinting("stop it, or take a snapshot of it instead"))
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
