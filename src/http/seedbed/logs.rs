//! `GET /1.0/seedbed/logs`: the newest records of the daemons' logs.

use std::str::FromStr;
use std::sync::Arc;

use axum::extract::{RawQuery, State};
use axum::routing::get;
use axum::{Extension, Router};

use crate::server::query::RequestQuery;
use crate::server::requests::CollectionRequest;
use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::{ApiError, LogLevel, paths};
use seedbed_model::{Timestamp, decode};
use seedbed_service::server::ServerCore;
use seedbed_service::telemetry::log_buffer::LogFilter;
use seedbed_service::telemetry::logs;

/// The route.
pub fn routes() -> Router<Arc<ServerCore>> {
    Router::new().route(paths::LOGS, get(list))
}

/// The logs of all members. Another member only gets that of this one.
async fn list((State(server), Extension(caller), query): CollectionRequest, RawQuery(raw): RawQuery) -> ApiResult {
    caller.trusted()?;
    let own = logs::here(&server, &filter(&query, server.replica.node().name.as_str())?);
    if caller.member().is_ok() {
        return ApiResponse::of(&[own]);
    }
    let only: Vec<String> = query.values("of").map(str::to_owned).collect();
    ApiResponse::of(&logs::everywhere(&server, &only, &raw.unwrap_or_default(), own).await?)
}

fn filter<'a>(query: &'a RequestQuery, me: &str) -> Result<LogFilter<'a>, ApiError> {
    let level = query.value("level").map(|word| decode::value::<LogLevel>(&word.into())).transpose();
    Ok(LogFilter {
        after: number("after", query.values("after").find_map(|it| it.strip_prefix(me)?.strip_prefix(':')))?,
        since: number::<i64>("since", query.value("since"))?.map(Timestamp),
        level: level.map_err(|cause| ApiError::bad_request(format!("`level` cannot be read: {cause}")))?,
        text: query.value("text").unwrap_or_default(),
        limit: number("limit", query.value("limit"))?,
    })
}

fn number<T: FromStr>(name: &str, text: Option<&str>) -> Result<Option<T>, ApiError> {
    text.map(str::parse::<T>).transpose().map_err(|_| ApiError::bad_request(format!("`{name}` needs a whole number")))
}
