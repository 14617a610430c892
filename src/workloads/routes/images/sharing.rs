//! What other servers get without being trusted: public images, and a private one for its secret. Nothing tells them of
//! other images, or of projects.

use axum::Extension;
use axum::extract::{Path, State};
use serde_json::{Map, json};

use super::{find, resources};
use crate::images::{no_image, project_of, view};
use seedbed_api::{self as api, ApiError, Operation, OperationClass};
use seedbed_http::server::query::RequestQuery;
use seedbed_http::server::requests::ObjectRequest;
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_kinds::image::{NoImage, by_fingerprint};
use seedbed_model::{Key, Object};
use seedbed_service::access::anonymous;
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::operations::Subject;
use seedbed_service::server::ServerCore;

/// `POST /1.0/images/FINGERPRINT/secret`. Only the response has the secret; lists and events do not.
pub async fn secret((State(server), Extension(caller), Path(digits), query): ObjectRequest) -> ApiResult {
    caller.trusted()?;
    let image = find(&server, query.project(), &digits)?.key;
    let (resources, project) = (resources(&image.name), Some(query.project()));
    let metadata = Map::from_iter([("secret".to_owned(), json!(server.strangers.image_secrets.issue(image)?))]);
    let subject = Subject { resources, project, ..server.subject("Image download token") };
    let operation = server.operations.start(subject, async |_| Ok(Map::new()));
    ApiResponse::operation(&Operation { class: OperationClass::Token, metadata: Some(metadata), ..operation })
}

/// The public images of the project that a query names.
pub fn public_images(server: &ServerCore, query: &RequestQuery) -> Result<Vec<Object>, ApiError> {
    let store = server.replica.store();
    let Ok(project) = project_of(&store, query.project()) else { return Ok(Vec::new()) };
    let mut images = anonymous::images(&server.replica)?;
    images.retain(|image| image.key.project == project);
    Ok(images)
}

/// The image whose fingerprint begins with these digits, if the caller may have it. `of_secret` tells the image of a secret.
pub fn visible(
    server: &ServerCore,
    caller: &Caller,
    (query, digits): (&RequestQuery, &str),
    of_secret: impl FnOnce(&str) -> Option<Key>,
) -> Result<Object, ApiError> {
    if caller.is_trusted() {
        return find(server, query.project(), digits);
    }
    let images = match query.value("secret").and_then(of_secret) {
        Some(key) => Vec::from_iter(server.replica.store().get(&key).map_err(store_failed)?),
        None => public_images(server, query)?,
    };
    let project = &images.first().ok_or_else(|| no_image(NoImage::Missing))?.key.project;
    by_fingerprint(&images, project, digits).cloned().map_err(no_image)
}

/// An image without what only trusted callers are to know.
pub fn show(caller: &Caller, image: &Object) -> Result<api::Image, ApiError> {
    let shown = view::show(image)?;
    Ok(api::Image { update_source: shown.update_source.filter(|_| caller.is_trusted()), ..shown })
}
