//! `POST /1.0/instances/NAME/rebuild`: a new root for a stopped instance.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{FromRequest as _, Request};
use axum::response::{IntoResponse as _, Response};
use serde_json::Map;

use super::{Here, InstanceRequest, on_its_member};
use crate::images::pull::secret_in;
use crate::instances::{rebuild, subject};
use seedbed_api::{ApiError, InstanceRebuildPost};
use seedbed_http::server::response::ApiResponse;
use seedbed_service::peers::request_origin;
use seedbed_service::wire::parse;

/// The operation ends when the new root has taken the place of the old one.
pub async fn rebuild(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, rebuild_here).await
}

async fn rebuild_here(Here { server, caller, instance, .. }: Here, request: Request) -> Result<Response, ApiError> {
    let body = Bytes::from_request(request, &()).await.map_err(|cause| ApiError::bad_request(cause.body_text()))?;
    let (InstanceRebuildPost { source }, secret) = (parse(&body)?, secret_in(&body));
    rebuild::check(&server, &instance).await?;
    let (here, origin) = (Arc::clone(&server), request_origin::now().unwrap_or_default());
    let operation = server.operations.start(subject(&server, "Rebuilding instance", &instance.key), |handle| {
        let work = async move {
            rebuild::rebuild(&here, &caller, &instance, (&source, &secret), &handle).await.map(|()| Map::new())
        };
        request_origin::within(origin, work)
    });
    Ok(ApiResponse::operation(&operation)?.into_response())
}
