//! Downloads that outlast failures: a document is fetched again, and a large file is continued where it broke off.

use std::time::Duration;

use hyper::StatusCode;
use hyper::body::Incoming;
use hyper::header::{ACCEPT_ENCODING, HeaderValue};
use tokio::io::AsyncReadExt as _;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};

use super::DownloadError::{self, Refused};
use super::cache::{CACHE, FetchedDocument};
use super::retries::{ATTEMPTS_MAX, Retries};
use super::{BodyReader, Downloader, Failure};
use seedbed_model::ByteSize;

const DOCUMENT_BYTES_MAX: u64 = 64 << 20;
const DOCUMENT_TIME_MAX: Duration = Duration::from_secs(300);
const CHUNK_BYTES: usize = 256 << 10;
/// After this pause the rest of a file is asked for anew.
const SILENCE_MAX: Duration = Duration::from_secs(30);
/// After this time a download must have an average rate, in bytes a second.
const GRACE: Duration = Duration::from_secs(180);
const RATE_MIN: u64 = 16 << 10;

impl Downloader {
    /// What `read` makes of a document. It is fetched compressed, and not at all when the cache has it unchanged.
    pub async fn document<T, F: Future<Output = Result<T, String>>>(
        &self,
        url: &str,
        read: impl FnOnce(Vec<u8>) -> F,
    ) -> Result<T, DownloadError> {
        let (origin, mut retries) = ((url.to_owned(), self.certificate.clone()), Retries::default());
        let document = loop {
            match self.fetch(url, CACHE.get(&origin)).await {
                Ok(document) => break document,
                Err(failure) => pause(&mut retries, failure).await?,
            }
        };
        let packed = document.clone();
        let text = match spawn_blocking(move || packed.text(DOCUMENT_BYTES_MAX)).await {
            Ok(Ok(text)) if text.len() as u64 == DOCUMENT_BYTES_MAX => return Err(too_large(url)),
            Ok(Ok(text)) => text,
            Ok(Err(_)) | Err(_) => return Err(Refused(format!("{url} is damaged gzip"))),
        };
        let found = read(text).await.map_err(Refused)?;
        CACHE.keep(origin, document);
        Ok(found)
    }

    /// One attempt at a document.
    async fn fetch(&self, url: &str, cached: Option<FetchedDocument>) -> Result<FetchedDocument, Failure> {
        let mut headers = cached.as_ref().map(|cached| cached.conditions.clone()).unwrap_or_default();
        headers.insert(ACCEPT_ENCODING, HeaderValue::from_static("gzip"));
        let (head, body) = self.request(url, &headers).await?.into_parts();
        if let Some(cached) = cached.filter(|_| head.status == StatusCode::NOT_MODIFIED) {
            return Ok(cached);
        }
        let (mut body, mut bytes) = (BodyReader::new(body).take(DOCUMENT_BYTES_MAX), Vec::new());
        match timeout(DOCUMENT_TIME_MAX, body.read_to_end(&mut bytes)).await {
            Err(_) => Err(Refused(format!("{url} did not arrive within {} s", DOCUMENT_TIME_MAX.as_secs())).into()),
            Ok(Err(_)) => Err(Failure::broken(format!("{url} did not arrive completely"))),
            Ok(Ok(_)) if body.limit() == 0 => Err(too_large(url).into()),
            Ok(Ok(_)) => {
                let packed = spawn_blocking(move || FetchedDocument::new(&head.headers, bytes)).await;
                let document = packed.unwrap_or_else(|cause| Err(cause.into()));
                Ok(document.map_err(|cause| Refused(format!("{url} cannot be kept: {cause}")))?)
            }
        }
    }

    /// The first `size` bytes of a file, at a server that has answered before.
    pub fn file(&self, url: String, size: u64) -> FileDownload<'_> {
        let (chunk, begun, retries) = (vec![0; CHUNK_BYTES], Instant::now(), Retries::of_reachable());
        FileDownload { downloader: self, url, size, done: 0, open: None, chunk, begun, retries }
    }
}

/// A file on its way.
pub struct FileDownload<'a> {
    downloader: &'a Downloader,
    url: String,
    size: u64,
    /// How many bytes have been handed on.
    done: u64,
    open: Option<Connection>,
    chunk: Vec<u8>,
    begun: Instant,
    retries: Retries,
}

struct Connection {
    body: BodyReader<Incoming>,
    /// The offset of its next byte. A server without ranges sends again what has arrived before.
    at: u64,
    has_advanced: bool,
}

impl FileDownload<'_> {
    /// The next bytes; `None` at the end.
    pub async fn next_chunk(&mut self) -> Result<Option<&[u8]>, DownloadError> {
        while self.done < self.size {
            if self.begun.elapsed() > GRACE + Duration::from_secs(self.done / RATE_MIN) {
                return Err(Refused(format!("{} arrives at less than {} a second", self.url, ByteSize(RATE_MIN))));
            }
            let Some(open) = &mut self.open else {
                match self.downloader.get_from(&self.url, self.done).await {
                    Ok((at, body)) => self.open = Some(Connection { body, at, has_advanced: false }),
                    Err(failure) => pause(&mut self.retries, failure).await?,
                }
                continue;
            };
            let is_repeated = open.at < self.done;
            let mut wanted = (&mut open.body).take(if is_repeated { self.done } else { self.size } - open.at);
            let Ok(Ok(count @ 1..)) = timeout(SILENCE_MAX, wanted.read(&mut self.chunk)).await else {
                if self.open.take().is_some_and(|open| !open.has_advanced) {
                    let cause = format!("{} was cut off after {} of {} bytes", self.url, self.done, self.size);
                    pause(&mut self.retries, Failure::broken(cause)).await?;
                }
                continue;
            };
            open.at += count as u64;
            if !is_repeated {
                (self.done, self.retries, open.has_advanced) = (open.at, Retries::of_reachable(), true);
                return Ok(Some(&self.chunk[..count]));
            }
        }
        Ok(None)
    }
}

/// Waits for the next attempt, or fails when there is to be none.
async fn pause(retries: &mut Retries, Failure { error, retry, .. }: Failure) -> Result<(), DownloadError> {
    match retries.next_pause(retry) {
        Some(pause) => {
            tracing::info!(%error, ?pause, "a download is tried again");
            sleep(pause).await;
            Ok(())
        }
        None if retries.is_spent() => {
            Err(Refused(format!("{error}; {ATTEMPTS_MAX} attempts have failed: try again later")))
        }
        None => Err(error),
    }
}

fn too_large(url: &str) -> DownloadError {
    Refused(format!("{url} is larger than {}", ByteSize(DOCUMENT_BYTES_MAX)))
}
