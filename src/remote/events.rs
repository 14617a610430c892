//! The events of a server, as hints that something may have drifted. They name neither keys nor values, and some are lost.

use futures_util::StreamExt as _;
use serde_json::Value;

use crate::{paths, records};
use seedbed_api::Socket;
use seedbed_api::paths::escape;
use seedbed_client::{Client, ClientError};
use seedbed_model::ProjectName;

const PATH: &str = "/1.0/events?type=lifecycle";

/// How the actions end that change nothing which a manifest declares.
const HARMLESS: [&str; 8] =
    ["-retrieved", "-exec", "-console", "-console-reset", "-file-pushed", "-file-deleted", "-log-deleted", "-ready"];

/// An open stream of events.
pub struct ServerEvents(Socket);

/// A change on a server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerChange {
    /// The object; its path when no manifest can declare it.
    pub object: String,
    /// The user or the certificate, where the server tells it.
    pub by: Option<String>,
}

impl ServerEvents {
    /// A restricted client gets the events of one project.
    pub(crate) async fn open(client: &Client, only: Option<ProjectName>) -> Result<Self, ClientError> {
        let scope =
            only.map_or("all-projects=true".to_owned(), |project| format!("project={}", escape(project.as_str())));
        client.websocket(&format!("{PATH}&{scope}")).await.map(Self)
    }

    /// The next change; `None` when the connection is lost. Cancel-safe.
    pub async fn next(&mut self) -> Option<ServerChange> {
        loop {
            let message = self.0.next().await?.ok()?;
            if let Some(change) = serde_json::from_slice(&message.into_data()).ok().and_then(|event| change(&event)) {
                return Some(change);
            }
        }
    }
}

fn change(event: &Value) -> Option<ServerChange> {
    let [action, source] = ["action", "source"].map(|field| event["metadata"][field].as_str().unwrap_or_default());
    let key = paths::key_of(source);
    // The locks are renewed all the time. The inventory has the holds.
    let is_lock = key.as_ref().is_some_and(|key| records::is_record(key) && key.name != records::INVENTORY);
    let by = event["metadata"]["requestor"]["username"].as_str().filter(|name| !name.is_empty()).map(str::to_owned);
    (!is_lock && !HARMLESS.iter().any(|ending| action.ends_with(ending)))
        .then(|| ServerChange { object: key.map_or_else(|| source.to_owned(), |key| key.to_string()), by })
}
