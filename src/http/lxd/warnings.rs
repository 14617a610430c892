//! `/1.0/warnings`: what lasts and needs an administrator.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::HeaderMap;
use axum::routing::get;
use axum::{Extension, Router};

use crate::server::requests::{CollectionRequest, ObjectRequest};
use crate::server::response::{ApiResponse, ApiResult, url};
use seedbed_api::paths;
use seedbed_service::server::ServerCore;
use seedbed_service::warnings::{self, Warnings};
use seedbed_service::wire::{check_match, parse};

/// The routes.
pub fn routes() -> Router<Arc<ServerCore>> {
    let one = get(show).put(replace).patch(replace).delete(remove);
    Router::new().route(paths::WARNINGS, get(list)).route(&format!("{}/{{uuid}}", paths::WARNINGS), one)
}

async fn list((State(server), Extension(caller), query): CollectionRequest) -> ApiResult {
    caller.trusted()?;
    let (warnings, project) = (Warnings::read(&server.replica)?, query.named_project());
    let wanted = warnings.list().filter(|warning| project.as_ref().is_none_or(|it| it.0 == warning.project));
    ApiResponse::list(&query, wanted.map(|warning| (url("warnings", &warning.uuid), warning)))
}

async fn show((State(server), Extension(caller), Path(uuid), _): ObjectRequest) -> ApiResult {
    caller.trusted()?;
    let warning = Warnings::read(&server.replica)?.find(&uuid)?;
    Ok(ApiResponse::of(&warning)?.tagged(&warning.status))
}

async fn replace(
    (State(server), Extension(caller), Path(uuid), _): ObjectRequest,
    headers: HeaderMap,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    warnings::set_status(&server, &caller, &uuid, |now| {
        check_match(&headers, now)?;
        parse(&body)
    })
    .await?;
    ApiResponse::done()
}

async fn remove((State(server), Extension(caller), Path(uuid), _): ObjectRequest) -> ApiResult {
    caller.trusted()?;
    warnings::remove(&server, &caller, &uuid).await?;
    ApiResponse::done()
}
