//! `/1.0/seedbed/audit`: the audit log and its verification.

use std::sync::Arc;

use axum::extract::State;
use axum::routing::get;
use axum::{Extension, Router};

use crate::server::requests::CollectionRequest;
use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::{AuditRecord, internal, paths};
use seedbed_kinds::records;
use seedbed_model::Revision;
use seedbed_service::access::caller::Caller;
use seedbed_service::audit::{check_chain, check_current, check_members, common_range, verdict};
use seedbed_service::error::store_failed;
use seedbed_service::server::ServerCore;
use seedbed_store::AuditQuery;

/// The routes of the audit log.
pub fn routes() -> Router<Arc<ServerCore>> {
    Router::new()
        .route(paths::AUDIT, get(list))
        .route(paths::AUDIT_VERIFY, get(verify))
        .route(internal::AUDIT, get(check))
}

/// `GET /1.0/seedbed/audit`.
async fn list((State(server), Extension(caller), query): CollectionRequest) -> ApiResult {
    caller.trusted()?;
    let query = AuditQuery {
        key: query.value("object").map(str::to_owned),
        since_ms: query.number("since"),
        limit: query.number("limit").unwrap_or(0),
    };
    let entries = server.replica.store().audit(&query).map_err(store_failed)?;
    let mut records: Vec<AuditRecord> = entries.into_iter().map(AuditRecord::from).collect();
    // Records about an apply are left out: its own changes say the same.
    records.iter_mut().for_each(|record| record.what.retain(|change| !records::is_auxiliary(&change.key)));
    ApiResponse::of(&records)
}

/// `GET /internal/audit?from=REVISION&to=REVISION`: checks this member's hash chain.
async fn check((State(server), Extension(caller), query): CollectionRequest) -> ApiResult {
    caller.member()?;
    let bound = |name| Revision(query.number(name).unwrap_or(0));
    ApiResponse::of(&check_chain(&server, bound("from"), bound("to")).await?)
}

/// `GET /1.0/seedbed/audit/verify`.
async fn verify(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    // The first round finds the range that all members have, the second one compares it.
    let (found, must_have) = check_current(&server).await?;
    let (from, to) = common_range(&found);
    ApiResponse::of(&verdict(check_members(&server, from, to).await?, (from, to), must_have))
}
