//! Brings an image to a server, and points an alias at it. The alias keeps its old image until the new one is there.

use std::io::Cursor;

use hyper::header::CONTENT_TYPE;
use hyper::{Method, Request};
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncReadExt as _};

use super::requests::{edit, finish, put_or_post, reported, send};
use crate::mapping::image::DeclaredImageFiles;
use crate::paths;
use seedbed_api::paths::SERVER;
use seedbed_client::{Client, ClientError, reader_body};
use seedbed_model::{CollectMap as _, Spec, printable};

/// `path` is that of the alias.
pub async fn pull(client: &Client, path: &str, image: &Value, alias: &Value) -> Result<(), ClientError> {
    let query = query_of(path);
    let pulled = send(client, Method::POST, &format!("{SERVER}/images?{query}"), image, None).await?;
    let fingerprint = pulled["fingerprint"].as_str().unwrap_or_default();
    // An image that was there already keeps its own setting.
    let updates = Spec([("auto_update".to_owned(), image["auto_update"].clone())].into_iter().collect_map());
    edit(client, &format!("{SERVER}/images/{fingerprint}?{query}"), &Spec::default(), &updates).await?;
    point(client, path, alias, fingerprint).await
}

/// `path` is that of the alias.
pub async fn import(
    client: &Client,
    path: &str,
    fingerprint: &str,
    files: &DeclaredImageFiles,
    alias: &Value,
) -> Result<(), ClientError> {
    let query = query_of(path);
    match client.get::<Value>(&format!("{SERVER}/images/{fingerprint}?{query}")).await {
        Err(error) if error.status() == Some(404) => upload(client, query, fingerprint, files).await?,
        answer => drop(answer?),
    }
    point(client, path, alias, fingerprint).await
}

/// The server refuses files that no longer have the fingerprint of the plan.
async fn upload(
    client: &Client,
    query: &str,
    fingerprint: &str,
    files: &DeclaredImageFiles,
) -> Result<(), ClientError> {
    let mut request = Request::post(format!("{SERVER}/images?{query}"));
    for header in paths::file_headers("fingerprint") {
        request = request.header(header, fingerprint);
    }
    let request = match files.paths.as_slice() {
        [whole] => request.header(CONTENT_TYPE, "application/octet-stream").body(reader_body(open(whole).await?)),
        // No file contains its own fingerprint.
        [metadata, root] => {
            let root_name = if files.is_virtual_machine { "rootfs.img" } else { "rootfs" };
            let parts = form_part(fingerprint, "metadata", open(metadata).await?)
                .chain(form_part(fingerprint, root_name, open(root).await?))
                .chain(Cursor::new(format!("--{fingerprint}--\r\n")));
            request
                .header(CONTENT_TYPE, format!("multipart/form-data; boundary={fingerprint}"))
                .body(reader_body(parts))
        }
        _ => return Err(reported(&Value::Null, "the server no longer has that image: declare it with its `file`")),
    };
    let request = request.map_err(|cause| reported(&Value::Null, &cause.to_string()))?;
    match finish(client, client.upload(request).await?.operation()).await {
        Err(error) if error.to_string().contains("fingerprints don't match") => {
            let names = printable(&files.paths.join(" or ")).to_string();
            Err(reported(&Value::Null, &format!("{names} has changed since the plan was made: plan again")))
        }
        outcome => outcome.map(drop),
    }
}

async fn open(path: &str) -> Result<tokio::fs::File, ClientError> {
    let opened = tokio::fs::File::open(path).await;
    opened.map_err(|cause| reported(&Value::Null, &format!("cannot read {}: {cause}", printable(path))))
}

fn form_part(boundary: &str, name: &str, file: tokio::fs::File) -> impl AsyncRead + Unpin + use<> {
    let head = format!("--{boundary}\r\nContent-Disposition: form-data; name=\"{name}\"; filename=\"{name}\"\r\n\r\n");
    Cursor::new(head).chain(file).chain(Cursor::new("\r\n"))
}

async fn point(client: &Client, path: &str, alias: &Value, fingerprint: &str) -> Result<(), ClientError> {
    let mut alias = alias.clone();
    alias["target"] = fingerprint.into();
    put_or_post(client, path, &format!("{SERVER}/images/aliases?{}", query_of(path)), &alias).await
}

fn query_of(path: &str) -> &str {
    path.rsplit_once('?').map_or("", |(_, query)| query)
}
