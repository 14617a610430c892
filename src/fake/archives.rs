//! Archives of volumes in memory. They are real archives, whose directories are empty.

use std::io::{self, Cursor};
use std::path::Path;

use tokio::io::AsyncReadExt as _;

use seedbed_host::archive::{self, ArchiveEntry, ArchiveError, EntryKind, Layout, Writer};
use seedbed_host::transfer::{VolumeExport, VolumeImport};
use seedbed_host::{ByteStream, VolumeKind};

/// The archive of a volume that has nothing in it.
pub fn write(export: &VolumeExport, kind: VolumeKind) -> io::Result<ByteStream> {
    let mut archive = Writer::new(Vec::new(), export.compressor);
    for (path, text) in &export.texts {
        archive.text(path, text)?;
    }
    if let Some(image_metadata) = &export.image {
        archive.text(Path::new("metadata.yaml"), &serde_json::to_string(image_metadata)?)?;
    }
    let files = if kind == VolumeKind::Custom { "" } else { "rootfs" };
    for section in &export.sections {
        archive.begin(&ArchiveEntry::of_root(&section.prefix.join(files), EntryKind::Directory, 0o755))?;
    }
    Ok(Box::pin(Cursor::new(archive.finish()?)))
}

/// Reads an archive to its end, and checks that it is whole.
pub async fn read(import: &VolumeImport, mut stream: ByteStream) -> Result<(), ArchiveError> {
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes).await?;
    let mut entries = archive::open(Cursor::new(bytes))?.up_to(import.bytes_max);
    let mut layout = Layout::new(&import.sections);
    while let Some(entry) = entries.next_entry()? {
        layout.locate(entry)?;
    }
    entries.finish().and_then(|()| layout.finish())
}
