//! Files of an instance, running or not. What belongs to a file travels in the headers `X-LXD-*`.

use axum::body::Body;
use axum::extract::Request;
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderMap, HeaderValue};
use axum::response::{IntoResponse as _, Response};
use tokio::io::AsyncReadExt as _;

use super::{Here, InstanceRequest, on_its_member};
use crate::instances::staying::write_while_staying;
use seedbed_api::ApiError;
use seedbed_host::{ByteStream, FileAttributes, FoundContent, FoundFile, HostError, NewContent, NewFile};
use seedbed_http::server::query::RequestQuery;
use seedbed_http::server::response::ApiResponse;
use seedbed_http::server::streaming::{StreamedBody, body_of, stream_of, streamed};
use seedbed_kinds::instance::machine_name;
use seedbed_model::ReasonCode;

/// The longest target of a link.
const LINK_BYTES_MAX: u64 = 4096;

/// `GET /1.0/instances/NAME/files?path=PATH`: the content of a file, the names in a directory, or the target of a link.
pub async fn read(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, read_here).await
}

async fn read_here(here: Here, _: Request) -> Result<Response, ApiError> {
    let (name, path) = (machine_name(&here.instance.key), path_of(&here.query)?);
    let FoundFile { attributes, content } =
        here.server.host.containers.read_file(&name, &path).await.map_err(refused)?;
    let (kind, mut response) = match content {
        // The size is left out: some files, such as those in /proc, have more than they say.
        FoundContent::File { bytes, .. } => ("file", raw(body_of(bytes))),
        FoundContent::Symlink(to) => ("symlink", raw(Body::from(to))),
        FoundContent::Directory(names) => ("directory", ApiResponse::of(&names)?.into_response()),
    };
    let FileAttributes { uid, gid, mode, modified } = attributes;
    let modified = jiff::Timestamp::from_second(modified).unwrap_or_default();
    let modified = modified.strftime("%Y-%m-%d %H:%M:%S +0000 UTC").to_string();
    let fields = [
        ("x-lxd-uid", uid.to_string()),
        ("x-lxd-gid", gid.to_string()),
        // Without a leading 0, LXD's client reads 4755 as a decimal number.
        ("x-lxd-mode", format!("0{mode:03o}")),
        ("x-lxd-modified", modified),
        ("x-lxd-type", kind.to_owned()),
    ];
    for (name, value) in fields {
        let value = HeaderValue::from_str(&value).map_err(|cause| ApiError::failed(cause.to_string()))?;
        response.headers_mut().insert(name, value);
    }
    Ok(response)
}

/// `POST /1.0/instances/NAME/files?path=PATH`. As in LXD, what is there already keeps its owner and its mode.
pub async fn write(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, write_here).await
}

async fn write_here(here: Here, request: Request) -> Result<Response, ApiError> {
    let (name, path) = (machine_name(&here.instance.key), path_of(&here.query)?);
    let (head, body) = streamed(request).into_parts();
    let headers = &head.headers;
    let containers = &here.server.host.containers;
    let is_there = containers.read_file(&name, &path).await.is_ok();
    let kind = text(headers, "x-lxd-type").unwrap_or("file");
    let content = match (kind, stream_of(StreamedBody(body))) {
        ("directory", _) if is_there => return Ok(ApiResponse::done()?.into_response()),
        ("directory", _) => NewContent::Directory,
        ("symlink", target) => NewContent::Symlink(target_of(target).await?),
        ("file", bytes) => NewContent::File { bytes, append: appends(headers)? },
        (other, _) => return Err(ApiError::bad_request(format!("Bad file type: {other}"))),
    };
    let given = |header: &str, radix: u32| number(headers, header, radix).filter(|_| !is_there);
    let (uid, gid, mode) = (given("x-lxd-uid", 10), given("x-lxd-gid", 10), given("x-lxd-mode", 8));
    // As in LXD, a directory that a client makes without a mode is closed to others.
    let usual = matches!(content, NewContent::Directory).then_some(0o750);
    let file = NewFile { uid, gid, mode: mode.map(|mode| mode & 0o7777).or(usual), content };
    write_while_staying(&here.server, &here.instance, containers.push_file(&name, &path, file))
        .await?
        .map_err(refused)?;
    Ok(ApiResponse::done()?.into_response())
}

fn appends(headers: &HeaderMap) -> Result<bool, ApiError> {
    match text(headers, "x-lxd-write").unwrap_or("overwrite") {
        "overwrite" => Ok(false),
        "append" => Ok(true),
        other => Err(ApiError::bad_request(format!("Bad file write mode: {other}"))),
    }
}

async fn target_of(body: ByteStream) -> Result<String, ApiError> {
    let mut target = String::new();
    let read = body.take(LINK_BYTES_MAX).read_to_string(&mut target).await;
    read.map_err(|cause| ApiError::bad_request(format!("the target of the link cannot be read: {cause}")))?;
    Ok(target)
}

/// `DELETE /1.0/instances/NAME/files?path=PATH`: a file, a link or an empty directory.
pub async fn remove(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, remove_here).await
}

async fn remove_here(here: Here, _: Request) -> Result<Response, ApiError> {
    let (name, path) = (machine_name(&here.instance.key), path_of(&here.query)?);
    let delete = here.server.host.containers.delete_file(&name, &path);
    write_while_staying(&here.server, &here.instance, delete).await?.map_err(refused)?;
    Ok(ApiResponse::done()?.into_response())
}

/// The path in the instance. LXD's client leaves the first slash out.
fn path_of(query: &RequestQuery) -> Result<String, ApiError> {
    let path = query.value("path").ok_or_else(|| ApiError::bad_request("Missing path argument"))?;
    Ok(if path.starts_with('/') { path.to_owned() } else { format!("/{path}") })
}

/// A response of bytes that mean nothing to the server.
pub fn raw(body: Body) -> Response {
    let mut response = Response::new(body);
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/octet-stream"));
    response
}

fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok().filter(|text| !text.is_empty())
}

fn number(headers: &HeaderMap, name: &str, radix: u32) -> Option<u32> {
    u32::from_str_radix(text(headers, name)?, radix).ok()
}

/// The error of a machine, with the status that clients tell a missing file by.
fn refused(error: HostError) -> ApiError {
    let status = match ReasonCode::parse(error.reason) {
        Some(ReasonCode::FileMissing | ReasonCode::ContainerMissing) => 404,
        Some(
            ReasonCode::NotAFile
            | ReasonCode::NotADirectory
            | ReasonCode::DirectoryNotEmpty
            | ReasonCode::LinkLoop
            | ReasonCode::InvalidPath,
        ) => 400,
        Some(ReasonCode::NotPermitted) => 403,
        Some(ReasonCode::NotRunning) => 409,
        _ => 500,
    };
    ApiError::new(status, error.to_string())
}
