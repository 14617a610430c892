//! `/1.0/seedbed`: stored objects with their placements, plans and applies.

use std::sync::Arc;
use std::time::Duration;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::State;

use crate::server::query::RequestQuery;
use crate::server::requests::CollectionRequest;
use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::{ApiError, ApplyRequest, ClusterTime, ProblemsReply};
use seedbed_model::{Key, Revision};
use seedbed_service::access::caller::Caller;
use seedbed_service::blocking;
use seedbed_service::error::store_failed;
use seedbed_service::objects::listing;
use seedbed_service::objects::sight::Sight;
use seedbed_service::plans::requests;
use seedbed_service::plans::trial;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;
use seedbed_status::problems;

/// The longest time that a request may wait.
const WAIT_MS_MAX: u64 = 600_000;

/// The default time limit of an apply that waits.
const WAIT_MS: u64 = 60_000;

/// `GET /1.0/seedbed/objects`.
pub async fn objects((State(server), Extension(caller), query): CollectionRequest) -> ApiResult {
    caller.trusted()?;
    let keys = query.values("key").map(|text| text.parse::<Key>()).collect::<Result<_, _>>();
    let keys: Vec<Key> = keys.map_err(|error| ApiError::bad_request(error.to_string()))?;
    objects_reply(&server, &caller, &query, keys).await
}

/// `POST /1.0/seedbed/objects`: the same for more keys than fit into a URL.
pub async fn named_objects((State(server), Extension(caller), query): CollectionRequest, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let keys: Vec<Key> = parse(&body)?;
    if keys.is_empty() {
        return Err(ApiError::bad_request("no keys are given; GET shows all objects"));
    }
    objects_reply(&server, &caller, &query, keys).await
}

/// Responds with the state, whether it has changed or not.
async fn objects_reply(server: &ServerCore, caller: &Caller, query: &RequestQuery, keys: Vec<Key>) -> ApiResult {
    let limit = Duration::from_millis(query.number("timeout_ms").unwrap_or(30_000).min(WAIT_MS_MAX));
    let reply = match query.number("after") {
        Some(after) => listing::after(server, &keys, Revision(after), limit).await?,
        None => listing::of_keys(server, &keys, None)?,
    };
    blocking::bulk(|| ApiResponse::of(&Sight::of(&server.replica, caller)?.listing(&server.replica, reply)?))
}

/// `GET /1.0/seedbed/problems`.
pub async fn problems(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    blocking::block_in_place(|| {
        let mut excerpt = listing::part(&server, &problems::read_set())?;
        problems::remove_healthy(&mut excerpt);
        let excerpt = Sight::of(&server.replica, &caller)?.listing(&server.replica, excerpt)?;
        ApiResponse::of(&ProblemsReply { counts: server.replica.store().counts().map_err(store_failed)?, excerpt })
    })
}

/// `GET /1.0/seedbed/clock`: the shared clock, which decides about all deadlines.
pub async fn clock(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    ApiResponse::of(&ClusterTime { now: server.replica.now() })
}

/// `POST /1.0/seedbed/plan`.
pub async fn plan((State(server), Extension(caller), query): CollectionRequest, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let request = blocking::plan(|| parse(&body)).await?;
    ApiResponse::of(&match Sight::of(&server.replica, &caller)? {
        Sight::Whole => requests::shown(&server, request, query.is_set("secrets")).await?,
        sight @ Sight::WithoutSecrets(_) => requests::without_secrets(&server, request, sight).await?,
    })
}

/// `POST /1.0/seedbed/apply`.
pub async fn apply((State(server), Extension(caller), query): CollectionRequest, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let request = blocking::plan(|| parse(&body)).await?;
    let wait = query.is_set("wait").then(|| query.number("timeout_ms").unwrap_or(WAIT_MS).min(WAIT_MS_MAX));
    // A value that is no number must not apply without the rollback.
    let trial_ms = query.value(ApplyRequest::TRIAL_PARAMETER).map(|text| text.parse().unwrap_or(0));
    let request = ApplyRequest { trial: trial::time(trial_ms)?, ..request };
    ApiResponse::of(&requests::apply(&server, request, &caller.audit(), wait.map(Duration::from_millis)).await?)
}
