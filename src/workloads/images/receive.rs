//! The files of an image from one body, which is the only file or a form with two. Clients and LXD servers send them so.

use std::io;
use std::time::Duration;

use tokio::io::AsyncReadExt as _;
use tokio::time::timeout;

use seedbed_api::ApiError;
use seedbed_api::multipart::{FORM, Multipart, PartHead};
use seedbed_host::{ByteStream, Host, ImagePart, ImageUpload};
use seedbed_service::machine::failed;

const CHUNK_BYTES: usize = 256 << 10;
/// After this pause between two pieces the sender counts as gone.
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// Takes the files in. Returns also the name of the file with the root, if the form has one. `progress` is told how
/// many bytes have arrived.
///
/// # Errors
/// When they do not arrive as a whole, or cannot be stored.
pub async fn receive(
    host: &Host,
    content_type: &str,
    mut body: ByteStream,
    progress: &(dyn Fn(u64) + Sync),
) -> Result<(Box<dyn ImageUpload>, Option<String>), ApiError> {
    let (mut upload, mut done) = (host.images.receive().await.map_err(failed)?, 0);
    let mut advance = |count: usize| {
        done += count as u64;
        progress(done);
    };
    if !content_type.starts_with(FORM) {
        let mut chunk = vec![0; CHUNK_BYTES];
        while let count @ 1.. = in_time(body.read(&mut chunk)).await? {
            upload.write(ImagePart::Metadata, &chunk[..count]).await.map_err(failed)?;
            advance(count);
        }
        return Ok((upload, None));
    }
    let mut form = Multipart::new(content_type, body).map_err(|cause| broken(&cause))?;
    let mut filename = String::new();
    for (name, part) in [("metadata", ImagePart::Metadata), ("rootfs", ImagePart::Root)] {
        filename = expect(name, in_time(form.next_part()).await?)?.filename;
        while let Some(chunk) = in_time(form.chunk()).await? {
            upload.write(part, &chunk).await.map_err(failed)?;
            advance(chunk.len());
        }
    }
    Ok((upload, Some(filename)))
}

fn expect(name: &str, found: Option<PartHead>) -> Result<PartHead, ApiError> {
    match found {
        Some(part) if part.name == name => Ok(part),
        Some(part) if part.name == "rootfs.img" => {
            Err(ApiError::new(501, "this is an image of a virtual machine, and this version runs containers only"))
        }
        Some(_) | None => {
            Err(ApiError::bad_request(format!("Invalid multipart image: the part `{name}` is not where it belongs")))
        }
    }
}

async fn in_time<T>(reading: impl Future<Output = io::Result<T>>) -> Result<T, ApiError> {
    match timeout(PAUSE_MAX, reading).await {
        Ok(read) => read.map_err(|cause| broken(&cause)),
        Err(_) => Err(ApiError::new(408, "the image did not arrive in time")),
    }
}

fn broken(cause: &io::Error) -> ApiError {
    ApiError::bad_request(format!("the image did not arrive completely: {cause}"))
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use super::*;
    use seedbed_fake::FakeHost;
    use seedbed_host::{ExpectedImage, ImageMetadata, Images as _};

    fn stream(bytes: Vec<u8>) -> ByteStream {
        Box::pin(Cursor::new(bytes))
    }

    #[tokio::test]
    async fn one_file_or_two_are_taken_in_and_nothing_else() {
        let host = FakeHost::new();
        let image = host.images.add(ImageMetadata { architecture: "x86_64".to_owned(), ..ImageMetadata::default() });
        let mut first = Vec::new();
        let mut file = host.images.read(&image, ImagePart::Metadata, 0).await.expect("opened");
        file.read_to_end(&mut first).await.expect("read");
        let machine = FakeHost::new().host();
        let (upload, _) =
            receive(&machine, "application/octet-stream", stream(first.clone()), &|_| {}).await.expect("taken in");
        assert_eq!(upload.finish(&ExpectedImage::default()).await.expect("kept").fingerprint, image);
        let form = |second: &str| {
            let part =
                |name: &str| format!("--b\r\nContent-Disposition: form-data; name=\"{name}\"; filename=\"f\"\r\n\r\n");
            [part("metadata").as_bytes(), &first, b"\r\n", part(second).as_bytes(), b"root\r\n--b--\r\n"].concat()
        };
        let content_type = "multipart/form-data; boundary=b";
        let (upload, name) = receive(&machine, content_type, stream(form("rootfs")), &|_| {}).await.expect("taken in");
        let files = upload.finish(&ExpectedImage::default()).await.expect("kept");
        assert_eq!((files.root.map(|root| root.size), name.as_deref()), (Some(4), Some("f")));
        for (second, status) in [("rootfs.img", 501), ("other", 400)] {
            let refused = receive(&machine, content_type, stream(form(second)), &|_| {}).await.err().expect("refused");
            assert_eq!(refused.status, status, "{second}");
        }
        let half = form("rootfs")[..300].to_vec();
        assert_eq!(receive(&machine, content_type, stream(half), &|_| {}).await.err().expect("refused").status, 400);
    }
}
