//! `GET /1.0/images/FINGERPRINT/export`: the files of an image as they came, from whichever member has them. Those of a
//! split image are a form with two parts.

use std::io::Cursor;

use axum::Extension;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::HeaderValue;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_LENGTH, CONTENT_TYPE};
use axum::response::Response;
use tokio::io::AsyncReadExt as _;

use super::sharing;
use crate::images::files;
use seedbed_api::ApiError;
use seedbed_api::multipart::{FORM, PartHead, end_text};
use seedbed_host::{ByteStream, Fingerprint, ImagePart, MemberServices, archive};
use seedbed_http::server::requests::ObjectRequest;
use seedbed_http::server::streaming::body_of;
use seedbed_kinds::image::ImageSpec;
use seedbed_service::objects::records::typed;

/// So many bytes are enough to tell what a file is.
const HEAD_BYTES: u64 = 512;
const BINARY: &str = "application/octet-stream";

/// Sends the files.
pub async fn export(
    (State(server), Extension(caller), Path(digits), query): ObjectRequest,
) -> Result<Response, ApiError> {
    let of_secret = |secret: &str| server.strangers.image_secrets.redeem(secret);
    let object = sharing::visible(&server, &caller, (&query, &digits), of_secret)?;
    let spec: ImageSpec = typed(&object)?;
    let image = object.key.name.parse::<Fingerprint>().map_err(|cause| unusable(&cause))?;
    let first = File::open(&server.services(), &image, ImagePart::Metadata, spec.metadata.size).await?;
    let Some(root) = &spec.root else {
        let disposition = format!("inline;filename={image}{}", first.extension);
        let length = first.size;
        let headers = [(CONTENT_TYPE, BINARY.to_owned()), (CONTENT_DISPOSITION, disposition)];
        return response(body_of(first.content), length, headers);
    };
    let second = File::open(&server.services(), &image, ImagePart::Root, root.size).await?;
    let boundary = uuid::Uuid::new_v4().simple().to_string();
    let (content, length) = form(&image, &boundary, first, second);
    response(body_of(content), length, [(CONTENT_TYPE, format!("{FORM}; boundary={boundary}"))])
}

/// A file of an image on its way out.
struct File {
    content: ByteStream,
    size: u64,
    /// How a file of its form is named.
    extension: &'static str,
}

impl File {
    async fn open(member: &MemberServices, image: &Fingerprint, part: ImagePart, size: u64) -> Result<Self, ApiError> {
        let mut content = files::read(member, image, part).await?;
        let mut head = Vec::new();
        (&mut content).take(HEAD_BYTES).read_to_end(&mut head).await.map_err(|cause| unusable(&cause))?;
        let form = archive::form(&mut head.as_slice()).map_err(|cause| unusable(&cause))?;
        let extension = form.map(archive::FileFormat::extension).unwrap_or_default();
        Ok(Self { content: Box::pin(Cursor::new(head).chain(content)), size, extension })
    }
}

fn unusable(cause: &dyn std::error::Error) -> ApiError {
    ApiError::failed(format!("the files of the image cannot be read: {cause}"))
}

/// Both files as a form, as LXD writes it, with the length of all.
fn form(image: &Fingerprint, boundary: &str, first: File, second: File) -> (ByteStream, u64) {
    let head = |name: &str, filename: String, is_first| {
        PartHead { name: name.to_owned(), filename }.text(boundary, is_first).into_bytes()
    };
    let metadata = head("metadata", format!("meta-{image}{}", first.extension), true);
    let root = head("rootfs", format!("{image}{}", second.extension), false);
    let end = end_text(boundary).into_bytes();
    let length = first.size + second.size + (metadata.len() + root.len() + end.len()) as u64;
    let (metadata, root, end) = (Cursor::new(metadata), Cursor::new(root), Cursor::new(end));
    let content = metadata.chain(first.content).chain(root).chain(second.content).chain(end);
    (Box::pin(content), length)
}

fn response<const N: usize>(
    body: Body,
    length: u64,
    headers: [(axum::http::HeaderName, String); N],
) -> Result<Response, ApiError> {
    let mut response = Response::new(body);
    response.headers_mut().insert(CONTENT_LENGTH, HeaderValue::from(length));
    for (name, text) in headers {
        let value = HeaderValue::from_str(&text).map_err(|cause| ApiError::failed(cause.to_string()))?;
        response.headers_mut().insert(name, value);
    }
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_api::multipart::Multipart;

    fn file(text: &str, extension: &'static str) -> File {
        File { content: Box::pin(Cursor::new(text.as_bytes().to_vec())), size: text.len() as u64, extension }
    }

    #[tokio::test]
    async fn a_split_image_is_a_form_of_the_length_that_is_announced() {
        let image = Fingerprint::of_digest(&[7; 32]);
        let (mut content, length) = form(&image, "b", file("one", ".tar.xz"), file("two", ".squashfs"));
        let mut text = Vec::new();
        content.read_to_end(&mut text).await.expect("read");
        assert_eq!(text.len() as u64, length);
        let mut parts = Multipart::new("multipart/form-data; boundary=b", text.as_slice()).expect("a form");
        for (name, file, holds) in
            [("metadata", format!("meta-{image}.tar.xz"), "one"), ("rootfs", format!("{image}.squashfs"), "two")]
        {
            let head = parts.next_part().await.expect("read").expect("a part");
            assert_eq!((head.name.as_str(), head.filename), (name, file));
            assert_eq!(parts.chunk().await.expect("read").expect("bytes"), holds);
        }
        assert_eq!(parts.next_part().await.expect("read"), None);
    }
}
