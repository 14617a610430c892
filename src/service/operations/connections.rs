//! The websockets of an operation of class `websocket`: one for each file descriptor, each with its own secret.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::{Map, Value, json};
use tokio::sync::oneshot;
use tokio::time::timeout;

use crate::access::secrets::{is_same, random};
use seedbed_api::{ApiError, Socket};

/// The time limit for the client to connect.
const CONNECT_MAX: Duration = Duration::from_secs(10);

/// The file descriptors that still wait for their clients, by secret.
#[derive(Default)]
pub struct Descriptors {
    open: Mutex<Vec<(String, oneshot::Sender<Socket>)>>,
}

/// The websockets for the work of the operation, by file descriptor.
#[derive(Default)]
pub struct Connections {
    waiting: BTreeMap<&'static str, oneshot::Receiver<Socket>>,
}

/// Opens these descriptors. The third value is the metadata for the client: the secret of each descriptor by its name.
pub fn open(names: &[&'static str]) -> Result<(Descriptors, Connections, Map<String, Value>), ApiError> {
    let (mut open, mut waiting, mut secrets) = (Vec::new(), BTreeMap::new(), Map::new());
    for name in names {
        let (secret, (sender, receiver)) = (random()?, oneshot::channel());
        secrets.insert((*name).to_owned(), json!(secret));
        open.push((secret, sender));
        waiting.insert(*name, receiver);
    }
    let metadata = Map::from_iter([("fds".to_owned(), Value::Object(secrets))]);
    Ok((Descriptors { open: Mutex::new(open) }, Connections { waiting }, metadata))
}

impl Descriptors {
    /// The channel that takes the websocket for this secret. Each secret can be used once.
    ///
    /// # Errors
    /// 403 when the secret is wrong or used.
    pub fn slot(&self, secret: &str) -> Result<oneshot::Sender<Socket>, ApiError> {
        let mut open = self.open.lock();
        let found = open.iter().position(|(known, _)| is_same(known.as_bytes(), secret.as_bytes()));
        found.map(|place| open.swap_remove(place).1).ok_or_else(ApiError::forbidden)
    }
}

impl Connections {
    /// The client's websocket for one file descriptor.
    ///
    /// # Errors
    /// When the client does not connect within ten seconds, or the websocket was taken already.
    pub async fn take(&mut self, name: &str) -> Result<Socket, ApiError> {
        let late = || ApiError::new(408, format!("the client has not connected to file descriptor `{name}`"));
        let waiting = self.waiting.remove(name).ok_or_else(late)?;
        timeout(CONNECT_MAX, waiting).await.map_err(|_| late())?.map_err(|_| late())
    }
}
