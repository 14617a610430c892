//! `GET /1.0/metrics`: metrics of this member in the OpenMetrics format.
//!
//! They are computed on demand from this member's data, so that a cluster without monitoring has no cost. Ready objects
//! are only counted; each other one has a sample of its own.

mod activity;
mod exposition;
pub mod figures;
mod instances;
mod members;
mod pools;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Request, State};
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderValue, Method};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use self::exposition::text;
use self::figures::{MetricFamily, MetricsInput};
use crate::server::frontend::Frontend;
use crate::server::query::RequestQuery;
use seedbed_api::{ApiError, paths};
use seedbed_kinds::Resource as _;
use seedbed_kinds::project::Project;
use seedbed_service::access::anonymous::has_open_metrics;
use seedbed_service::access::caller::Caller;
use seedbed_service::access::scope::AccessScope;
use seedbed_service::blocking;
use seedbed_service::error::store_failed;
use seedbed_store::Epoch;

/// The content type of OpenMetrics 1.0.
const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// `GET /1.0/metrics`. `?project=` selects instances. A certificate that is restricted to projects gets only the instances of those.
pub async fn show(
    State(frontend): State<Arc<Frontend>>,
    Extension(caller): Extension<Caller>,
    query: RequestQuery,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    answer(&frontend, caller.scope(), &query).await
}

/// Middleware of `core.metrics_address`: with `core.metrics_authentication=false`, it answers strangers too.
pub async fn serve_strangers(
    State(frontend): State<Arc<Frontend>>,
    query: RequestQuery,
    request: Request,
    next: Next,
) -> Result<Response, ApiError> {
    let replica = &frontend.server.replica;
    let is_stranger = !request.extensions().get::<Caller>().is_some_and(Caller::is_trusted);
    let is_scrape = request.method() == Method::GET && request.uri().path() == paths::METRICS;
    if is_stranger && is_scrape && has_open_metrics(replica)? {
        frontend.server.strangers.count()?;
        return answer(&frontend, &AccessScope::Metrics, &query).await;
    }
    Ok(next.run(request).await)
}

async fn answer(frontend: &Arc<Frontend>, scope: &AccessScope, query: &RequestQuery) -> Result<Response, ApiError> {
    let allowed = scope.projects();
    let is_shown = |project: &str| {
        query.value(Project::WORDS.noun).is_none_or(|named| named == project)
            && allowed.is_none_or(|all| all.contains(project))
    };
    let mut families = if allowed.is_none() { of_member(frontend).await? } else { Vec::new() };
    families.extend(instances::families(&frontend.server, is_shown).await?);
    let text = text(families).map_err(|cause| ApiError::failed(format!("cannot write the metrics: {cause}")))?;
    let mut response = text.into_response();
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(OPENMETRICS));
    Ok(response)
}

/// The metrics of the cluster and of this member.
async fn of_member(frontend: &Frontend) -> Result<Vec<MetricFamily>, ApiError> {
    let server = &frontend.server;
    let node = server.replica.node();
    let leadership = node.store.leadership().borrow().clone();
    let outdated = server.replica.outdated();
    let (counts, state) = blocking::block_in_place(|| {
        Ok((node.store.counts()?, node.store.part(&|_| seedbed_status::problems::read_set())?))
    })
    .map_err(store_failed)?;
    let snapshot = MetricsInput {
        version: server.environment.server_version.clone(),
        member: node.name.clone(),
        counts,
        state,
        liveness: server.replica.liveness(),
        outdated_ms: outdated.as_ref().map(|outdated| outdated.age_ms),
        is_leader: leadership.is_me && outdated.is_none(),
        term: Epoch::elections(leadership.term),
        last_log_index: node.store.last_log_index(),
        tally: server.tally.borrow().clone(),
        now: server.replica.now(),
    };
    let mut families = figures::families(&snapshot);
    families.extend(blocking::block_in_place(|| members::families(&server.replica))?);
    families.extend(blocking::block_in_place(|| activity::families(server))?);
    for of_feature in &frontend.metrics {
        families.extend(blocking::block_in_place(|| of_feature(&server.replica))?);
    }
    families.extend(pools::families(server).await?);
    Ok(families)
}
