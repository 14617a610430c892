//! `POST /1.0/images`: the files of an image, as one body, or as a form with two parts.
//!
//! They go to the disk and are hashed as they come, and are never in memory as a whole. What is said of them stands in
//! headers, as LXD's clients write it.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::{FromRequest as _, Request, State};
use axum::http::HeaderMap;
use axum::http::header::CONTENT_TYPE;
use tokio::io::AsyncReadExt as _;
use tokio::time::timeout;

use super::{pull, resources};
use crate::images::add::{self, ImageRequest};
use crate::images::project_of;
use crate::images::update::check_profiles;
use seedbed_api::ApiError;
use seedbed_api::multipart::{FORM, Multipart, PartHead};
use seedbed_host::{ByteStream, Fingerprint, Host, ImagePart, ImageUpload};
use seedbed_http::server::requests::CollectionRequest;
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_http::server::streaming::{StreamedBody, stream_of, streamed};
use seedbed_model::read_bool;
use seedbed_service::machine::failed;
use seedbed_service::operations::Subject;
use seedbed_service::peers::request_origin;

const CHUNK_BYTES: usize = 256 << 10;
/// After this pause between two pieces a client counts as gone.
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// Takes an image in. The operation ends when members have their copies.
pub async fn upload((State(server), Extension(caller), query): CollectionRequest, request: Request) -> ApiResult {
    caller.trusted()?;
    let content_type = text(request.headers(), CONTENT_TYPE.as_str());
    if content_type.starts_with("application/json") {
        let body = Bytes::from_request(request, &()).await.map_err(|cause| ApiError::bad_request(cause.body_text()))?;
        return pull::copy((State(server), Extension(caller), query), &body);
    }
    let (head, body) = streamed(request).into_parts();
    let store = server.replica.store();
    let project = project_of(&store, query.project())?;
    let mut image_request = image_request(&head.headers)?;
    check_profiles(&store, &query.project(), &image_request.profiles)?;
    let (upload, filename) = receive(&server.host, &content_type, stream_of(StreamedBody(body))).await?;
    image_request.filename = filename.unwrap_or(image_request.filename);
    let resources = resources(upload.fingerprint().as_str());
    let subject = Subject { resources, project: Some(query.project()), ..server.subject("Downloading image") };
    let (by, origin) = (caller.audit(), request_origin::now().unwrap_or_default());
    let member = Arc::clone(&server);
    let operation = server.operations.start(subject, |handle| {
        request_origin::within(origin, async move {
            add::add(&member, &by, &project, (upload, &image_request), &handle).await
        })
    });
    ApiResponse::operation(&operation)
}

