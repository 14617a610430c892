//! One simplestreams server: an image is looked up there, and its files are downloaded. Nothing that it says is believed
//! beyond the digests, and nothing is read beyond the size that it has announced.

use std::fmt::Display;

use serde::de::DeserializeOwned;

use super::settings::ImageSettings;
use super::simplestreams::{self, INDEX, ListedImage, Stream, StreamIndex};
use seedbed_api::ApiError;
use seedbed_client::{DownloadError, Downloader};
use seedbed_host::{ImagePart, ImageUpload, RemoteImage};
use seedbed_model::{ByteSize, suggest};
use seedbed_service::blocking;
use seedbed_service::machine::failed;

const STREAMS_MAX: usize = 32;
const IMAGE_BYTES_MAX: u64 = 32 << 30;

/// Is told how many bytes have arrived, and of how many.
pub type OnProgress<'a> = &'a (dyn Fn(u64, u64) + Sync);

/// What is being done while bytes arrive.
pub const PULLING: &str = "pulling the image";

/// The server of one image.
pub struct Remote {
    image: RemoteImage,
    pub(super) downloader: Downloader,
    bytes_max: u64,
}

impl Remote {
    /// The server of this image, as a project with these settings reaches it.
    pub fn new(image: &RemoteImage, settings: &ImageSettings) -> Self {
        let bytes_max = settings.disk_bytes_max().unwrap_or(u64::MAX).min(IMAGE_BYTES_MAX);
        Self { image: settings.completed(image), downloader: settings.downloader(image), bytes_max }
    }

    /// What the server lists under the name of the image.
    ///
    /// # Errors
    /// 404 when that is nothing, 502 when the server cannot be reached or understood.
    pub async fn find(&self) -> Result<ListedImage, ApiError> {
        let RemoteImage { alias, architecture, .. } = &self.image;
        let index = self.document(INDEX, |index: StreamIndex| index).await?;
        let streams = index.streams();
        if streams.len() > STREAMS_MAX {
            return Err(self.error(format!("the server has more than {STREAMS_MAX} streams of images")));
        }
        let mut found = Vec::new();
        for path in streams {
            found.extend(self.document(path, |stream: Stream| stream.find(alias, architecture)).await?);
        }
        found.into_iter().max_by(|one, other| one.serial.cmp(&other.serial)).ok_or_else(|| {
            ApiError::not_found(format!(
                "Image not found: there is no container image {} for {architecture}",
                self.image
            ))
        })
    }

    /// Takes in the files of an image. Their digests are compared when the upload is finished.
    ///
    /// # Errors
    /// 502 when they do not arrive as a whole; and when they cannot be stored.
    pub async fn download(
        &self,
        image: &ListedImage,
        upload: &mut dyn ImageUpload,
        progress: OnProgress<'_>,
    ) -> Result<(), ApiError> {
        let (first, root) = (image.files.metadata.size, image.files.root.as_ref().map_or(0, |root| root.size));
        self.must_fit(first.saturating_add(root))?;
        let parts = [(ImagePart::Metadata, 0, first), (ImagePart::Root, first, root)];
        for (path, (part, before, size)) in image.paths.iter().zip(parts) {
            let (mut file, mut done) = (self.downloader.file(self.url(path), size), before);
            while let Some(chunk) = file.next_chunk().await.map_err(|error| self.not_downloaded(error))? {
                upload.write(part, chunk).await.map_err(failed)?;
                done += chunk.len() as u64;
                progress(done, first + root);
            }
        }
        Ok(())
    }

    /// Refuses an image of this size if that is more than the project may pull.
    pub(super) fn must_fit(&self, size: u64) -> Result<(), ApiError> {
        let too_large = || format!("it is larger than the {} that the project may pull", ByteSize(self.bytes_max));
        if size > self.bytes_max { Err(self.error(too_large())) } else { Ok(()) }
    }

    async fn document<D: DeserializeOwned, T: Send>(
        &self,
        path: &str,
        read: impl FnOnce(D) -> T + Send,
    ) -> Result<T, ApiError> {
        let parse = |text: Vec<u8>| async move {
            // The cause would quote the document, which may be one that only this member can reach.
            let parsed = blocking::plan(|| simplestreams::parse(&text).map(read)).await;
            parsed.map_err(|cause| format!("{path} is not a simplestreams document (line {})", cause.line()))
        };
        self.downloader.document(&self.url(path), parse).await.map_err(|error| self.not_downloaded(error))
    }

    fn url(&self, path: &str) -> String {
        format!("{}/{}", self.image.server, path.trim_start_matches('/'))
    }

    pub(super) fn not_downloaded(&self, error: DownloadError) -> ApiError {
        match error {
            DownloadError::Refused(cause) => self.error(cause),
            DownloadError::Unreachable(cause) => self.error(format!(
                "{cause}; if this member has no internet access, set core.proxy_https, or bring the image as a \
                 file: {}",
                suggest!("image import FILE")
            )),
        }
    }

    pub(super) fn error(&self, cause: impl Display) -> ApiError {
        ApiError::new(502, format!("cannot pull {}: {cause}", self.image))
    }
}

/// The progress of a pull, for people.
pub fn progress_text(done: u64, total: u64) -> String {
    format!("{PULLING}: {}%", done * 100 / total.max(1))
}
