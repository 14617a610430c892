//! `GET /1.0/events`: the event stream.

use axum::Extension;
use axum::extract::{Request, State};
use axum::http::Method;
use axum::response::Response;
use futures_util::{SinkExt as _, StreamExt as _};
use tokio::sync::broadcast;

use crate::server::query::RequestQuery;
use crate::server::requests::CollectionRequest;
use crate::server::websocket::accept;
use seedbed_api::{ApiError, Event, Socket, SocketMessage};
use seedbed_model::ProjectName;
use seedbed_service::access::permission::Permission;
use seedbed_service::access::scope::AccessScope;

/// The filter of a subscription.
struct Wanted {
    types: Vec<String>,
    /// `None` for all projects.
    project: Option<ProjectName>,
    is_restricted: bool,
}

impl Wanted {
    fn read(query: &RequestQuery, scope: &AccessScope) -> Result<Self, ApiError> {
        let is_all = query.is_set("all-projects");
        if is_all && query.named_project().is_some() {
            return Err(ApiError::bad_request("Cannot specify a project when requesting all projects"));
        }
        let types: Vec<String> = match query.value("type") {
            Some(list) => list.split(',').map(str::to_owned).collect(),
            None => Event::TYPES.map(str::to_owned).to_vec(),
        };
        if let Some(unknown) = types.iter().find(|name| !Event::TYPES.contains(&name.as_str())) {
            return Err(ApiError::bad_request(format!("{unknown:?} isn't a supported event type")));
        }
        Ok(Self { types, project: (!is_all).then(|| query.project()), is_restricted: scope.is_restricted() })
    }

    fn has(&self, event: &Event) -> bool {
        let is_here =
            self.project.as_ref().is_none_or(|project| event.project.is_empty() || event.project == project.0);
        is_here && self.types.contains(&event.kind) && (!self.is_restricted || is_within_project(event))
    }
}

/// Events about pools, members and certificates carry the project `default`, and do not belong to it.
fn is_within_project(event: &Event) -> bool {
    if event.kind != Event::LIFECYCLE {
        return !event.project.is_empty();
    }
    let path = event.metadata["source"].as_str().and_then(|source| source.split('?').next());
    matches!(Permission::of(&Method::GET, path.unwrap_or_default()), Permission::Objects(_))
}

/// `GET /1.0/events`: a websocket.
pub async fn stream(
    (State(server), Extension(caller), query): CollectionRequest,
    request: Request,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let wanted = Wanted::read(&query, caller.scope())?;
    let applied = *server.replica.store().applied().borrow();
    let events = server.events.subscribe(applied);
    accept(request, async move |socket| {
        tokio::select! {
            () = pass_on(socket, events, &wanted, || server.trust.is_still_trusted(&caller, &server.replica)) => {}
            () = server.trust.until_untrusted(&caller, &server.replica) => {}
            () = server.events.ended() => {}
        }
    })
}

/// Sends events until the client closes the websocket or is no longer trusted.
async fn pass_on(
    mut socket: Socket,
    mut events: broadcast::Receiver<Event>,
    wanted: &Wanted,
    is_trusted: impl Fn() -> bool,
) {
    loop {
        tokio::select! {
            event = events.recv() => match event {
                Ok(_) if !is_trusted() => return,
                Ok(event) if wanted.has(&event) => {
                    let text = serde_json::to_string(&event).unwrap_or_default();
                    if socket.send(SocketMessage::text(text)).await.is_err() {
                        return;
                    }
                }
                Ok(_) | Err(broadcast::error::RecvError::Lagged(_)) => {}
                Err(broadcast::error::RecvError::Closed) => return,
            },
            message = socket.next() => match message {
                Some(Ok(SocketMessage::Close(_)) | Err(_)) | None => return,
                Some(Ok(_)) => {}
            },
        }
    }
}
