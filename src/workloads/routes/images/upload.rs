//! `POST /1.0/images`: the files of an image, as one body, or as a form with two parts.
//!
//! They go to the disk and are hashed as they come, and are never in memory as a whole. What is said of them stands in
//! headers, as LXD's clients write it.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::{FromRequest as _, Request, State};
use axum::http::HeaderMap;
use axum::http::header::CONTENT_TYPE;

use super::{pull, resources};
use crate::images::add::{self, ImageRequest};
use crate::images::project_of;
use crate::images::receive::receive;
use crate::images::update::check_profiles;
use seedbed_api::ApiError;
use seedbed_host::Fingerprint;
use seedbed_http::server::requests::CollectionRequest;
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_http::server::streaming::{StreamedBody, stream_of, streamed};
use seedbed_model::{CollectMap as _, read_bool};
use seedbed_service::operations::Subject;
use seedbed_service::peers::request_origin;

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
    let (upload, filename) = receive(&server.host, &content_type, stream_of(StreamedBody(body)), &|_| {}).await?;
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

/// What the headers say of the image.
fn image_request(headers: &HeaderMap) -> Result<ImageRequest, ApiError> {
    let fingerprint = text(headers, "x-lxd-fingerprint");
    let fingerprint = (!fingerprint.is_empty()).then(|| fingerprint.parse::<Fingerprint>()).transpose();
    let named = |header: &str| pairs(headers, header).map(|(_, value)| value).collect();
    Ok(ImageRequest {
        fingerprint: fingerprint.map_err(|cause| ApiError::bad_request(cause.to_string()))?,
        filename: text(headers, "x-lxd-filename"),
        public: read_bool(&text(headers, "x-lxd-public")).unwrap_or(false),
        properties: pairs(headers, "x-lxd-properties").collect_map(),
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
    use axum::http::{HeaderName, HeaderValue};

    use super::*;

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
}
