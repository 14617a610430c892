//! Unpacks an image into the directory of a volume: its root below `rootfs`, and what it says of itself beside it.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use super::squashfs;
use super::tree::{TreeWriter, refusal};
use crate::background::{TaskContext, in_background};
use crate::{Doing, Runner};
use seedbed_host::Held;
use seedbed_host::archive::{self, ArchiveError, Entries, EntryKind, FileFormat};
use seedbed_host::{Fingerprint, HostError, ImagePart, StepContext};

/// The directory of the root file system.
const ROOT: &str = "rootfs";

/// No honest archive is larger than this when it is unpacked, or as many times larger than its file.
const SIZE_MIN: u64 = 1 << 30;
const RATIO_MAX: u64 = 100;

/// An image to unpack.
#[derive(Clone, Debug)]
pub struct Unpack {
    /// Its first or only file.
    pub metadata: PathBuf,
    /// The root file system of a split image.
    pub root: Option<PathBuf>,
    /// The directory that is to have it: it is there and empty.
    pub into: PathBuf,
    /// Keeps others away from it until the last byte is written, also when nobody waits for that any more.
    pub held: Held,
}

impl Unpack {
    /// The files of an image below the state directory.
    pub fn of(state: &Path, image: &Fingerprint, into: PathBuf, held: Held) -> Self {
        let dir = state.join("images");
        let root = super::path(&dir, image, ImagePart::Root);
        Self {
            metadata: super::path(&dir, image, ImagePart::Metadata),
            root: root.exists().then_some(root),
            into,
            held,
        }
    }

    /// The root file system, where it is one of squashfs: another program unpacks that.
    fn squashfs(&self) -> Result<Option<&Path>, HostError> {
        let Some(root) = &self.root else { return Ok(None) };
        let form = archive::form(&mut File::open(root).doing("open", root)?).doing("read", root)?;
        Ok((form == Some(FileFormat::Squashfs)).then_some(root.as_path()))
    }

    /// How large the root file system may be when it is unpacked.
    fn bytes_max(&self) -> Result<u64, HostError> {
        let path = self.root.as_ref().unwrap_or(&self.metadata);
        unpacked_max(path)
    }
}

/// How large what is in an archive may be when it is unpacked, in bytes.
pub fn unpacked_max(archive: &Path) -> Result<u64, HostError> {
    let size = std::fs::metadata(archive).doing("look at", archive)?.len();
    Ok(size.saturating_mul(RATIO_MAX).max(SIZE_MIN))
}

/// Unpacks an image. What a failure leaves in the directory is to be removed with it.
pub async fn unpack(runner: &dyn Runner, image: Unpack, context: &StepContext) -> Result<(), HostError> {
    let archives = image.clone();
    let write = move |task: &TaskContext| {
        let written = write_archives(&archives, task);
        drop(archives.held);
        written
    };
    in_background(context, "unpacking the image", write).await?;
    match image.squashfs()? {
        Some(root) => squashfs::unpack(runner, root, &image.into.join(ROOT), image.bytes_max()?).await,
        None => Ok(()),
    }
}

/// Unpacks everything but a root file system of squashfs.
fn write_archives(image: &Unpack, task: &TaskContext) -> Result<(), HostError> {
    let root = image.into.join(ROOT);
    std::fs::DirBuilder::new().mode(0o755).create(&root).doing("make directory", &root)?;
    let bytes_max = image.bytes_max()?;
    let split = image.root.is_some();
    write(&image.metadata, &image.into, bytes_max, task, |path, kind| belongs(path, kind, split))?;
    match &image.root {
        Some(archive) if image.squashfs()?.is_none() => write(archive, &root, bytes_max, task, |_, _| Ok(true)),
        Some(_) | None => Ok(()),
    }
}

/// Whether an entry of the first archive belongs to the volume. What stands beside the root is for this program, not for the container:
/// only plain files and directories do.
pub fn belongs(path: &Path, kind: &EntryKind, split: bool) -> Result<bool, ArchiveError> {
    if path.starts_with(ROOT) {
        let leads_out = matches!(kind, EntryKind::Hardlink(to) if !to.starts_with(ROOT));
        if leads_out || (path == Path::new(ROOT) && *kind != EntryKind::Directory) {
            return Err(ArchiveError::refused("its root file system leads out of itself"));
        }
        return Ok(!split);
    }
    let is_known = path == Path::new("metadata.yaml") || path.starts_with("templates");
    match kind {
        EntryKind::File { .. } | EntryKind::Directory => Ok(is_known),
        _ if is_known => {
            let name = archive::shown(path.as_os_str().as_encoded_bytes());
            Err(ArchiveError::refused(format!("`{name}` is neither a file nor a directory")))
        }
        _ => Ok(false),
    }
}

fn write(
    archive: &Path,
    into: &Path,
    bytes_max: u64,
    task: &TaskContext,
    belongs: impl Fn(&Path, &EntryKind) -> Result<bool, ArchiveError>,
) -> Result<(), HostError> {
    // What belongs to no volume is skipped, and counts as well.
    let mut entries = open(archive)?.up_to(bytes_max.saturating_mul(2));
    let mut tree = TreeWriter::new(into, bytes_max)?;
    while let Some(entry) = entries.next_entry().map_err(refusal)? {
        if belongs(&entry.path, &entry.kind).map_err(refusal)? {
            tree.write(entry, &mut entries, task)?;
        }
    }
    tree.finish()
}

fn open(path: &Path) -> Result<Entries<Box<dyn Read>>, HostError> {
    let mut file = File::open(path).doing("open", path)?;
    let form = archive::form(&mut file).doing("read", path)?;
    file.seek(SeekFrom::Start(0)).doing("read", path)?;
    let form = form.ok_or_else(|| ArchiveError::refused("it is not an archive in a known format"));
    form.and_then(|form| form.entries(file)).map_err(refusal)
}
