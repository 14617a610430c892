//! Makes the calls of a plan.

use std::time::Duration;

use hyper::Method;
use serde_json::{Value, json};

use super::calls::{ApiCall, WriteRequest, edited};
use super::images;
use super::requests::{delete, edit, put_or_post, reported, write};
use seedbed_api::paths::SERVER;
use seedbed_client::{Client, ClientError};

const POLL_INTERVAL: Duration = Duration::from_millis(250);

pub(super) async fn execute(client: &Client, ApiCall { path, request, .. }: &ApiCall) -> Result<(), ClientError> {
    match request {
        WriteRequest::Post(body) => write(client, Method::POST, path, body).await,
        WriteRequest::Put(body) => write(client, Method::PUT, path, body).await,
        WriteRequest::Delete => delete(client, path).await,
        WriteRequest::End(body) => end(client, path, body).await,
        WriteRequest::Edit { before, after } => edit(client, path, before, after).await,
        WriteRequest::Migrate { body, source } => migrate(client, path, body, source).await,
        WriteRequest::PutOrPost { body, collection } => put_or_post(client, path, collection, body).await,
        WriteRequest::Kept(_) => Err(reported(&Value::Null, "only an apply sets data aside")),
        WriteRequest::Pull { image, alias } => images::pull(client, path, image, alias).await,
        WriteRequest::Import { fingerprint, files, alias } => {
            images::import(client, path, fingerprint, files, alias).await
        }
    }
}

/// Makes a call, which may rename a volume with so many users. A server first gives them the new name. After each profile with instances it fails,
/// because those find no such volume yet, but it keeps that profile as changed. So each attempt gets further.
pub(super) async fn execute_past_profiles(
    client: &Client,
    call: &ApiCall,
    mut users: usize,
) -> Result<(), ClientError> {
    loop {
        match execute(client, call).await {
            Err(error) if users > 0 && error.to_string().contains("profile change still saved") => users -= 1,
            outcome => return outcome,
        }
    }
}

/// Undoes an edit, unless the object has changed there since. Returns whether it was undone.
pub(super) async fn undo(client: &Client, ApiCall { path, request, .. }: &ApiCall) -> Result<bool, ClientError> {
    let WriteRequest::Edit { before, after } = request else { return Ok(false) };
    let now: Value = client.get(path).await?;
    if now.get("devices") != after.0.get("devices") || edited(&now, before, after)["config"] != now["config"] {
        return Ok(false);
    }
    edit(client, path, after, before).await.map(|()| true)
}

async fn end(client: &Client, path: &str, body: &Value) -> Result<(), ClientError> {
    match write(client, Method::PUT, path, body).await {
        Err(error) if error.status().is_some() && client.get::<Value>(path).await?["status"] != "Stopped" => {
            write(client, Method::PUT, path, &json!({ "action": "stop", "force": true, "timeout": -1 })).await
        }
        Err(error) if error.status().is_none() => Err(error),
        _ => Ok(()),
    }
}

/// The server deletes the source when the copy is whole, in an operation of its own.
async fn migrate(client: &Client, path: &str, body: &Value, source: &str) -> Result<(), ClientError> {
    write(client, Method::POST, path, body).await?;
    let (volume, query) = source.split_once('?').unwrap_or((source, ""));
    let operations = format!("{SERVER}/operations?recursion=1&{}", query.split('&').next().unwrap_or_default());
    loop {
        let is_at_work = client.get::<Value>(&operations).await?["running"].to_string().contains(volume);
        match client.get::<Value>(source).await {
            Err(error) if error.status() == Some(404) => return Ok(()),
            Ok(_) if is_at_work => tokio::time::sleep(POLL_INTERVAL).await,
            Ok(_) => {
                return Err(reported(
                    &Value::Null,
                    "the copy has failed, and the volume is still on its member: see the log of the server",
                ));
            }
            Err(error) => return Err(error),
        }
    }
}
