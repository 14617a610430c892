//! `/1.0/seedbed/history`: the history of applies.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};

use crate::server::query::RequestQuery;
use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::ApiError;
use seedbed_kinds::records::history::ApplyRecord;
use seedbed_model::{Key, ReadSet, Revision};
use seedbed_plan::{LaterEdits, changes_of_apply};
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::objects::records;
use seedbed_service::plans::history::{before, not_remembered, past, records, to_api};
use seedbed_service::server::ServerCore;
use seedbed_store::AuditQuery;

/// `GET /1.0/seedbed/history`: the newest first.
pub async fn list(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    let mut records = records(&server.replica)?;
    records.sort_by_key(|record| std::cmp::Reverse(record.uid));
    let applies: Vec<_> =
        records.iter().map(|record| Ok(to_api(record, &records::typed(record)?))).collect::<Result<_, ApiError>>()?;
    ApiResponse::of(&applies)
}

/// `GET /1.0/seedbed/history/REVISION`: one apply with its changes.
pub async fn show(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(revision): Path<u64>,
    query: RequestQuery,
) -> ApiResult {
    caller.trusted()?;
    let revision = Revision(revision);
    let records = records(&server.replica)?;
    let Some(record) = records.iter().find(|record| record.uid == revision) else {
        return Err(not_remembered(revision));
    };
    let applied: ApplyRecord = records::typed(record)?;
    let before = before(&server.replica, record)?;
    let keys = before.objects.iter().map(|was| was.key.clone()).chain([Key::server()]).collect();
    let extent = ReadSet { keys, ..ReadSet::default() };
    let state = server.replica.store().part(&|_| extent.clone()).map_err(store_failed)?;
    let later = past(&server.replica, &records, revision)?;
    let since_apply = AuditQuery { since_ms: Some(applied.at.0), ..AuditQuery::default() };
    let audit = server.replica.store().audit(&since_apply).map_err(store_failed)?;
    let edits = LaterEdits::of(&audit, revision, &records.iter().map(|record| record.uid).collect());
    let mut entry = to_api(record, &applied);
    entry.changes = Some(changes_of_apply(&before, &later, &edits, &state, query.is_set("secrets")));
    ApiResponse::of(&entry)
}
