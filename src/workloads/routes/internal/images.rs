//! The files of images for other members. A transfer that broke off is continued where it ended, by a range (RFC 9110,
//! section 14).

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::header::{CONTENT_LENGTH, CONTENT_RANGE, RANGE};
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::Response;
use axum::routing::get;
use axum::{Extension, Router};

use crate::routes::state::WorkloadRouteState;
use seedbed_api::{ApiError, internal};
use seedbed_host::{Fingerprint, ImageFiles, ImagePart};
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_http::server::streaming::body_of;
use seedbed_service::access::caller::Caller;
use seedbed_service::machine::failed;
use seedbed_service::server::ServerCore;

/// The routes.
pub fn routes() -> Router<WorkloadRouteState> {
    Router::new()
        .route(&format!("{}/{{fingerprint}}", internal::IMAGES), get(show))
        .route(&format!("{}/{{fingerprint}}/{{part}}", internal::IMAGES), get(read))
}

/// `GET /internal/images/FINGERPRINT`: the files, if this member has all of them.
async fn show(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(image): Path<Fingerprint>,
) -> ApiResult {
    caller.member()?;
    ApiResponse::of(&files_of(&server, &image).await?)
}

/// `GET /internal/images/FINGERPRINT/PART`: the bytes of one file, from the one on that the range begins with.
async fn read(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path((image, part)): Path<(Fingerprint, ImagePart)>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    caller.member()?;
    let files = files_of(&server, &image).await?;
    let file = match part {
        ImagePart::Metadata => Some(&files.metadata),
        ImagePart::Root => files.root.as_ref(),
    };
    let size = file.ok_or_else(missing)?.size;
    let from = headers.get(RANGE).map_or(Some(0), begin_of).filter(|from| *from <= size);
    let from = from.ok_or_else(|| ApiError::new(416, format!("the file has {size} bytes")))?;
    let bytes = server.host.images.read(&image, part, from).await.map_err(failed)?;
    let mut response = Response::new(body_of(bytes));
    response.headers_mut().insert(CONTENT_LENGTH, HeaderValue::from(size - from));
    if headers.contains_key(RANGE) {
        *response.status_mut() = StatusCode::PARTIAL_CONTENT;
        let range = format!("bytes {from}-{}/{size}", size.saturating_sub(1));
        let range = HeaderValue::from_str(&range).map_err(|cause| ApiError::failed(cause.to_string()))?;
        response.headers_mut().insert(CONTENT_RANGE, range);
    }
    Ok(response)
}

async fn files_of(server: &ServerCore, image: &Fingerprint) -> Result<ImageFiles, ApiError> {
    server.host.images.observe(image).await.map_err(failed)?.ok_or_else(missing)
}

fn missing() -> ApiError {
    ApiError::not_found("this member does not have the image")
}

/// The first byte of a range without an end: members ask for no others.
fn begin_of(range: &HeaderValue) -> Option<u64> {
    range.to_str().ok()?.strip_prefix("bytes=")?.strip_suffix('-')?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_begins_somewhere_and_ends_with_the_file() {
        let begin = |text: &'static str| begin_of(&HeaderValue::from_static(text));
        assert_eq!((begin("bytes=0-"), begin("bytes=512-")), (Some(0), Some(512)));
        for text in ["", "bytes=-5", "bytes=1-2", "bytes=1-,7-", "lines=1-"] {
            assert_eq!(begin(text), None, "{text}");
        }
    }
}
