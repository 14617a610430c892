//! Images that are not on this machine yet come from another member, and are kept only when they are what was expected.

use std::time::Duration;

use tokio::io::AsyncReadExt as _;
use tokio::time::timeout;

use super::{
    ExpectedImage, Fingerprint, Host, HostError, ImageFiles, ImagePart, ImageSource, ImageUpload, MemberServices,
    StepContext,
};
use seedbed_model::ReasonCode;

const TEXT: &str = "fetching the image";
const CHUNK_BYTES: usize = 256 << 10;
/// After this pause another member is asked for the rest.
const SILENCE_MAX: Duration = Duration::from_secs(30);
/// So many answers in a row may be empty before the fetch fails. The next attempt begins anew.
const EMPTY_MAX: u32 = 3;

/// The files of an image, which are on this machine afterwards: at once where they are already, otherwise from another
/// member. Whoever needs the same image meanwhile waits and has it, too.
///
/// # Errors
/// When no other member has it, when it is not what was `expected`, and when it cannot be stored.
pub async fn fetch_image(
    MemberServices { host, cluster }: &MemberServices,
    expected: &ExpectedImage,
    context: &StepContext,
) -> Result<ImageFiles, HostError> {
    let Some(image) = &expected.fingerprint else {
        return Err(HostError::permanent("fetch an image", ReasonCode::NoFingerprint, "no image was named"));
    };
    if let Some(files) = here(host, image, expected).await? {
        return Ok(files);
    }
    let _turn = host.image_locks.hold(image.as_str()).await;
    if let Some(files) = here(host, image, expected).await? {
        return Ok(files);
    }
    let Some(files) = cluster.image_source.find(image).await? else {
        let cause = "no other member that answers has its files";
        return Err(HostError::transient(doing(image), ReasonCode::ImageMissing, cause)
            .hinting("start the members that have it, or import it again"));
    };
    must_be(expected, &files, image)?;
    let mut upload = host.images.receive().await?;
    let mut transfer = Transfer { source: cluster.image_source.as_ref(), image, context, done: 0, total: files.size() };
    transfer.file(ImagePart::Metadata, files.metadata.size, upload.as_mut()).await?;
    if let Some(root) = &files.root {
        transfer.file(ImagePart::Root, root.size, upload.as_mut()).await?;
    }
    upload.finish(&files.expected()).await
}

fn doing(image: &Fingerprint) -> String {
    format!("fetch the image {image:.12}")
}

async fn here(host: &Host, image: &Fingerprint, expected: &ExpectedImage) -> Result<Option<ImageFiles>, HostError> {
    let Some(files) = host.images.observe(image).await? else { return Ok(None) };
    must_be(expected, &files, image)?;
    Ok(Some(files))
}

fn must_be(expected: &ExpectedImage, files: &ImageFiles, image: &Fingerprint) -> Result<(), HostError> {
    match expected.differs_from(files) {
        None => Ok(()),
        Some(difference) => Err(HostError::permanent(doing(image), ReasonCode::WrongFingerprint, difference)
            .hinting("delete the image, and import it again")),
    }
}

/// An image on its way from another member.
struct Transfer<'a> {
    source: &'a dyn ImageSource,
    image: &'a Fingerprint,
    context: &'a StepContext,
    done: u64,
    total: u64,
}

impl Transfer<'_> {
    /// Takes in one file. A stream that breaks off is continued where it ended, from whichever member answers then.
    async fn file(&mut self, part: ImagePart, size: u64, upload: &mut dyn ImageUpload) -> Result<(), HostError> {
        let (mut at, mut empty) = (0, 0);
        while at < size {
            let begun = at;
            let why = self.stream(part, &mut at, size, upload).await?;
            empty = if at == begun { empty + 1 } else { 0 };
            if empty == EMPTY_MAX {
                return Err(HostError::transient(doing(self.image), ReasonCode::TransferBroken, why));
            }
        }
        Ok(())
    }

    /// Takes in as much as one stream has. Returns why it ended; only what this machine cannot store is an error.
    async fn stream(
        &mut self,
        part: ImagePart,
        at: &mut u64,
        size: u64,
        upload: &mut dyn ImageUpload,
    ) -> Result<String, HostError> {
        let mut stream = match self.source.read(self.image, part, *at).await {
            Ok(stream) => stream,
            Err(error) => return Ok(error.to_string()),
        };
        let mut chunk = vec![0; CHUNK_BYTES];
        while *at < size {
            let room = usize::try_from(size - *at).map_or(CHUNK_BYTES, |left| left.min(CHUNK_BYTES));
            let count = match timeout(SILENCE_MAX, stream.read(&mut chunk[..room])).await {
                Ok(Ok(0)) => return Ok("the other member has ended the stream early".to_owned()),
                Ok(Ok(count)) => count,
                Ok(Err(error)) => return Ok(error.to_string()),
                Err(_) => return Ok(format!("the other member was silent for {} s", SILENCE_MAX.as_secs())),
            };
            upload.write(part, &chunk[..count]).await?;
            *at += count as u64;
            self.done += count as u64;
            self.context.report(TEXT, self.done, Some(self.total));
        }
        Ok(String::new())
    }
}
