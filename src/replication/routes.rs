//! `/1.0/seedbed/failover`, which is for administrators, and the routes between the two members of an instance.

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::{Request, State};
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Router};
use seedbed_kinds::replication::{Replication, ReplicationPhase};
use seedbed_model::{Key, MemberName, Revision, suggest};
use tokio::sync::Semaphore;

use crate::failover::{self, FailoverManner, pause, rehearsal, switchover};
use crate::records::{self, ALL_KINDS, OWN_KINDS, StoredReplication};
use crate::standby::{claims, rounds};
use crate::state::ReplicationService;
use crate::{kept, overview, sender};
use seedbed_api::replication::{FailoverPausePost, FailoverPost, FailoverTestPost, KeptRestorePost};
use seedbed_api::{ApiError, internal, paths};
use seedbed_http::server::forwarding;
use seedbed_http::server::query::RequestQuery;
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_http::server::streaming::body_of;
use seedbed_service::Caller;
use seedbed_service::wire::parse;

/// How long a member that has died may still count as reachable.
const SILENCE_SECONDS: u32 = 5;

type RouteInput = (State<Arc<ReplicationService>>, Extension<Caller>);
type RouteResult = Result<Response, ApiError>;

/// All routes of this feature.
pub fn routes(service: Arc<ReplicationService>) -> Router {
    Router::new()
        .route(paths::FAILOVER, get(list).post(fail_over))
        .route(paths::FAILOVER_TEST, post(test))
        .route(paths::FAILOVER_PAUSE, post(set_paused))
        .route(paths::KEPT, get(export_kept).post(restore_kept).delete(delete_kept))
        .route(internal::INCREMENTS, post(increments))
        .route(internal::PROMISES, post(promises))
        .route(internal::SWITCHOVER, post(switch_over))
        .route(internal::ROUND, post(round))
        .route(internal::REPLICAS, get(replicas))
        .with_state(service)
}

fn instance_key(text: &str) -> Result<Key, ApiError> {
    text.parse().map_err(|cause| ApiError::bad_request(format!("`instance` is not a key such as instance/db: {cause}")))
}

/// Passes a request on to a member; `None` if that is this one.
async fn forwarded(
    service: &ReplicationService,
    caller: &Caller,
    member: &MemberName,
    request: Request,
) -> Option<RouteResult> {
    if *member == service.me() {
        return None;
    }
    if matches!(caller, Caller::Forwarded { .. }) {
        return Some(Err(ApiError::conflict(format!(
            "the members have changed their roles meanwhile; see: {}",
            suggest!("failover list")
        ))));
    }
    Some(forwarding::to_member(&service.server, member, caller, request).await)
}

/// The record of an instance whose standby can take over.
async fn promotable(service: &ReplicationService, instance: &str) -> Result<StoredReplication, ApiError> {
    let state = records::read_current(&service.server.replica, &ALL_KINDS).await?;
    let stored = StoredReplication::named(&instance_key(instance)?, &state)?;
    failover::promotable(&stored.it, &*failover::without_move(&stored.it, &state)?)?;
    let Replication { instance, standby, phase, .. } = &stored.it;
    if *phase == ReplicationPhase::Seeding {
        return Err(ApiError::conflict(format!(
            "{instance} cannot fail over to {standby}: its first replica is not complete; see: {}",
            suggest!("failover list")
        )));
    }
    Ok(stored)
}

async fn list((State(service), Extension(caller)): RouteInput) -> ApiResult {
    caller.trusted()?;
    ApiResponse::of(&overview::everywhere(&service).await?)
}

async fn fail_over((State(service), Extension(caller)): RouteInput, request: Request) -> RouteResult {
    caller.trusted()?;
    let (server, (head, body)) = (Arc::clone(&service.server), forwarding::read(request).await?);
    let FailoverPost { instance, accept_loss, force } = parse(&body)?;
    let stored = promotable(&service, &instance).await?;
    if let Some(answer) =
        forwarded(&service, &caller, &stored.it.standby, Request::from_parts(head, Body::from(body))).await
    {
        return answer;
    }
    let answers = || server.replica.liveness().is_reachable(&stored.it.active);
    // The client has found the member silent, which the heartbeats show later.
    for _ in (0..SILENCE_SECONDS).take_while(|_| accept_loss && answers()) {
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    }
    let manner = match answers() {
        true if force => FailoverManner::Forced,
        true => FailoverManner::Planned,
        false => FailoverManner::AfterLoss,
    };
    if manner == FailoverManner::AfterLoss && !accept_loss && !force {
        let (active, arguments) = (&stored.it.active, stored.it.argument_words());
        return Err(ApiError::conflict(format!(
            "{active} does not answer, so the latest writes would be missing; to accept that: {}",
            suggest!("failover {}", arguments)
        )));
    }
    let work = async move |handle| Box::pin(failover::run(&service, &stored, (&caller.audit(), manner), &handle)).await;
    Ok(ApiResponse::operation(&server.operations.start(server.subject("Failing over"), work))?.into_response())
}

