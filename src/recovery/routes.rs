//! Backups of the database, the epoch of a member, and new addresses.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, Request, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, put};
use axum::{Extension, Router};

use crate::run_mode::RunMode;
use crate::{renumber, requests};
use seedbed_api::{ApiError, EpochStatus, MemberAddressPut, RestoreOptions, internal, paths};
use seedbed_http::server::forwarding;
use seedbed_http::server::query::RequestQuery;
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_http::server::streaming::{StreamedBody, body_of, stream_of};
use seedbed_membership::state::Membership;
use seedbed_model::MemberName;
use seedbed_service::access::caller::Caller;
use seedbed_service::wire::parse;

/// All routes of this feature.
pub fn routes(membership: &Arc<Membership>) -> Router {
    Router::new()
        .route(paths::DATABASE, get(backup).put(restore))
        .route(&format!("{}/{{name}}/address", paths::MEMBERS), put(change_address))
        .route(internal::ADDRESS, put(redirect))
        .route(&format!("{}{{cluster}}", internal::EPOCH), get(epoch))
        .with_state(Arc::clone(membership))
}

async fn backup(
    State(membership): State<Arc<Membership>>,
    Extension(caller): Extension<Caller>,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    tracing::info!(by = %caller.audit(), "a backup of the database was downloaded, with its secrets");
    let bytes = requests::backup(&membership).await?;
    Ok(([(CONTENT_TYPE, "application/octet-stream"), (CACHE_CONTROL, "no-store")], body_of(bytes)).into_response())
}

async fn restore(
    State(membership): State<Arc<Membership>>,
    Extension(caller): Extension<Caller>,
    query: RequestQuery,
    body: StreamedBody,
) -> ApiResult {
    caller.trusted()?;
    let options = RestoreOptions {
        member: query.value("as").map(MemberName::from),
        address: query.value("address").map(str::to_owned),
    };
    ApiResponse::of(&requests::restore(&membership, stream_of(body), &options, run(&query), &caller.audit()).await?)
}

async fn change_address(
    State(membership): State<Arc<Membership>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, ApiError> {
    let server = &membership.server;
    caller.trusted()?;
    let member = MemberName(name);
    if member != server.replica.node().name {
        return forwarding::to_member(server, &member, &caller, request).await;
    }
    let (_, body) = forwarding::read(request).await?;
    let MemberAddressPut { address } = parse(&body)?;
    renumber::renumber(&membership.dir, server, &address, &caller.audit()).await?;
    Ok(ApiResponse::done()?.into_response())
}

/// A member names its own new address, never that of another one.
async fn redirect(
    State(membership): State<Arc<Membership>>,
    Extension(caller): Extension<Caller>,
    query: RequestQuery,
    body: Bytes,
) -> ApiResult {
    let Caller::Member(member) = caller else { return Err(ApiError::forbidden()) };
    let MemberAddressPut { address } = parse(&body)?;
    renumber::redirect(&membership.dir, &membership.server, &member, &address, run(&query)).await?;
    ApiResponse::done()
}

/// Open to all who know the id of the cluster: members that a recovery has dropped are not trusted.
async fn epoch(
    State(membership): State<Arc<Membership>>,
    Extension(caller): Extension<Caller>,
    Path(cluster): Path<String>,
) -> ApiResult {
    let server = &membership.server;
    let store = server.replica.store();
    if server.replica.cluster_id()? != cluster {
        return Err(ApiError::forbidden());
    }
    let knows_leader = store.leadership().borrow().leader.is_some();
    ApiResponse::of(&EpochStatus {
        epoch: store.epoch().0,
        last_index: store.last_log_index(),
        last_term: store.last_log_term(),
        has_leader: knows_leader && server.replica.outdated().is_none(),
        is_member: caller.member().is_ok(),
    })
}

/// Nothing changes unless the caller says so: a misspelt parameter must not restore a database.
fn run(query: &RequestQuery) -> RunMode {
    if query.is_set("confirm") { RunMode::Real } else { RunMode::Dry }
}
