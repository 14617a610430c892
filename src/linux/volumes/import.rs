//! A new volume from an archive. It gets its name last, when it is on the disk with all of its snapshots: whoever sent it may
//! remove their own then.

use std::io::Read;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use super::make::{close, make_snapshots, must_be_free};
use super::pipe::pipe;
use super::place::{VolumeSlot, files};
use super::{VolumeContext, change};
use crate::Doing;
use crate::background::{TaskContext, in_background};
use crate::images::{TreeWriter, belongs};
use crate::storage::mark::Mark;
use seedbed_host::archive::{self, ArchiveEntry, BackupOwners, EntryKind, Layout};
use seedbed_host::transfer::{VolumeImport, bad_archive};
use seedbed_host::{ByteStream, HostError, MetadataFile, VolumeKind};
use seedbed_model::ReasonCode;

/// Makes the volume, unless it is there.
pub async fn import(site: &VolumeContext<'_>, import: VolumeImport, stream: ByteStream) -> Result<(), HostError> {
    if must_be_free(site, &doing(site)).await? {
        return Ok(());
    }
    site.driver.must_limit(site.desired, &doing(site))?;
    // An earlier attempt may have left snapshots, which are not whole without their volume.
    change::remove(site).await?;
    if let Err(error) = receive_archive(site, import, stream).await {
        // It must not fill the pool until the next attempt.
        let _first_error_wins = change::remove(site).await;
        return Err(error);
    }
    site.driver.rename(&site.place.staging(), &site.place.main()).await
}

async fn receive_archive(site: &VolumeContext<'_>, import: VolumeImport, archive: ByteStream) -> Result<(), HostError> {
    let (desired, held, context) = (site.desired, site.guard.held.clone(), site.guard.context);
    let mark = Mark { uid: desired.uid, size: desired.size, fulfilled: import.fulfilled, ..Mark::default() };
    let (kind, slots) = (desired.id.kind, prepare(site, &import).await?);
    let directories: Vec<PathBuf> = slots.iter().map(|slot| slot.staging().path).collect();
    let (writer, reader) = pipe();
    let write = move |task: &TaskContext| {
        let _until_it_is_done = held;
        unpack(reader, &import, (kind, &directories), task).map_err(as_of_archive)?;
        directories.iter().try_for_each(|at| mark.write(at).and_then(|()| close(at)))
    };
    let (fed, written) = tokio::join!(writer.feed(archive), in_background(context, "receiving the files", write));
    fed.map_err(|cause| {
        HostError::transient(doing(site), ReasonCode::TransferBroken, cause)
            .hinting("the log of the sending member may say why")
    })?;
    written?;
    for slot in &slots {
        site.driver.sync(&slot.staging(), context).await?;
        if slot.role.snapshot_name().is_some() {
            site.driver.rename(&slot.staging(), slot).await?;
        }
    }
    Ok(())
}

/// The slot of each section. Its staging slot has an empty volume afterwards.
async fn prepare(site: &VolumeContext<'_>, import: &VolumeImport) -> Result<Vec<VolumeSlot>, HostError> {
    let mut slots = Vec::new();
    for section in &import.sections {
        let slot = match &section.snapshot {
            Some(name) => make_snapshots(site).await.and_then(|()| site.place.snapshot(name))?,
            None => site.place.main(),
        };
        site.driver.create(&slot.staging(), site.desired.size).await?;
        let files = slot.staging().path.join(files(site.desired.id.kind));
        std::fs::DirBuilder::new().mode(0o755).create(&files).doing("make directory", &files)?;
        slots.push(slot);
    }
    Ok(slots)
}

fn doing(site: &VolumeContext<'_>) -> String {
    format!("receive the volume `{}`", site.desired.id)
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
    let mut owners = BackupOwners::default();
    while let Some(mut entry) = entries.next_entry().map_err(bad_archive)? {
        owners.learn(&entry, &mut entries).map_err(bad_archive)?;
        owners.shift_back(&mut entry);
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
            none => {
                // LXD and Incus write the holes of files as zeros.
                let tree = TreeWriter::new(&top_of(&directories[index], kind), bytes_left)?;
                none.insert((index, tree.finding_holes(owners.is_backup())))
            }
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

/// The volume of a container takes what it would take of an image, and the records of its templates and files.
fn is_kept(entry: &ArchiveEntry, kind: VolumeKind) -> Result<bool, HostError> {
    if kind == VolumeKind::Custom {
        return Ok(true);
    }
    let is_large = matches!(entry.kind, EntryKind::File { size, .. } if size > MetadataFile::BYTES_MAX);
    if is_large && entry.path == Path::new("metadata.yaml") {
        return Err(bad_archive("its `metadata.yaml` is too large"));
    }
    if [MetadataFile::rendered(), MetadataFile::declared_files()].iter().any(|it| entry.path == Path::new(it.name())) {
        return Ok(!is_large && matches!(entry.kind, EntryKind::File { .. }));
    }
    belongs(&entry.path, &entry.kind, false).map_err(bad_archive)
}

/// Trees speak of images.
fn as_of_archive(error: HostError) -> HostError {
    if error.reason == ReasonCode::BadImage { bad_archive(error.cause) } else { error }
}
