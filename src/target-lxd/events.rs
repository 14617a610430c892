//! The events of a server, as hints that something may have drifted. They name neither keys nor values, and some are lost.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, StreamExt as _};
use parking_lot::Mutex;
use serde_json::Value;

use crate::snapshot::stale_profiles::StaleProfiles;
use crate::{paths, records};
use seedbed_api::Socket;
use seedbed_api::paths::escape;
use seedbed_client::{Client, ClientError};
use seedbed_model::ProjectName;
use seedbed_target::{ChangeStream, ServerChange};

const PATH: &str = "/1.0/events?type=lifecycle";

/// How the actions end that change nothing which a manifest declares.
const HARMLESS: [&str; 8] =
    ["-retrieved", "-exec", "-console", "-console-reset", "-file-pushed", "-file-deleted", "-log-deleted", "-ready"];

/// An open stream of events.
pub struct ServerEvents {
    socket: Socket,
    stale: Arc<Mutex<StaleProfiles>>,
}

impl ServerEvents {
    /// A restricted client gets the events of one project.
    pub(crate) async fn open(client: &Client, only: Option<ProjectName>) -> Result<Self, ClientError> {
        let scope =
            only.map_or("all-projects=true".to_owned(), |project| format!("project={}", escape(project.as_str())));
        client.websocket(&format!("{PATH}&{scope}")).await.map(|socket| Self { socket, stale: Arc::default() })
    }

    /// The same stream, which records the profiles that it reports until it is dropped.
    pub(crate) fn reporting_to(mut self, stale: Arc<Mutex<StaleProfiles>>) -> Self {
        self.stale = stale;
        self.assume_lost();
        self
    }
}

impl ChangeStream for ServerEvents {
    fn next(&mut self) -> BoxFuture<'_, Option<ServerChange>> {
        Box::pin(async move {
            loop {
                let message = self.socket.next().await?.ok()?;
                let event = serde_json::from_slice(&message.into_data()).unwrap_or_default();
                if let Some(change) = change(&event, &mut self.stale.lock()) {
                    return Some(change);
                }
            }
        })
    }

    fn next_if_ready(&mut self) -> Option<Option<ServerChange>> {
        self.next().now_or_never()
    }

    fn assume_lost(&self) {
        *self.stale.lock() = StaleProfiles::All;
    }
}

impl Drop for ServerEvents {
    fn drop(&mut self) {
        *self.stale.lock() = StaleProfiles::Unreported;
    }
}

fn change(event: &Value, stale: &mut StaleProfiles) -> Option<ServerChange> {
    let [action, source] = ["action", "source"].map(|field| event["metadata"][field].as_str().unwrap_or_default());
    let key = paths::key_of(source);
    // The locks are renewed all the time. The inventory has the holds.
    let is_lock = key.as_ref().is_some_and(|key| records::is_record(key) && key.name != records::INVENTORY);
    let by = event["metadata"]["requestor"]["username"].as_str().filter(|name| !name.is_empty()).map(str::to_owned);
    if !event.is_object() || is_lock || HARMLESS.iter().any(|ending| action.ends_with(ending)) {
        return None;
    }
    stale.add(action, key.as_ref());
    Some(ServerChange { object: Some(key.map_or_else(|| source.to_owned(), |key| key.to_string())), by })
}
