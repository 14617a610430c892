//! The route for the events of this member, which the other members pass on to their clients.

use std::time::Duration;

use axum::Extension;
use axum::extract::{Request, State};
use axum::response::Response;
use futures_util::{SinkExt as _, StreamExt as _};

use crate::server::requests::CollectionRequest;
use crate::server::websocket::accept;
use seedbed_api::{ApiError, EventPosition, Socket, SocketMessage};
use seedbed_service::events::backlog::EventBacklog;

/// `GET /internal/events?waited_ms=N[&run=R&number=N]`: a websocket. `run` and `number` are the position of the last
/// event that the other member has received; without one, `waited_ms` is how long it has tried to connect.
pub async fn stream(
    (State(server), Extension(caller), query): CollectionRequest,
    request: Request,
) -> Result<Response, ApiError> {
    caller.member()?;
    let waited = Duration::from_millis(query.number("waited_ms").unwrap_or_default());
    let received = query.number("run").zip(query.number("number"));
    let received = received.map(|(run, number)| EventPosition { run, number });
    let sent = server.events.own.resume(received, waited);
    accept(request, async move |socket| {
        let is_trusted = || server.trust.is_still_trusted(&caller, &server.replica);
        tokio::select! {
            () = send(socket, &server.events.own, sent, is_trusted) => {}
            () = server.trust.until_untrusted(&caller, &server.replica) => {}
            () = server.events.ended() => {}
        }
    })
}

/// Sends the events after this number until the other member closes the websocket or is no longer trusted.
async fn send(mut socket: Socket, events: &EventBacklog, mut sent: u64, is_trusted: impl Fn() -> bool) {
    loop {
        tokio::select! {
            new = events.after(sent) => for event in new {
                let text = serde_json::to_string(&event).unwrap_or_default();
                if !is_trusted() || socket.send(SocketMessage::text(text)).await.is_err() {
                    return;
                }
                sent = event.position.number;
            },
            message = socket.next() => match message {
                Some(Ok(SocketMessage::Close(_)) | Err(_)) | None => return,
                Some(Ok(_)) => {}
            },
        }
    }
}
