//! Scans the files of a backup while they pass, with the reader of the import.

use std::io::{self, Read};

use bytes::{Buf as _, Bytes};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use seedbed_host::archive::{ArchiveError, Entries, FileScan, IdCounts, scan_files};

/// So many chunks may wait for the reader.
const CHUNKS_MAX: usize = 8;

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
        let scan = move || scan_files(Entries::new(Chunks(received, Bytes::new())), &containers);
        Self { chunks, thread: tokio::task::spawn_blocking(scan) }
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
