//! A new volume from an archive. It gets its name last, when it is on the disk with all of its snapshots: whoever sent it may
//! remove their own then.

use std::fs::File;
use std::io::Read;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use super::driver::Driver;
use super::make::{close, make_snapshots, must_be_free};
use super::mark::Mark;
use super::pipe::pipe;
use super::place::{VolumePaths, files};
use super::{VolumeContext, change};
use crate::host::archive::{self, ArchiveEntry, EntryKind, Layout};
use crate::host::linux::Doing;
use crate::host::linux::background::{TaskContext, in_background};
use crate::host::linux::images::{TreeWriter, belongs};
use crate::host::linux::locks::Held;
use crate::host::transfer::{VolumeImport, bad_archive};
use crate::host::{ByteStream, HostError, MetadataFile, StepContext, VolumeKind};

/// A volume that is being received.
pub struct VolumeReceiver<'a> {
    pub(super) site: VolumeContext<'a>,
    pub(super) driver: Driver<'a>,
    pub(super) place: VolumePaths,
    pub(super) context: &'a StepContext,
    pub(super) held: Held,
}

impl VolumeReceiver<'_> {
    /// Makes the volume, unless it is there.
    pub async fn run(&self, import: VolumeImport, archive: ByteStream) -> Result<(), HostError> {
        must_be_free(&self.site, &self.place, &self.doing())?;
        if self.place.volume().exists() {
            return Ok(());
        }
        self.driver.must_limit(self.site.desired.size, &self.doing())?;
        self.clear().await?;
        if let Err(error) = self.receive(import, archive).await {
            // It must not fill the pool until the next attempt.
            let _first_error_wins = self.clear().await;
            return Err(error);
        }
        let at = self.place.volume();
        std::fs::rename(self.place.beside(), &at).doing("name", &at)?;
        let save = move |_: &TaskContext| File::open(at.join("..")).and_then(|all| all.sync_all()).doing("sync", &at);
        in_background(self.context, "saving the files", save).await
    }

    /// Removes what an attempt has left. Snapshots without their volume are not whole.
    async fn clear(&self) -> Result<(), HostError> {
        self.driver.remove(&self.place.beside(), self.context, &self.held).await?;
        change::remove(&self.driver, &self.place, self.context, &self.held).await
    }

    async fn receive(&self, import: VolumeImport, archive: ByteStream) -> Result<(), HostError> {
        let (desired, held, beside) = (self.site.desired, self.held.clone(), self.place.beside());
        let mark = Mark { uid: desired.uid, size: desired.size, fulfilled: import.fulfilled, ..Mark::default() };
        let (kind, directories) = (desired.id.kind, self.prepare(&import).await?);
        let (writer, reader) = pipe();
        let write = move |task: &TaskContext| {
            let _until_it_is_done = held;
            unpack(reader, &import, (kind, &directories), task).map_err(as_of_archive)?;
            directories.iter().try_for_each(|at| mark.write(at).and_then(|()| close(at)))?;
            rustix::fs::syncfs(File::open(&beside).doing("open", &beside)?).doing("sync", &beside)
        };
        let (fed, written) =
            tokio::join!(writer.feed(archive), in_background(self.context, "receiving the files", write));
        fed.map_err(|cause| {
            HostError::passing(self.doing(), "TransferBroken", cause)
                .hinting("the log of the sending member may say why")
        })?;
        written
    }

    /// Makes an empty volume for each section.
    async fn prepare(&self, import: &VolumeImport) -> Result<Vec<PathBuf>, HostError> {
        let mut directories = Vec::new();
        for section in &import.sections {
            let at = match &section.snapshot {
                Some(name) => {
                    make_snapshots(&self.place, self.site.desired.uid).and_then(|()| self.place.snapshot(name))?
                }
                None => self.place.beside(),
            };
            self.driver.create(&at).await?;
            let files = at.join(files(self.site.desired.id.kind));
            std::fs::DirBuilder::new().mode(0o755).create(&files).doing("make directory", &files)?;
            directories.push(at);
        }
        self.driver.set_limit(&self.place.beside(), (None, self.site.desired.size), &self.doing()).await?;
        Ok(directories)
    }

    fn doing(&self) -> String {
        format!("receive the volume `{}`", self.site.desired.id)
    }
}

fn unpack(
    archive: impl Read + 'static,
    import: &VolumeImport,
    (kind, directories): (VolumeKind, &[PathBuf]),
    task: &TaskContext,
) -> Result<(), HostError> {
    let mut entries = archive::open(archive).map_err(bad_archive)?.up_to(import.bytes_max);
    let mut layout = Layout::new(&import.sections);
    // Only one tree is open at a time: there may be more snapshots than files may be open.
    let mut open: Option<(usize, TreeWriter)> = None;
    let mut bytes_left = import.bytes_max;
    while let Some(entry) = entries.next_entry().map_err(bad_archive)? {
        let Some((index, entry)) = layout.locate(entry).map_err(bad_archive)? else { continue };
        if !is_kept(&entry, kind)? {
            continue;
        }
        if let Some((_, tree)) = open.take_if(|(last, _)| *last != index) {
            bytes_left = tree.bytes_left();
            tree.finish()?;
        }
        let (_, tree) = match &mut open {
            Some(open) => open,
            none => none.insert((index, TreeWriter::new(&top_of(&directories[index], kind), bytes_left)?)),
        };
        match entries.is_whiteout() {
            true => tree.whiteout(&entry, task)?,
            false => tree.write(entry, &mut entries, task)?,
        }
    }
    entries.finish().and_then(|()| layout.finish()).map_err(bad_archive)?;
    open.map_or(Ok(()), |(_, tree)| tree.finish())
}

fn top_of(volume: &Path, kind: VolumeKind) -> PathBuf {
    if kind == VolumeKind::Custom { volume.join(files(kind)) } else { volume.to_owned() }
}

/// The volume of a container takes what it would take of an image, and the record of its templates.
fn is_kept(entry: &ArchiveEntry, kind: VolumeKind) -> Result<bool, HostError> {
    if kind == VolumeKind::Custom {
        return Ok(true);
    }
    let is_large = matches!(entry.kind, EntryKind::File { size, .. } if size > MetadataFile::BYTES_MAX);
    if is_large && entry.path == Path::new("metadata.yaml") {
        return Err(bad_archive("its `metadata.yaml` is too large"));
    }
    if entry.path == Path::new(MetadataFile::rendered().name()) {
        return Ok(!is_large && matches!(entry.kind, EntryKind::File { .. }));
    }
    belongs(&entry.path, &entry.kind, false).map_err(bad_archive)
}

/// Trees speak of images.
fn as_of_archive(error: HostError) -> HostError {
    if error.reason == "BadImage" { bad_archive(error.cause) } else { error }
}
