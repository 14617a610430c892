//! `GET /1.0/events` of the guest API: changes of `user.*` keys and of devices, on a websocket or as lines of JSON.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use axum::body::Body;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::http::header::{CONTENT_TYPE, UPGRADE};
use axum::response::{IntoResponse, Response};
use futures_util::{SinkExt as _, StreamExt as _, stream};
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};

use super::{Guest, REQUEST_BYTES_MAX, error};
use seedbed_api::{Event, Socket, SocketMessage};
use seedbed_host::GuestData;
use seedbed_http::server::websocket::accept;

const CONFIG: &str = "config";
const DEVICE: &str = "device";

/// The events for one listener. One that reads slowly gets the net change, so nothing piles up for it.
struct Subscription {
    data: watch::Receiver<Arc<GuestData>>,
    seen: Arc<GuestData>,
    types: Vec<String>,
    unsent: VecDeque<(&'static str, Value)>,
}

impl Subscription {
    /// The next event as a line of JSON; `None` when the container has no guest API any more.
    async fn next(&mut self) -> Option<String> {
        loop {
            if let Some((kind, metadata)) = self.unsent.pop_front() {
                let (kind, timestamp) = (kind.to_owned(), jiff::Timestamp::now().to_string());
                let event = Event { kind, timestamp, metadata, location: String::new(), project: String::new() };
                return Some(format!("{}\n", json!(event)));
            }
            self.data.changed().await.ok()?;
            let now = Arc::clone(&self.data.borrow_and_update());
            let is_wanted = |kind: &str| self.types.iter().any(|wanted| wanted == kind);
            self.unsent = changes(&self.seen, &now).into_iter().filter(|(kind, _)| is_wanted(kind)).collect();
            self.seen = now;
        }
    }
}

/// Subscribes to the types in `?type=`, or to all.
pub(super) fn subscribe(request: Request, guest: Guest) -> Response {
    let mut query = form_urlencoded::parse(request.uri().query().unwrap_or_default().as_bytes());
    let types = match query.find(|(name, list)| name == "type" && !list.is_empty()) {
        Some((_, list)) => list.split(',').map(str::to_owned).collect(),
        None => vec![CONFIG.to_owned(), DEVICE.to_owned()],
    };
    let mut data = guest.data.clone();
    let seen = Arc::clone(&data.borrow_and_update());
    let subscription = Subscription { data, seen, types, unsent: VecDeque::new() };
    if request.headers().contains_key(UPGRADE) {
        let accepted = accept(request, move |socket| send_on(socket, subscription, guest));
        return accepted.unwrap_or_else(|refusal| error(StatusCode::BAD_REQUEST, &refusal.message));
    }
    let lines = stream::unfold(subscription, |mut subscription| async move {
        Some((Ok::<_, !>(subscription.next().await?), subscription))
    });
    ([(CONTENT_TYPE, "application/json")], Body::from_stream(lines)).into_response()
}

async fn send_on(socket: Socket, mut subscription: Subscription, guest: Guest) {
    // A guest has nothing to send but pings, and must not make the daemon buffer megabytes.
    let limit = Some(REQUEST_BYTES_MAX);
    let config = WebSocketConfig::default().read_buffer_size(1 << 10).max_message_size(limit).max_frame_size(limit);
    let mut socket = Socket::from_raw_socket(socket.into_inner(), Role::Server, Some(config)).await;
    loop {
        let sent = tokio::select! {
            event = subscription.next() => match event {
                Some(line) => socket.send(SocketMessage::text(line)).await,
                None => return drop(socket.close(None).await),
            },
            message = socket.next() => match message {
                Some(Ok(_)) => {
                    guest.throttle().await;
                    socket.flush().await
                }
                Some(Err(_)) | None => return,
            },
        };
        if sent.is_err() {
            return;
        }
    }
}

/// The events between two states, with their types. As in LXD, `cloud-init.*` keys have none.
fn changes(old: &GuestData, new: &GuestData) -> Vec<(&'static str, Value)> {
    let keys = differing(&old.config, &new.config).filter(|key| key.starts_with("user.")).map(|key| {
        let value = |data: &GuestData| data.config.get(key).cloned().unwrap_or_default();
        (CONFIG, json!({"key": key, "old_value": value(old), "value": value(new)}))
    });
    let devices = differing(&old.devices, &new.devices).map(|name| {
        let (action, config) = match (old.devices.get(name), new.devices.get(name)) {
            (before, None) => ("removed", before),
            (None, now) => ("added", now),
            (Some(_), now) => ("updated", now),
        };
        (DEVICE, json!({"action": action, "name": name, "config": config}))
    });
    keys.chain(devices).collect()
}

fn differing<'a, T: PartialEq>(
    old: &'a BTreeMap<String, T>,
    new: &'a BTreeMap<String, T>,
) -> impl Iterator<Item = &'a String> {
    BTreeSet::from_iter(old.keys().chain(new.keys())).into_iter().filter(|name| old.get(*name) != new.get(*name))
}
