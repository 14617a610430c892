//! `/1.0/images`: what instances are made from.

mod aliases;
mod export;
mod publish;
mod pull;
mod sharing;
mod upload;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, Method};
use axum::routing::{get, post};
use axum::{Extension, Router};
use serde_json::{Map, Value, json};

use crate::images::update::{ImageUpdate, update};
use crate::images::{files, no_image, project_of};
use crate::routes::state::WorkloadRouteState;
use seedbed_api::{ApiError, paths};
use seedbed_http::server::filter::ObjectFilter;
use seedbed_http::server::query::RequestQuery;
use seedbed_http::server::requests::{CollectionRequest, ObjectRequest};
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_kinds::Resource as _;
use seedbed_kinds::image::{Image, PREFIX_MIN, by_fingerprint};
use seedbed_model::{Key, Object, Phase, ProjectName};
use seedbed_service::error::store_failed;
use seedbed_service::objects::change;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::operations::Subject;
use seedbed_service::server::ServerCore;

/// The routes.
pub fn routes() -> Router<WorkloadRouteState> {
    let one = format!("{}/{{fingerprint}}", paths::IMAGES);
    let all_aliases = format!("{}/aliases", paths::IMAGES);
    let one_alias =
        get(aliases::show).put(aliases::replace).patch(aliases::replace).post(aliases::rename).delete(aliases::remove);
    Router::new()
        .route(paths::IMAGES, get(list).post(publish::create))
        .route(&one, get(show).put(replace).patch(replace).delete(remove))
        .route(&format!("{one}/export"), get(export::export))
        .route(&format!("{one}/refresh"), post(pull::refresh))
        .route(&format!("{one}/secret"), post(sharing::secret))
        .route(&all_aliases, get(aliases::list).post(aliases::add))
        // Aliases may contain slashes.
        .route(&format!("{all_aliases}/{{*name}}"), one_alias)
}

async fn list((State(server), Extension(caller), query): CollectionRequest) -> ApiResult {
    let filter = ObjectFilter::read(query.value("filter"))?;
    let images = if caller.is_trusted() { listed(&server, &query)? } else { sharing::public_images(&server, &query)? };
    let mut shown = Vec::new();
    for image in &images {
        let object = json!(sharing::show(&caller, image)?);
        if filter.passes(&object) {
            shown.push(if query.wants_objects() { object } else { json!(path_of(&image.key)) });
        }
    }
    ApiResponse::of(&shown)
}

fn listed(server: &ServerCore, query: &RequestQuery) -> Result<Vec<Object>, ApiError> {
    let store = server.replica.store();
    let project = match query.is_set("all-projects") {
        true => None,
        false => Some(project_of(&store, query.project())?),
    };
    let mut images = store.list(Image::KIND).map_err(store_failed)?;
    images.retain(|image| project.as_ref().is_none_or(|project| image.key.project == *project));
    images.retain(|image| image.phase != Phase::Deleting);
    Ok(images)
}

async fn show((State(server), Extension(caller), Path(digits), query): ObjectRequest) -> ApiResult {
    let of_secret = |secret: &str| server.strangers.image_secrets.image(secret);
    let image = sharing::show(&caller, &sharing::visible(&server, &caller, (&query, &digits), of_secret)?)?;
    Ok(ApiResponse::of(&image)?.tagged(&image.put))
}

async fn replace(
    (State(server), Extension(caller), Path(digits), query): ObjectRequest,
    method: Method,
    headers: HeaderMap,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    let (named, project) = (query.project(), project_of(&server.replica.store(), query.project())?);
    let change = ImageUpdate { headers: &headers, method: &method, body: &body };
    update(&server, &caller.audit(), (&named, &project), &digits, &change).await?;
    ApiResponse::done()
}

async fn remove((State(server), Extension(caller), Path(digits), query): ObjectRequest) -> ApiResult {
    caller.trusted()?;
    if digits.len() < PREFIX_MIN {
        // A misspelt alias must not delete another image.
        return Err(ApiError::not_found(format!("Image not found: {PREFIX_MIN} digits of a fingerprint are needed")));
    }
    let Key { name, project, .. } = find(&server, query.project(), &digits)?.key;
    let resources = resources(&name);
    let path = ObjectPath::new(&Image, project, &name);
    change::delete(&server, &caller, &path).await?;
    if let Ok(image) = name.parse() {
        files::wait_until_removed(&server.services(), &server.replica.store(), &image).await;
    }
    // It is gone: the operation only exists because clients expect one.
    let subject = Subject { resources, project: Some(query.project()), ..server.subject("Deleting image") };
    let operation = server.operations.start(subject, async |_| Ok(Map::new()));
    ApiResponse::operation(&operation)
}

/// The image whose fingerprint begins with these digits.
fn find(server: &ServerCore, named: ProjectName, digits: &str) -> Result<Object, ApiError> {
    let store = server.replica.store();
    let project = project_of(&store, named)?;
    let images = store.list(Image::KIND).map_err(store_failed)?;
    by_fingerprint(&images, &project, digits).cloned().map_err(no_image)
}

/// The path of an image, for lists.
fn path_of(key: &Key) -> String {
    let project = if key.project.is_default() { String::new() } else { format!("?project={}", key.project) };
    format!("{}/{}{project}", paths::IMAGES, key.name)
}

/// What an operation on an image concerns.
fn resources(fingerprint: &str) -> Map<String, Value> {
    Map::from_iter([("images".to_owned(), json!([format!("{}/{fingerprint}", paths::IMAGES)]))])
}
