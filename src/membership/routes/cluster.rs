//! `/1.0/cluster`: bootstrap, join and leave in LXD's form.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::{IntoResponse, Response};
use serde_json::{Map, Value};

use crate::cluster::member_list::{check, member_config};
use crate::form;
use crate::form::LeaveReason;
use crate::state::Membership;
use seedbed_api::{ApiError, Cluster, ClusterPut};
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_service::access::caller::Caller;
use seedbed_service::operations::Subject;
use seedbed_service::wire::{check_match, parse};

/// `GET /1.0/cluster`.
pub async fn show(State(membership): State<Arc<Membership>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    let cluster = shown(&membership)?;
    Ok(ApiResponse::of(&cluster)?.tagged(&cluster))
}

fn shown(membership: &Arc<Membership>) -> Result<Cluster, ApiError> {
    let server = &membership.server;
    let enabled = server.replica.is_clustered()?;
    let server_name = if enabled { server.replica.node().name.0.clone() } else { String::new() };
    let removal = if enabled { None } else { form::removal_notice(&membership.dir)? };
    Ok(Cluster { server_name, enabled, removal, member_config: member_config(&server.replica)? })
}

/// `PUT /1.0/cluster`: bootstraps or joins as an operation; leaves synchronously.
pub async fn put(
    State(membership): State<Arc<Membership>>,
    Extension(caller): Extension<Caller>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, ApiError> {
    let server = &membership.server;
    caller.trusted()?;
    check_match(&headers, &shown(&membership)?)?;
    let request: ClusterPut = parse(&body)?;
    check(&server.replica, &request)?;
    if !request.enabled {
        form::leave(&membership, LeaveReason::Requested, &caller.audit()).await?;
        return Ok(ApiResponse::done()?.into_response());
    }
    let description = if request.cluster_address.is_empty() { "Creating bootstrap node" } else { "Joining cluster" };
    let resources = Map::from_iter([("cluster".to_owned(), Value::Null)]);
    let subject = Subject { resources, ..server.subject(description) };
    let (worker, by) = (Arc::clone(&membership), caller.audit());
    let operation = server.operations.start(subject, async move |_| {
        form::put(&worker, request, &by).await?;
        Ok(Map::new())
    });
    Ok(ApiResponse::operation(&operation)?.into_response())
}
