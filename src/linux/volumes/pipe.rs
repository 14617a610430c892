//! Bytes between a thread that works on files and a task that talks to the network. Each end notices when the other is gone.

use std::io::{self, Read, Write};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt as _, ReadBuf};
use tokio::sync::mpsc;
use tokio::time::timeout;

use seedbed_host::ByteStream;

/// How much is best passed on at once.
pub const CHUNK_BYTES: usize = 256 << 10;
const CHUNKS_MAX: usize = 4;
/// After this pause a stream counts as broken.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// The end that is written to.
#[derive(Clone)]
pub struct PipeWriter(mpsc::Sender<io::Result<Bytes>>);

/// The end that is read from.
pub struct PipeReader {
    chunks: mpsc::Receiver<io::Result<Bytes>>,
    rest: Bytes,
}

/// A new pipe.
pub fn pipe() -> (PipeWriter, PipeReader) {
    let (sender, chunks) = mpsc::channel(CHUNKS_MAX);
    (PipeWriter(sender), PipeReader { chunks, rest: Bytes::new() })
}

/// Awaits a read from another machine, which fails when that is silent for too long.
pub async fn in_time<T>(read: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    timeout(SILENCE_MAX, read).await?
}

impl PipeWriter {
    /// Writes bytes, from a task.
    pub async fn send(&self, bytes: &[u8]) -> io::Result<()> {
        self.0.send(Ok(Bytes::copy_from_slice(bytes))).await.map_err(|_| io::ErrorKind::BrokenPipe.into())
    }

    /// Passes a stream on, until its end or until nobody reads any more.
    pub async fn feed(self, mut from: ByteStream) -> io::Result<()> {
        loop {
            let mut chunk = BytesMut::with_capacity(CHUNK_BYTES);
            let count = in_time(from.read_buf(&mut chunk)).await?;
            if count == 0 || self.0.send(Ok(chunk.freeze())).await.is_err() {
                return Ok(());
            }
        }
    }

    /// Ends the stream with an error.
    pub async fn fail(self, cause: io::Error) {
        let _nobody_may_read = self.0.send(Err(cause)).await;
    }
}

impl Write for PipeWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let sent = self.0.blocking_send(Ok(Bytes::copy_from_slice(bytes)));
        sent.map(|()| bytes.len()).map_err(|_| io::ErrorKind::BrokenPipe.into())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Read for PipeReader {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while self.rest.is_empty() {
            let Some(chunk) = self.chunks.blocking_recv() else { return Ok(0) };
            self.rest = chunk?;
        }
        let count = self.rest.len().min(into.len());
        into[..count].copy_from_slice(&self.rest.split_to(count));
        Ok(count)
    }
}

impl AsyncRead for PipeReader {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        while self.rest.is_empty() {
            let Some(chunk) = ready!(self.chunks.poll_recv(context)) else { return Poll::Ready(Ok(())) };
            self.rest = chunk?;
        }
        let count = self.rest.len().min(into.remaining());
        into.put_slice(&self.rest.split_to(count));
        Poll::Ready(Ok(()))
    }
}
