//! Middleware for linearizable reads: this member catches up with the leader before it responds, so that a read sees
//! all writes that were acknowledged before it. Without a leader the response may be old, and is marked.
//!
//! It does the same before a change of an instance, an image or a volume, whose handler reads that object first.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Request, State};
use axum::http::{HeaderValue, Method};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};

use super::outdated_header;
use seedbed_api::{ApiError, paths};
use seedbed_model::{Outdated, SILENT_MS_MAX, StaleReason};
use seedbed_service::access::caller::Caller;
use seedbed_service::server::ServerCore;
use seedbed_store::Freshness;

/// The longest wait for the leader.
const LIMIT: Duration = Duration::from_millis(500);
/// After this age the replica counts as outdated. The response then says so, and a longer wait is useless.
const OLD: Duration = Duration::from_millis(SILENT_MS_MAX);
/// Paths that do not read the store, or do not need current data.
const LOCAL: [&str; 2] = [paths::EVENTS, paths::METRICS];

/// How long after its start a member waits to hear a leader, before it answers with what it has.
const FIRST_CONTACT: Duration = Duration::from_secs(2);

/// Paths below which an operator finds out what is wrong: they are answered while this member is behind.
const DIAGNOSTIC: [&str; 3] = [paths::CLUSTER, paths::OPERATIONS, "/1.0/seedbed/"];

/// Catches up with the leader before a request of a trusted caller that depends on the local replica.
pub async fn catch_up(State(server): State<Arc<ServerCore>>, request: Request, next: Next) -> Response {
    let path = request.uri().path();
    let is_diagnostic = path == paths::SERVER || DIAGNOSTIC.iter().any(|prefix| path.starts_with(prefix));
    let reads = is_about_the_state(&request);
    if reads
        && !is_diagnostic
        && let Err(error) = wait_for_missed_entries(&server).await
    {
        return error.into_response();
    }
    let is_unconfirmed = (reads || changes_a_workload(&request)) && !is_confirmed(&server).await;
    let outdated = if is_unconfirmed && reads && !is_diagnostic { cut_off(&server).await } else { None };
    let mut response = next.run(request).await;
    if is_unconfirmed && (reads || response.status().is_client_error()) {
        response.headers_mut().insert(paths::UNCONFIRMED, HeaderValue::from_static("true"));
    }
    outdated_header::set(&mut response, outdated);
    response
}

/// Distinguishes a slow leader from a lost one while the replica still counts as current. A member that hears its leader but
/// cannot reach it would never notice otherwise.
async fn cut_off(server: &ServerCore) -> Option<Outdated> {
    let store = server.replica.store();
    let copy = store.freshness();
    let left = OLD.saturating_sub(copy.age.filter(|_| copy.lack.is_none())?);
    let mut catching_up = std::pin::pin!(store.read_index());
    let has_caught_up = match tokio::time::timeout(left, &mut catching_up).await {
        Ok(result) => result.is_ok(),
        // While it hears the leader, both may only be busy.
        Err(_) => store.freshness().lack.is_none() && catching_up.await.is_ok(),
    };
    (!has_caught_up).then(|| server.replica.outdated_by(StaleReason::Leader))
}

async fn is_confirmed(server: &ServerCore) -> bool {
    let store = server.replica.store();
    let has_leader = store.leadership().borrow().leader.is_some();
    has_leader && matches!(tokio::time::timeout(wait_max(&store.freshness()), store.read_index()).await, Ok(Ok(_)))
}

/// A member that comes back gets what it has missed before it serves: LXD's clients do not see that an answer is old.
async fn wait_for_missed_entries(server: &ServerCore) -> Result<(), ApiError> {
    let store = server.replica.store();
    let mut copy = store.freshness();
    if copy.age.is_none() && copy.open_for < FIRST_CONTACT {
        let _no_leader = tokio::time::timeout(FIRST_CONTACT - copy.open_for, store.read_index()).await;
        copy = store.freshness();
    }
    if copy.lack == Some(StaleReason::Entries) { server.replica.require_current().await } else { Ok(()) }
}

/// The time limit for catching up. It is the full one when the member receives entries or has just started.
fn wait_max(copy: &Freshness) -> Duration {
    match copy.age {
        Some(age) if copy.lack != Some(StaleReason::Entries) => LIMIT.min(OLD.saturating_sub(age)),
        Some(_) | None => LIMIT,
    }
}

fn is_trusted(request: &Request) -> bool {
    request.extensions().get::<Caller>().is_some_and(Caller::is_trusted)
}

fn changes_a_workload(request: &Request) -> bool {
    let parts: Vec<&str> = request.uri().path().split('/').skip(2).take(3).collect();
    let is_workload =
        matches!(parts[..], ["instances" | "containers" | "images", _, ..] | ["storage-pools", _, "volumes"]);
    *request.method() != Method::GET && is_trusted(request) && is_workload
}

fn is_about_the_state(request: &Request) -> bool {
    let path = request.uri().path();
    let waits = request.uri().query().is_some_and(|query| query.split('&').any(|part| part.starts_with("after=")));
    *request.method() == Method::GET
        && is_trusted(request)
        && path.starts_with(paths::SERVER)
        && !waits
        && !LOCAL.contains(&path)
        && !(path.starts_with(paths::OPERATIONS) && (path.ends_with("/wait") || path.ends_with("/websocket")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_is_kept_waiting_longer_than_until_the_answer_says_that_it_is_old() {
        let of_age = |age_ms: Option<u64>, lack| {
            let copy = Freshness { age: age_ms.map(Duration::from_millis), open_for: Duration::from_secs(60), lack };
            wait_max(&copy).as_millis()
        };
        assert_eq!(of_age(Some(250), None), 500, "a heartbeat ago");
        assert_eq!(of_age(Some(1_300), None), 200);
        assert_eq!(of_age(Some(60_000), Some(StaleReason::Leader)), 0);
        assert_eq!(of_age(Some(60_000), Some(StaleReason::Entries)), 500, "it catches up");
        assert_eq!(of_age(None, Some(StaleReason::Leader)), 500, "it has just started");
    }
}
