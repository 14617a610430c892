//! What only the files of a backup can tell. They are looked at while they pass, with the reader of the import.

use std::io::{self, Read};
use std::path::{Path, PathBuf};

use bytes::{Buf as _, Bytes};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use super::ids::IdCounts;
use seedbed_host::archive::{ArchiveError, BackupOwners, Entries, EntryKind, named_ids};

/// So many chunks may wait for the reader.
const CHUNKS_MAX: usize = 8;

/// The findings in one backup.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FileScan {
    /// The highest user or group that one of its containers would lose.
    pub highest_id: Option<u32>,
    /// The number of device nodes outside of `/dev`, which the import skips, and the first of them.
    pub devices: Option<(usize, PathBuf)>,
}

/// A scan that is being made.
pub struct FileScanner {
    chunks: mpsc::Sender<Bytes>,
    thread: JoinHandle<Result<FileScan, ArchiveError>>,
}

struct Chunks(mpsc::Receiver<Bytes>, Bytes);

impl FileScanner {
    /// Begins one for the files of these containers.
    pub fn new(containers: Vec<IdCounts>) -> Self {
        let (chunks, received) = mpsc::channel(CHUNKS_MAX);
        Self { chunks, thread: tokio::task::spawn_blocking(move || scan(Chunks(received, Bytes::new()), &containers)) }
    }

    /// Takes the next bytes of the backup.
    pub async fn feed(&self, chunk: Bytes) {
        let _it_stops_at_the_last_entry = self.chunks.send(chunk).await;
    }

    /// The findings. There are none in a damaged backup, which the import refuses with the reason.
    pub async fn finish(self) -> FileScan {
        drop(self.chunks);
        self.thread.await.ok().and_then(Result::ok).unwrap_or_default()
    }
}

impl Read for Chunks {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while self.1.is_empty() {
            let Some(chunk) = self.0.blocking_recv() else { return Ok(0) };
            self.1 = chunk;
        }
        let count = self.1.len().min(into.len());
        self.1.copy_to_slice(&mut into[..count]);
        Ok(count)
    }
}

fn scan(backup: impl Read, containers: &[IdCounts]) -> Result<FileScan, ArchiveError> {
    let (mut entries, mut owners, mut found) = (Entries::new(backup), BackupOwners::default(), FileScan::default());
    while let Some(mut entry) = entries.next_entry()? {
        owners.learn(&entry, &mut entries)?;
        owners.shift_back(&mut entry);
        let Some(path) = as_seen_inside(&entry.path) else { continue };
        let lost = named_ids(&entry).filter(|id| containers.iter().any(|it| it.loses(*id)));
        found.highest_id = found.highest_id.max(lost.max());
        if entry.kind == EntryKind::Device && !entries.is_whiteout() && !path.starts_with("dev") {
            found.devices.get_or_insert_with(|| (0, Path::new("/").join(path))).0 += 1;
        }
    }
    Ok(found)
}

/// The path within its root or volume. The files beside a root belong to the source's machine.
fn as_seen_inside(path: &Path) -> Option<&Path> {
    let mut steps = path.strip_prefix("backup").ok()?.iter();
    let folder = steps.next()?.to_str()?;
    if folder.ends_with("snapshots") {
        steps.next()?;
    }
    match folder {
        "container" | "snapshots" => steps.as_path().strip_prefix("rootfs").ok(),
        "volume" | "volume-snapshots" => Some(steps.as_path()),
        _ => None,
    }
}
