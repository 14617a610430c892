//! Images of other servers: `POST /1.0/images` with a source, and `POST /1.0/images/FINGERPRINT/refresh`.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use serde_json::Map;

use super::{find, resources};
use crate::images::expiry::delete_expired;
use crate::images::pull::{Pull, remote_of, secret_in};
use crate::images::remote::progress_text;
use crate::images::update::check_profiles;
use seedbed_api::{ApiError, ImagesPost, SourceType};
use seedbed_http::server::requests::{CollectionRequest, ObjectRequest};
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_kinds::image::ImageSpec;
use seedbed_service::objects::records::typed;
use seedbed_service::operations::Subject;
use seedbed_service::operations::handle::Cancel;
use seedbed_service::peers::request_origin;
use seedbed_service::wire::parse;

/// Where LXD's clients look for the progress.
const SHOWN_AS: &str = "download_progress";

/// Copies an image of another server. The operation tells its fingerprint and size.
pub fn copy((State(server), Extension(caller), query): CollectionRequest, body: &[u8]) -> ApiResult {
    let post: ImagesPost = parse(body)?;
    if post.source.kind != SourceType::Image {
        return Err(ApiError::new(
            501,
            "this source is not supported: use --mode=pull or --mode=relay, or: lxc image import FILE",
        ));
    }
    let (remote, secret, project) = (remote_of(&post.source)?, secret_in(body), query.project());
    check_profiles(&server.replica.store(), &project, post.put.profiles.iter().flatten())?;
    let subject =
        Subject { project: Some(project.clone()), cancel: Cancel::AtOnce, ..server.subject("Downloading image") };
    let (here, origin) = (Arc::clone(&server), request_origin::now().unwrap_or_default());
    let operation = server.operations.start(subject, |handle| {
        request_origin::within(origin, async move {
            let show = |done, total| handle.show(SHOWN_AS, progress_text(done, total));
            let image =
                Pull::new(&here, &caller.audit(), &project, &show)?.with_secret(&secret).copy(&remote, &post).await?;
            handle.show("size", typed::<ImageSpec>(&find(&here, project, &image)?)?.size().to_string());
            handle.show("fingerprint", image);
            Ok(Map::new())
        })
    });
    ApiResponse::operation(&operation)
}

/// Replaces an image by the newest one of its server. The operation tells whether there was one.
pub async fn refresh((State(server), Extension(caller), Path(digits), query): ObjectRequest) -> ApiResult {
    caller.trusted()?;
    let project = query.project();
    let old = find(&server, project.clone(), &digits)?;
    if typed::<ImageSpec>(&old)?.remote().is_none() {
        return Err(ApiError::bad_request("the image came from no server: import a newer file instead"));
    }
    let (resources, cancel) = (resources(&old.key.name), Cancel::AtOnce);
    let subject = Subject { resources, project: Some(project.clone()), cancel, ..server.subject("Refreshing image") };
    let (here, origin) = (Arc::clone(&server), request_origin::now().unwrap_or_default());
    let operation = server.operations.start(subject, |handle| {
        request_origin::within(origin, async move {
            let (by, show) = (caller.audit(), |done, total| handle.show(SHOWN_AS, progress_text(done, total)));
            let new = Pull::new(&here, &by, &project, &show)?.refresh(&old, false).await?;
            handle.show("refreshed", new != old.key.name);
            handle.show("fingerprint", new);
            delete_expired(&here, &by).await.map(|()| Map::new())
        })
    });
    ApiResponse::operation(&operation)
}
