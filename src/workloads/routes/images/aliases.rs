//! `/1.0/images/aliases`: the names of images.

use axum::Extension;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, Method};
use serde_json::Value;

use super::sharing;
use crate::images::catalog::{self, Catalog};
use crate::images::{aliases, project_of, view};
use seedbed_api::{ApiError, ImageAliasEntry, paths};
use seedbed_http::server::requests::{CollectionRequest, ObjectRequest};
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_kinds::image::ImageSpec;
use seedbed_model::{Object, ProjectName};
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// `GET /1.0/images/aliases`.
pub async fn list((State(server), Extension(caller), query): CollectionRequest) -> ApiResult {
    caller.trusted()?;
    let entries = catalog_of(&server, query.project())?.aliases();
    let entries = entries.iter().map(|(name, (target, description))| view::alias(name, target, description));
    match query.wants_objects() {
        true => ApiResponse::of(&entries.collect::<Vec<_>>()),
        false => ApiResponse::of(&entries.map(|entry| path_of(&entry.name)).collect::<Vec<_>>()),
    }
}

/// `POST /1.0/images/aliases`.
pub async fn add((State(server), Extension(caller), query): CollectionRequest, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let entry: ImageAliasEntry = parse(&body)?;
    let project = project_of(&server.replica.store(), query.project())?;
    aliases::add(&server, &caller.audit(), &project, &entry).await?;
    ApiResponse::created(path_of(&entry.name))
}

/// `GET /1.0/images/aliases/NAME`.
pub async fn show((State(server), Extension(caller), Path(name), query): ObjectRequest) -> ApiResult {
    let found = if caller.is_trusted() {
        catalog_of(&server, query.project())?.alias(&name)
    } else {
        let description = |image: &Object| image.spec.read::<ImageSpec>().ok()?.aliases.remove(&name);
        let images = sharing::public_images(&server, &query)?;
        images.iter().find_map(|image| Some((image.key.name.clone(), description(image)?)))
    };
    let (target, description) = found.ok_or_else(aliases::not_found)?;
    let entry = view::alias(&name, &target, &description);
    Ok(ApiResponse::of(&entry)?.tagged(&entry))
}

/// `PUT` and `PATCH /1.0/images/aliases/NAME`.
pub async fn replace(
    (State(server), Extension(caller), Path(name), query): ObjectRequest,
    method: Method,
    headers: HeaderMap,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    let project = project_of(&server.replica.store(), query.project())?;
    aliases::update(&server, &caller.audit(), &project, &name, (&headers, &method, &body)).await?;
    ApiResponse::done()
}

/// `POST /1.0/images/aliases/NAME`: another name.
pub async fn rename((State(server), Extension(caller), Path(name), query): ObjectRequest, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let entry: Value = parse(&body)?;
    let new = entry["name"].as_str().filter(|new| !new.is_empty());
    let new = new.ok_or_else(|| ApiError::bad_request("No name provided"))?;
    let project = project_of(&server.replica.store(), query.project())?;
    aliases::rename(&server, &caller.audit(), &project, (&name, new)).await?;
    ApiResponse::created(path_of(new))
}

/// `DELETE /1.0/images/aliases/NAME`.
pub async fn remove((State(server), Extension(caller), Path(name), query): ObjectRequest) -> ApiResult {
    caller.trusted()?;
    let project = project_of(&server.replica.store(), query.project())?;
    aliases::remove(&server, &caller.audit(), &project, &name).await?;
    ApiResponse::done()
}

fn catalog_of(server: &ServerCore, named: ProjectName) -> Result<Catalog, ApiError> {
    let store = server.replica.store();
    let project = project_of(&store, named)?;
    Catalog::of(&catalog::state(&store, &project)?, &project)
}

fn path_of(name: &str) -> String {
    format!("{}/aliases/{}", paths::IMAGES, paths::escape(name))
}