/// Takes the files in. Returns also the name of the file with the root, if the form has one.
async fn receive(
    host: &Host,
    content_type: &str,
    mut body: ByteStream,
) -> Result<(Box<dyn ImageUpload>, Option<String>), ApiError> {
    let mut upload = host.images.receive().await.map_err(failed)?;
    if !content_type.starts_with(FORM) {
        let mut chunk = vec![0; CHUNK_BYTES];
        while let count @ 1.. = in_time(body.read(&mut chunk)).await? {
            upload.write(ImagePart::Metadata, &chunk[..count]).await.map_err(failed)?;
        }
        return Ok((upload, None));
    }
    let mut form = Multipart::new(content_type, body).map_err(|cause| broken(&cause))?;
    let mut filename = String::new();
    for (name, part) in [("metadata", ImagePart::Metadata), ("rootfs", ImagePart::Root)] {
        filename = expect(name, in_time(form.next_part()).await?)?.filename;
        while let Some(chunk) = in_time(form.chunk()).await? {
            upload.write(part, &chunk).await.map_err(failed)?;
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
    ApiError::bad_request(format!("the image did not arrive as a whole: {cause}"))
}

/// What the headers say of the image.
fn image_request(headers: &HeaderMap) -> Result<ImageRequest, ApiError> {
    let fingerprint = text(headers, "x-lxd-fingerprint");
    let fingerprint = (!fingerprint.is_empty()).then(|| fingerprint.parse::<Fingerprint>()).transpose();
    let named = |header: &str| pairs(headers, header).map(|(_, value)| value).collect();
    Ok(ImageRequest {
        fingerprint: fingerprint.map_err(|cause| ApiError::bad_request(cause.to_string()))?,
        filename: text(headers, "x-lxd-filename"),
        public: read_bool(&text(headers, "x-lxd-public")).unwrap_or(false),
        properties: pairs(headers, "x-lxd-properties").collect(),
        profiles: named("x-lxd-profiles"),
        aliases: named("x-lxd-aliases"),
    })
}

/// The text of a header; empty without it.
fn text(headers: &HeaderMap, name: &str) -> String {
    headers.get(name).map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned()).unwrap_or_default()
}

/// The pairs of headers that are written like the query of a URL.
fn pairs(headers: &HeaderMap, name: &str) -> impl Iterator<Item = (String, String)> {
    let values = headers.get_all(name).into_iter();
    values.flat_map(|value| form_urlencoded::parse(value.as_bytes()).into_owned())
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use axum::http::{HeaderName, HeaderValue};

    use super::*;
    use seedbed_fake::FakeHost;
    use seedbed_host::{ExpectedImage, ImageMetadata, Images as _};

    #[test]
    fn headers_are_read_as_lxds_client_writes_them() {
        let headers: HeaderMap = [
            ("x-lxd-filename", "busybox.tar.xz"),
            ("x-lxd-public", "true"),
            ("x-lxd-properties", "description=a+small+one&os=Busybox%3F"),
            ("x-lxd-profiles", "profile=default&profile=web"),
            ("x-lxd-aliases", "alias=debian%2F12"),
        ]
        .into_iter()
        .map(|(name, value)| (HeaderName::from_static(name), HeaderValue::from_static(value)))
        .collect();
        let image_request = image_request(&headers).expect("read");
        assert_eq!(
            (image_request.filename.as_str(), image_request.public, image_request.fingerprint),
            ("busybox.tar.xz", true, None)
        );
        assert_eq!(image_request.properties["description"], "a small one");
        assert_eq!(image_request.properties["os"], "Busybox?");
        assert_eq!(image_request.profiles, ["default", "web"]);
        assert_eq!(image_request.aliases, ["debian/12"]);
        let mut wrong = HeaderMap::new();
        wrong.insert("x-lxd-fingerprint", HeaderValue::from_static("ab"));
        assert_eq!(super::image_request(&wrong).expect_err("refused").status, 400);
    }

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
        let (upload, _) = receive(&machine, "application/octet-stream", stream(first.clone())).await.expect("taken in");
        assert_eq!(upload.finish(&ExpectedImage::default()).await.expect("kept").fingerprint, image);
        let form = |second: &str| {
            let part =
                |name: &str| format!("--b\r\nContent-Disposition: form-data; name=\"{name}\"; filename=\"f\"\r\n\r\n");
            [part("metadata").as_bytes(), &first, b"\r\n", part(second).as_bytes(), b"root\r\n--b--\r\n"].concat()
        };
        let content_type = "multipart/form-data; boundary=b";
        let (upload, name) = receive(&machine, content_type, stream(form("rootfs"))).await.expect("taken in");
        let files = upload.finish(&ExpectedImage::default()).await.expect("kept");
        assert_eq!((files.root.map(|root| root.size), name.as_deref()), (Some(4), Some("f")));
        for (second, status) in [("rootfs.img", 501), ("other", 400)] {
            let refused = receive(&machine, content_type, stream(form(second))).await.err().expect("refused");
            assert_eq!(refused.status, status, "{second}");
        }
        let half = form("rootfs")[..300].to_vec();
        assert_eq!(receive(&machine, content_type, stream(half)).await.err().expect("refused").status, 400);
    }
}
