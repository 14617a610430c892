//! Makes the calls of a plan.

use std::time::Duration;

use bytes::Bytes;
use hyper::Method;
use serde_json::{Value, json};

use super::calls::{ApiCall, WriteRequest, edited};
use seedbed_api::paths::SERVER;
use seedbed_client::{Client, ClientError};
use seedbed_model::{CollectMap as _, Spec};

/// How often an edit is made again when another client has changed the object between the `GET` and the `PUT`.
const EDIT_RETRIES: usize = 3;

/// The seconds of one wait for an operation. Incus closes a connection that is idle for 30.
const WAIT_SECONDS: u32 = 20;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

pub(super) async fn execute(client: &Client, ApiCall { path, request, .. }: &ApiCall) -> Result<(), ClientError> {
    match request {
        WriteRequest::Post(body) => write(client, Method::POST, path, body).await,
        WriteRequest::Put(body) => write(client, Method::PUT, path, body).await,
        WriteRequest::Delete => delete(client, path).await,
        WriteRequest::End(body) => end(client, path, body).await,
        WriteRequest::Edit { before, after } => edit(client, path, before, after).await,
        WriteRequest::Migrate { body, source } => migrate(client, path, body, source).await,
        WriteRequest::Pull { image, alias } => pull(client, path, image, alias.clone()).await,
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

/// Sends a write, and waits for its end.
pub async fn write(client: &Client, method: Method, path: &str, body: &Value) -> Result<(), ClientError> {
    send(client, method, path, body, None).await.map(drop)
}

/// Deletes an object, unless it is gone: an ephemeral instance goes when it stops.
pub async fn delete(client: &Client, path: &str) -> Result<(), ClientError> {
    match write(client, Method::DELETE, path, &Value::Null).await {
        Err(error) if error.status() == Some(404) => Ok(()),
        outcome => outcome,
    }
}

/// Takes back an edit of devices, unless the object has other devices by now. Returns whether it has.
pub(super) async fn undo(client: &Client, ApiCall { path, request, .. }: &ApiCall) -> Result<bool, ClientError> {
    let WriteRequest::Edit { before, after } = request else { return Ok(false) };
    if client.get::<Value>(path).await?.get("devices") != after.0.get("devices") {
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

async fn edit(client: &Client, path: &str, before: &Spec, after: &Spec) -> Result<(), ClientError> {
    let mut retries = 0;
    loop {
        let now = client.send(Method::GET, path, Bytes::new()).await?;
        let body = edited(&now.metadata()?, before, after);
        match send(client, Method::PUT, path, &body, now.header("etag")).await {
            Err(error) if error.status() == Some(412) && retries < EDIT_RETRIES => retries += 1,
            outcome => return outcome.map(drop),
        }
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

/// `path` is that of the alias.
async fn pull(client: &Client, path: &str, image: &Value, mut alias: Value) -> Result<(), ClientError> {
    let query = path.rsplit_once('?').map_or("", |(_, query)| query);
    let pulled = send(client, Method::POST, &format!("{SERVER}/images?{query}"), image, None).await?;
    let fingerprint = pulled["fingerprint"].as_str().unwrap_or_default();
    // An image that was there already keeps its own setting.
    let updates = Spec([("auto_update".to_owned(), image["auto_update"].clone())].into_iter().collect_map());
    edit(client, &format!("{SERVER}/images/{fingerprint}?{query}"), &Spec::default(), &updates).await?;
    alias["target"] = fingerprint.into();
    match write(client, Method::PUT, path, &alias).await {
        Err(error) if error.status() == Some(404) => {
            write(client, Method::POST, &format!("{SERVER}/images/aliases?{query}"), &alias).await
        }
        outcome => outcome,
    }
}

/// Returns the metadata of the operation, if the answer has one. Which writes have one depends on the version of a server.
pub(super) async fn send(
    client: &Client,
    method: Method,
    path: &str,
    body: &Value,
    etag: Option<&str>,
) -> Result<Value, ClientError> {
    let body = if body.is_null() { Bytes::new() } else { Bytes::from(body.to_string()) };
    let Some(operation) = client.send_matching(method, path, body, etag).await?.operation() else {
        return Ok(Value::Null);
    };
    let wait = match operation.split_once('?') {
        Some((operation, query)) => format!("{operation}/wait?timeout={WAIT_SECONDS}&{query}"),
        None => format!("{operation}/wait?timeout={WAIT_SECONDS}"),
    };
    loop {
        let mut operation = match wait_once(client, &wait).await {
            // Newer servers answer so when the time of the wait is over. The operation may have failed with these words too.
            Err(error) if error.status().is_some() && error.to_string() == "context deadline exceeded" => {
                client.get(&operation).await?
            }
            answer => answer?,
        };
        match operation["status_code"].as_u64() {
            Some(100..200) => {}
            Some(200..400) => return Ok(operation["metadata"].take()),
            _ => {
                let message = operation["err"].as_str().filter(|text| !text.is_empty());
                return Err(reported(&operation["status_code"], message.unwrap_or("the operation has failed")));
            }
        }
    }
}

/// An error that the server has sent in the body of a successful response, with the code that it has sent.
fn reported(code: &Value, message: &str) -> ClientError {
    let status = code.as_u64().and_then(|code| u16::try_from(code).ok()).unwrap_or(500);
    ClientError::Api { status, message: message.to_owned(), findings: Vec::new() }
}

/// Incus sends the status 200 before it waits, so its errors are only in the envelope.
async fn wait_once(client: &Client, path: &str) -> Result<Value, ClientError> {
    let answer = client.send(Method::GET, path, Bytes::new()).await?;
    let envelope: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
    match envelope["error"].as_str().filter(|_| envelope["type"] == "error") {
        Some(message) => Err(reported(&envelope["error_code"], message)),
        None => answer.metadata(),
    }
}
