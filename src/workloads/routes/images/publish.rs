//! `POST /1.0/images` with an instance or a snapshot for a source. The member of the instance answers.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Request, State};
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse as _, Response};

use super::upload::upload;
use crate::instances::place::{self, InstanceLocation};
use crate::instances::subject;
use crate::transfer::publish::Publication;
use seedbed_api::{ApiError, PublishPost, PublishSource};
use seedbed_http::server::forwarding;
use seedbed_http::server::requests::CollectionRequest;
use seedbed_http::server::response::ApiResponse;
use seedbed_service::peers::request_origin;
use seedbed_service::wire::parse;

/// The part of a request that tells a publication from a pull.
#[derive(serde::Deserialize)]
struct Published {
    #[expect(dead_code, reason = "only whether it can be read counts")]
    source: PublishSource,
}

/// Makes a new image, of whichever source.
pub async fn create(parts: CollectionRequest, mut request: Request) -> Result<Response, ApiError> {
    if request.headers().get(CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"application/json")) {
        let (head, body) = forwarding::read(request).await?;
        request = Request::from_parts(head, body.clone().into());
        if parse::<Published>(&body).is_ok() {
            return publish(parts, parse(&body)?, request).await;
        }
    }
    Ok(upload(parts, request).await?.into_response())
}

async fn publish(
    (State(server), Extension(caller), query): CollectionRequest,
    post: PublishPost,
    request: Request,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let (PublishSource::Instance { name } | PublishSource::Snapshot { name }) = &post.source;
    let (name, snapshot) = name.split_once('/').map_or((name.as_str(), None), |(of, name)| (of, Some(name)));
    let instance = match place::find(&server, &caller, &place::path(query.project(), name)).await? {
        InstanceLocation::Here(instance) => instance,
        InstanceLocation::There(member) => return forwarding::to_member(&server, &member, &caller, request).await,
    };
    let publication = Publication::of(&server, &instance, snapshot, &post).await?;
    let (here, origin) = (Arc::clone(&server), request_origin::now().unwrap_or_default());
    let operation = server.operations.start(subject(&server, "Downloading image", &instance.key), |handle| {
        request_origin::within(origin, async move { publication.run(&here, &caller.audit(), &handle).await })
    });
    Ok(ApiResponse::operation(&operation)?.into_response())
}
