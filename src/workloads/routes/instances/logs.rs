//! What instances have written: their consoles, the log of the engine, and recorded programs.

use std::sync::Arc;

use axum::Extension;
use axum::body::Body;
use axum::extract::{Path, Request, State};
use axum::response::{IntoResponse as _, Response};

use super::files::raw;
use super::{Here, InstanceRequest, on_its_member};
use crate::state::Workloads;
use seedbed_api::{ApiError, paths};
use seedbed_host::ContainerLog;
use seedbed_http::server::query::RequestQuery;
use seedbed_http::server::response::ApiResponse;
use seedbed_kinds::instance::machine_name;
use seedbed_service::access::caller::Caller;
use seedbed_service::machine::failed;

/// The log of the engine, as LXD calls it.
const ENGINE: &str = "lxc.log";

/// The parts of a request for one log.
type LogRequest = (State<Arc<Workloads>>, Extension<Caller>, Path<(String, String)>, RequestQuery);

/// `GET /1.0/instances/NAME/console`: what it has written to its console.
pub async fn console(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, async |here: Here, _| log(&here, ContainerLog::Console).await).await
}

/// `DELETE /1.0/instances/NAME/console`: forgets that.
pub async fn clear_console(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, clear_console_here).await
}

async fn clear_console_here(here: Here, _: Request) -> Result<Response, ApiError> {
    let name = machine_name(&here.instance.key);
    here.server.host.containers.clear_log(&name, ContainerLog::Console).await.map_err(failed)?;
    Ok(ApiResponse::done()?.into_response())
}

/// `GET /1.0/instances/NAME/logs`: the paths of all logs.
pub async fn list(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, list_here).await
}

async fn list_here(here: Here, _: Request) -> Result<Response, ApiError> {
    let recorded = here.workloads.recordings.names((&here.instance.key, here.instance.uid));
    let path = |name: &str| format!("{}/logs/{name}", paths::instance(&here.instance.key.name));
    let all: Vec<String> = std::iter::once(ENGINE).chain(recorded.iter().map(String::as_str)).map(path).collect();
    Ok(ApiResponse::of(&all)?.into_response())
}

/// `GET /1.0/instances/NAME/logs/FILE`.
pub async fn read(parts: LogRequest, request: Request) -> Result<Response, ApiError> {
    let (file, parts) = split(parts);
    on_its_member(parts, request, async move |here: Here, _| {
        if file == ENGINE {
            return log(&here, ContainerLog::Engine).await;
        }
        let recorded = here.workloads.recordings.get((&here.instance.key, here.instance.uid), &file);
        recorded.map(|bytes| raw(Body::from(bytes))).ok_or_else(missing)
    })
    .await
}

/// `DELETE /1.0/instances/NAME/logs/FILE`.
pub async fn remove(parts: LogRequest, request: Request) -> Result<Response, ApiError> {
    let (file, parts) = split(parts);
    on_its_member(parts, request, async move |here: Here, _| {
        if file == ENGINE {
            return Err(ApiError::bad_request("lxc.log and lxc.conf may not be deleted"));
        }
        let is_gone = here.workloads.recordings.forget((&here.instance.key, here.instance.uid), &file);
        if is_gone { Ok(ApiResponse::done()?.into_response()) } else { Err(missing()) }
    })
    .await
}

fn split((server, caller, Path((name, file)), query): LogRequest) -> (String, InstanceRequest) {
    (file, (server, caller, Path(name), query))
}

async fn log(here: &Here, log: ContainerLog) -> Result<Response, ApiError> {
    let name = machine_name(&here.instance.key);
    let written = here.server.host.containers.log(&name, log).await.map_err(failed)?;
    Ok(raw(Body::from(written)))
}

fn missing() -> ApiError {
    ApiError::not_found("there is no such log, or it was deleted to make room for newer ones")
}
