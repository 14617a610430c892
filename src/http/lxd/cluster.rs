//! `/1.0/cluster`: bootstrap, join and leave in LXD's form.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::{IntoResponse, Response};
use serde_json::{Map, Value};

use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::{ApiError, Cluster, ClusterPut};
use seedbed_service::access::caller::Caller;
use seedbed_service::cluster::lifecycle::LeaveReason;
use seedbed_service::cluster::membership::{check, member_config};
use seedbed_service::operations::Subject;
use seedbed_service::server::Server;
use seedbed_service::wire::{check_match, parse};

/// `GET /1.0/cluster`.
pub async fn show(State(server): State<Arc<Server>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    let cluster = shown(&server)?;
    Ok(ApiResponse::of(&cluster)?.tagged(&cluster))
}

fn shown(server: &Server) -> Result<Cluster, ApiError> {
    let enabled = server.replica.is_clustered()?;
    let server_name = if enabled { server.replica.node().name.0.clone() } else { String::new() };
    let removal = if enabled { None } else { server.lifecycle.removal()? };
    Ok(Cluster { server_name, enabled, removal, member_config: member_config(&server.replica)? })
}

/// `PUT /1.0/cluster`: bootstraps or joins as an operation; leaves synchronously.
pub async fn put(
    State(server): State<Arc<Server>>,
    Extension(caller): Extension<Caller>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    check_match(&headers, &shown(&server)?)?;
    let request: ClusterPut = parse(&body)?;
    check(&server.replica, &request)?;
    if !request.enabled {
        server.lifecycle.leave(LeaveReason::Requested, &caller.audit()).await?;
        return Ok(ApiResponse::done()?.into_response());
    }
    let description = if request.cluster_address.is_empty() { "Creating bootstrap node" } else { "Joining cluster" };
    let resources = Map::from_iter([("cluster".to_owned(), Value::Null)]);
    let subject = Subject { resources, ..server.subject(description) };
    let (worker, by) = (Arc::clone(&server), caller.audit());
    let operation = server.operations.start(subject, async move |_| {
        worker.lifecycle.put(request, &by).await?;
        Ok(Map::new())
    });
    Ok(ApiResponse::operation(&operation)?.into_response())
}
