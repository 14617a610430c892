//! Sends one write to a server, and waits for its operation.

use bytes::Bytes;
use hyper::Method;
use serde_json::{Map, Value};

use super::calls::edited;
use seedbed_api::paths::SERVER;
use seedbed_client::{Client, ClientError};
use seedbed_model::Spec;

/// How often an edit is made again when another client has changed the object between the `GET` and the `PUT`.
const EDIT_RETRIES: usize = 3;

/// The seconds of one wait for an operation. Incus closes a connection that is idle for 30.
const WAIT_SECONDS: u32 = 20;

/// What a member of Incus and one of LXD answer until they have started.
const STARTING: [&str; 2] = ["Daemon is starting up", "daemon setup in progress"];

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

pub(super) async fn put_or_post(
    client: &Client,
    path: &str,
    collection: &str,
    body: &Value,
) -> Result<(), ClientError> {
    match write(client, Method::PUT, path, body).await {
        Err(error) if error.status() == Some(404) => write(client, Method::POST, collection, body).await,
        outcome => outcome,
    }
}

pub(super) async fn edit(client: &Client, path: &str, before: &Spec, after: &Spec) -> Result<(), ClientError> {
    let mut retries = 0;
    loop {
        let now = client.send(Method::GET, path, Bytes::new()).await?;
        let held = now.metadata()?;
        let mut body = edited(&held, before, after);
        if path.split('?').next() == Some(SERVER) {
            empty_removed_keys(&mut body, &held);
        }
        match send(client, Method::PUT, path, &body, now.header("etag")).await {
            Err(error) if error.status() == Some(412) && retries < EDIT_RETRIES => retries += 1,
            outcome => return outcome.map(drop),
        }
    }
}

/// A server keeps those of its own `user.*` keys that a `PUT` lacks.
fn empty_removed_keys(body: &mut Value, held: &Value) {
    let Some(config) = body.get_mut("config").and_then(Value::as_object_mut) else { return };
    for name in held["config"].as_object().into_iter().flat_map(Map::keys) {
        config.entry(name).or_insert_with(|| Value::from(""));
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
    let edits_profile = method == Method::PUT && path.starts_with(&format!("{SERVER}/profiles/"));
    match client.send_matching(method, path, body, etag).await {
        Err(error) if edits_profile && is_of_starting_member(&error) => Ok(Value::Null),
        answer => finish(client, answer?.operation()).await,
    }
}

/// Whether a write has only failed to reach a member that waits for the upgrade of the others. A server stores a profile before it
/// notifies the members, and that one reads it when it starts.
fn is_of_starting_member(error: &ClientError) -> bool {
    let message = error.to_string();
    message.starts_with("failed to notify peer") && STARTING.iter().any(|answer| message.ends_with(answer))
}

/// Waits for the operation of an answer, if that has one, and returns its metadata.
pub(super) async fn finish(client: &Client, operation: Option<String>) -> Result<Value, ClientError> {
    let Some(operation) = operation else { return Ok(Value::Null) };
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
pub(super) fn reported(code: &Value, message: &str) -> ClientError {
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
