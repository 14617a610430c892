//! `/1.0/instances/NAME/metadata`: what the image of an instance says of itself, and its templates. Each instance has a copy
//! of its own.

use axum::body::{Body, Bytes, to_bytes};
use axum::extract::Request;
use axum::http::Method;
use axum::response::{IntoResponse as _, Response};
use serde_json::Value;

use super::files::raw;
use super::{Here, InstanceRequest, on_its_member};
use crate::instances::staying::write_while_staying;
use crate::instances::view::View;
use seedbed_api::ApiError;
use seedbed_host::archive::parse_metadata;
use seedbed_host::{ImageMetadata, MetadataFile, VolumeId, VolumeKind, metadata_of};
use seedbed_http::server::response::ApiResponse;
use seedbed_kinds::instance::machine_name;
use seedbed_service::machine::failed;
use seedbed_service::wire::{check_match, parse, patched};

/// An instance has no more templates than this: they count against no quota.
const TEMPLATES_MAX: usize = 256;

/// `GET …/metadata`.
pub async fn show(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, async |here: Here, _| {
        let now = metadata(&here).await?;
        Ok(ApiResponse::of(&now)?.tagged(&now).into_response())
    })
    .await
}

/// `PUT` and `PATCH …/metadata`.
pub async fn replace(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, replace_here).await
}

async fn replace_here(here: Here, request: Request) -> Result<Response, ApiError> {
    let (head, body) = request.into_parts();
    let body = without_nulls(parse(&whole(body).await?)?).to_string().into_bytes();
    let now = metadata(&here).await?;
    check_match(&head.headers, &now)?;
    let new: ImageMetadata = if head.method == Method::PATCH { patched(&now, &body)? } else { parse(&body)? };
    let text = serde_saphyr::to_string(&new).map_err(|cause| ApiError::bad_request(cause.to_string()))?;
    parse_metadata(&text).map_err(|cause| ApiError::bad_request(format!("the metadata is refused: {cause}")))?;
    write(&here, &MetadataFile::metadata(), Some(&whole(text.into()).await?)).await
}

/// `GET …/metadata/templates`: their names, or with `?path=` the text of one.
pub async fn read_template(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, async |here: Here, _| {
        if here.query.value("path").is_none() {
            return Ok(ApiResponse::of(&names(&here).await?)?.into_response());
        }
        let text = here.server.host.metadata.read(&root(&here)?, &template(&here)?).await.map_err(failed)?;
        text.map(|text| raw(Body::from(text))).ok_or_else(missing)
    })
    .await
}

/// `POST …/metadata/templates?path=`: makes or replaces one.
pub async fn write_template(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, async |here: Here, request: Request| {
        let (file, text) = (template(&here)?, whole(request.into_body()).await?);
        if names(&here).await?.iter().filter(|name| *name != file.name()).count() >= TEMPLATES_MAX {
            return Err(ApiError::bad_request(format!("the instance has {TEMPLATES_MAX} templates: delete one first")));
        }
        write(&here, &file, Some(&text)).await
    })
    .await
}

/// `DELETE …/metadata/templates?path=`.
pub async fn remove_template(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, async |here: Here, _| {
        let file = template(&here)?;
        if !names(&here).await?.iter().any(|name| name == file.name()) {
            return Err(missing());
        }
        write(&here, &file, None).await
    })
    .await
}

async fn metadata(here: &Here) -> Result<ImageMetadata, ApiError> {
    let found = metadata_of(here.server.host.metadata.as_ref(), &root(here)?).await.map_err(failed)?;
    Ok(found.unwrap_or_else(|| ImageMetadata { architecture: std::env::consts::ARCH.to_owned(), ..Default::default() }))
}

async fn names(here: &Here) -> Result<Vec<String>, ApiError> {
    here.server.host.metadata.templates(&root(here)?).await.map_err(failed)
}

async fn write(here: &Here, file: &MetadataFile, bytes: Option<&[u8]>) -> Result<Response, ApiError> {
    let root = root(here)?;
    let write = here.server.host.metadata.write(&root, file, bytes);
    write_while_staying(&here.server, &here.instance, write).await?.map_err(failed)?;
    Ok(ApiResponse::done()?.into_response())
}

fn root(here: &Here) -> Result<VolumeId, ApiError> {
    let all = View::new(&here.server.replica)?.expanded(&here.instance)?;
    let pool = all.roots().find_map(|root| root.value("pool"));
    let pool = pool.ok_or_else(|| ApiError::bad_request("No root device could be found"))?.to_owned();
    Ok(VolumeId { pool, kind: VolumeKind::Container, name: machine_name(&here.instance.key) })
}

fn template(here: &Here) -> Result<MetadataFile, ApiError> {
    MetadataFile::template(here.query.value("path").unwrap_or_default()).map_err(|it| ApiError::bad_request(it.cause))
}

fn missing() -> ApiError {
    ApiError::not_found("Template not found")
}

async fn whole(body: Body) -> Result<Bytes, ApiError> {
    let read = to_bytes(body, usize::try_from(MetadataFile::BYTES_MAX).unwrap_or(usize::MAX)).await;
    read.map_err(|_| ApiError::bad_request("the file is larger than 1 MiB, or did not arrive completely"))
}

/// LXD's clients write null for what is empty.
fn without_nulls(value: Value) -> Value {
    let Value::Object(map) = value else { return value };
    map.into_iter().filter(|(_, value)| !value.is_null()).map(|(key, value)| (key, without_nulls(value))).collect()
}
