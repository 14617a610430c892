//! The profile of the inventory, and the key in the configuration of the server.

use hyper::Method;
use serde_json::{Map, Value, json};
use tokio::time::sleep;

use super::keys::SERVER_KEY;
use super::lease::RENEWAL_INTERVAL;
use super::{CONFIG_KEY, INVENTORY, parts, profile};
use crate::paths;
use crate::write::requests::write;
use seedbed_api::paths::SERVER;
use seedbed_client::{Client, ClientError};
use seedbed_model::{Key, ProjectName};
use seedbed_target::TargetError;

/// Writes the text of an inventory. The caller has the lock.
pub async fn store((client, home): (&Client, &ProjectName), text: &str) -> Result<(), TargetError> {
    let key = paths::profile(home, INVENTORY);
    let written = write_record(client, &key, text).await;
    written.map_err(|error| TargetError::not_ready(format!("cannot write {key}: {error}")))
}

/// Gives the server the key of the records, or removes it for an empty text. The caller has the lock.
pub async fn store_key(client: &Client, text: &str) -> Result<(), ClientError> {
    write(client, Method::PATCH, SERVER, &json!({ "config": { SERVER_KEY: text } })).await
}

/// The same as [`store`] for the profile with this key.
pub async fn write_record(client: &Client, key: &Key, text: &str) -> Result<(), ClientError> {
    let (path, (head, parts)) = (paths::of_object(key, None), parts::split(text));
    let held = match client.get::<Value>(&path).await {
        Err(error) if error.status() == Some(404) => {
            let first = profile(INVENTORY, if parts.is_empty() { &head } else { r#"{"format":1}"# });
            write(client, Method::POST, &paths::of_collection(key, None), &first).await?;
            if parts.is_empty() {
                return Ok(());
            }
            first
        }
        held => held?,
    };
    let held = held["config"].as_object().into_iter().flat_map(Map::keys).filter(|key| key.starts_with(parts::PREFIX));
    // An empty value removes a key.
    let mut config: Map<String, Value> = held.map(|key| (key.clone(), json!(""))).collect();
    if parts.is_empty() && config.is_empty() {
        return write(client, Method::PUT, &path, &profile(INVENTORY, &head)).await;
    }
    for (key, part) in &parts {
        if config.remove(key).is_none() {
            patch(client, &path, &json!({ "config": { key: part } })).await?;
        }
    }
    config.insert(CONFIG_KEY.to_owned(), head.into());
    patch(client, &path, &json!({ "config": config })).await
}

/// Changes keys of a large record. dqlite 1.11, the database of Debian's LXD 5.0.2, fails a large transaction that directly
/// follows a checkpoint (canonical/dqlite#432). Any small write ends that state, so the request is repeated after the next
/// renewal of the lock.
async fn patch(client: &Client, path: &str, body: &Value) -> Result<(), ClientError> {
    match write(client, Method::PATCH, path, body).await {
        Err(error) if error.status() == Some(500) => {
            sleep(2 * RENEWAL_INTERVAL).await;
            write(client, Method::PATCH, path, body).await
        }
        outcome => outcome,
    }
}