async fn test((State(service), Extension(caller)): RouteInput, request: Request) -> RouteResult {
    caller.trusted()?;
    let (server, (head, body)) = (Arc::clone(&service.server), forwarding::read(request).await?);
    let FailoverTestPost { instance, keep } = parse(&body)?;
    let record = promotable(&service, &instance).await?.it;
    if let Some(answer) =
        forwarded(&service, &caller, &record.standby, Request::from_parts(head, Body::from(body))).await
    {
        return answer;
    }
    let work = async move |handle| Box::pin(rehearsal::run(&service, &caller, (&record, keep), &handle)).await;
    Ok(ApiResponse::operation(&server.operations.start(server.subject("Testing replica"), work))?.into_response())
}

async fn set_paused((State(service), Extension(caller)): RouteInput, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let FailoverPausePost { instance, paused, alone } = parse(&body)?;
    let instance = Some(instance.as_str()).filter(|text| !text.is_empty()).map(instance_key).transpose()?;
    match alone {
        true => pause::run_alone(&service, instance.as_ref(), &caller.audit())?,
        false => pause::set_paused(&service, instance.as_ref(), paused, &caller.audit()).await?,
    }
    ApiResponse::done()
}

async fn export_kept(
    (State(service), Extension(caller)): RouteInput,
    query: RequestQuery,
    request: Request,
) -> RouteResult {
    caller.trusted()?;
    let (_, data) = kept::find(&service.server, query.value("id").unwrap_or_default())?;
    if let Some(answer) = forwarded(&service, &caller, &data.member, request).await {
        return answer;
    }
    let stream = kept::export(&service.server.host, &data, query.value("volume").unwrap_or_default()).await?;
    Ok(([(CONTENT_TYPE, "application/octet-stream")], body_of(stream)).into_response())
}

async fn restore_kept((State(service), Extension(caller)): RouteInput, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let server = Arc::clone(&service.server);
    let post: KeptRestorePost = parse(&body)?;
    let keys = kept::restore(&server, &post, &caller.audit()).await?;
    let work = async move |handle| kept::until_restored(&service.server, &post.id, &keys, &handle).await;
    ApiResponse::operation(&server.operations.start(server.subject("Restoring kept data"), work))
}

async fn delete_kept((State(service), Extension(caller)): RouteInput, query: RequestQuery) -> ApiResult {
    caller.trusted()?;
    let (server, id) = (Arc::clone(&service.server), query.value("id").unwrap_or_default());
    let (record, data) = kept::find(&server, id)?;
    kept::delete(&server, id, &caller.audit()).await?;
    let work = async move |_| kept::until_deleted(&service.server, record.key, &data).await;
    ApiResponse::operation(&server.operations.start(server.subject("Deleting kept data"), work))
}

async fn increments((State(service), Extension(caller)): RouteInput, body: Bytes) -> RouteResult {
    caller.member()?;
    Ok(Response::new(body_of(sender::answer(&service, parse(&body)?).await?)))
}

async fn promises((State(service), Extension(caller)): RouteInput, body: Bytes) -> ApiResult {
    caller.member()?;
    ApiResponse::of(&claims::promise(&service, parse(&body)?)?)
}

/// A failure is part of the answer, so that the caller can tell it from a broken connection.
async fn switch_over((State(service), Extension(caller)): RouteInput, body: Bytes) -> ApiResult {
    caller.member()?;
    let (key, uid, by, cause): (Key, Revision, String, _) = parse(&body)?;
    ApiResponse::of(&switchover::run(&service, (key, uid), (&by, cause)).await.map_err(|error| error.message))
}

async fn round((State(service), Extension(caller)): RouteInput, body: Bytes) -> ApiResult {
    caller.member()?;
    let key: Key = parse(&body)?;
    rounds::scheduled(&service, &key, &Semaphore::new(1)).await?;
    ApiResponse::done()
}

async fn replicas((State(service), Extension(caller)): RouteInput) -> ApiResult {
    caller.member()?;
    ApiResponse::of(&overview::here(&service, &records::read(&service.server.replica, &OWN_KINDS)?))
}
