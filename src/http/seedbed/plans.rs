//! `/1.0/seedbed/plans`: saved plans.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::routing::{get, post};
use axum::{Extension, Router};
use serde_json::{Value, json};

use crate::server::query::RequestQuery;
use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::{ApiError, ApplyRequest, paths};
use seedbed_kinds::records::saved_plan::SavedPlan;
use seedbed_model::Object;
use seedbed_service::access::caller::Caller;
use seedbed_service::events::rfc3339;
use seedbed_service::objects::records;
use seedbed_service::plans::saved::{file, find, records, usable};
use seedbed_service::plans::{confirm, saved_requests};
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// The routes of saved plans.
pub fn routes() -> Router<Arc<ServerCore>> {
    let one = format!("{}/{{name}}", paths::PLANS);
    Router::new()
        .route(paths::PLANS, get(list).post(save))
        .route(&one, get(show).delete(forget))
        .route(&format!("{one}/apply"), post(apply))
        .route(&format!("{one}/check"), post(check))
}

/// `GET /1.0/seedbed/plans`.
async fn list(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    let now = server.replica.now();
    let shown = |record: &Object| {
        let plan: SavedPlan = records::typed(record)?;
        Ok(json!({
            "name": record.key.name,
            "title": plan.title,
            "by": plan.by,
            "created_at": rfc3339(plan.created_at),
            "expires_at": rfc3339(plan.expires_at),
            "state": plan.state(now),
            "summary": plan.plan["summary"],
        }))
    };
    let records = records(&server.replica)?;
    ApiResponse::of(&records.iter().map(shown).collect::<Result<Vec<Value>, ApiError>>()?)
}

/// `POST /1.0/seedbed/plans`: makes and saves a plan. The response is the plan file.
async fn save(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>, body: Bytes) -> ApiResult {
    caller.trusted()?;
    ApiResponse::of(&saved_requests::save(&server, &caller, parse(&body)?).await?)
}

/// `GET /1.0/seedbed/plans/NAME`: the plan file.
async fn show(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
) -> ApiResult {
    caller.trusted()?;
    let record = find(&server.replica, &name)?;
    ApiResponse::of(&file(&server, (&name, record.uid), &records::typed(&record)?)?)
}

/// `DELETE /1.0/seedbed/plans/NAME`.
async fn forget(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
) -> ApiResult {
    caller.trusted()?;
    saved_requests::forget(&server, &caller, &name).await?;
    ApiResponse::done()
}

/// `POST /1.0/seedbed/plans/NAME/apply`: applies the plan. The optional body is the plan file, which must be unchanged.
async fn apply(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
    query: RequestQuery,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    if query.value(ApplyRequest::TRIAL_PARAMETER).is_some() {
        return Err(ApiError::bad_request("a saved plan cannot be put on trial: apply its manifests"));
    }
    let limit = confirm::limit(query.number("confirm_ms"))?;
    let reason = query.value("reason").unwrap_or_default();
    ApiResponse::of(&saved_requests::apply(&server, &caller, &name, &body, limit, reason).await?)
}

/// `POST /1.0/seedbed/plans/NAME/check`: whether the apply would be refused, for instance because the file was changed.
async fn check(
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    usable(&server, &name, &body).await?;
    ApiResponse::done()
}
