//! The server-sent events that keep a page current. Each carries only a version, and the page is read again when that has
//! changed. They also come when it has not, so that a browser notices a member that hangs.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse as _, Response};

use super::visitor::Visitor;
use crate::server::frontend::Frontend;
use seedbed_service::replica::Replica;

const INTERVAL: Duration = Duration::from_millis(500);
/// Then the browser connects again: no stream outlives a port that was closed for long.
const EVENTS_MAX: u32 = 120;

/// The events, for as long as the visitor is let in.
pub fn stream(frontend: Arc<Frontend>, visitor: Visitor) -> Response {
    let events = futures_util::stream::unfold((frontend, visitor, 0_u32), |(frontend, visitor, sent)| async move {
        tokio::time::sleep(INTERVAL).await;
        if sent == EVENTS_MAX || !visitor.is_let_in(&frontend) {
            return None;
        }
        let event = format!("retry: 500\ndata: {}\n\n", version(&frontend.server.replica));
        Some((Ok::<String, !>(event), (frontend, visitor, sent + 1)))
    });
    ([(CONTENT_TYPE, "text/event-stream")], Body::from_stream(events)).into_response()
}

/// A text that changes with the stored state, the leader, and the members that answer.
pub fn version(replica: &Replica) -> String {
    let (store, mut hasher) = (replica.store(), DefaultHasher::new());
    let revision = store.applied().borrow().0;
    let term = store.leadership().borrow().term.0;
    (revision, term, replica.outdated().is_some(), replica.log_faults().len()).hash(&mut hasher);
    replica.offline_members().hash(&mut hasher);
    for (member, seen) in replica.liveness().members {
        (member, seen.reachable).hash(&mut hasher);
    }
    format!("{:x}", hasher.finish())
}
