//! Programs in instances, and consoles: the client connects to the websockets of the operation.

use std::sync::Arc;

use axum::extract::Request;
use axum::response::{IntoResponse as _, Response};
use serde_json::{Map, json};
use uuid::Uuid;

use super::{Here, InstanceRequest, on_its_member};
use crate::instances::exec as programs;
use crate::instances::exec::{RecordedOutput, request_of, size};
use crate::instances::recordings::Recordings;
use crate::instances::view::View;
use crate::instances::{power, subject};
use crate::state::Workloads;
use seedbed_api::{ApiError, InstanceConsolePost, InstanceExecPost, paths};
use seedbed_host::{ExecRequest, Power};
use seedbed_http::server::forwarding;
use seedbed_http::server::response::ApiResponse;
use seedbed_kinds::instance::machine_name;
use seedbed_model::Object;
use seedbed_service::operations::Subject;
use seedbed_service::operations::handle::{OperationHandle, Outcome};
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// LXD's description of the operation.
const EXECUTING: &str = "Executing command";

/// `POST /1.0/instances/NAME/exec`.
pub async fn exec(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, exec_here).await
}

async fn exec_here(here: Here, request: Request) -> Result<Response, ApiError> {
    let Here { workloads, server, instance, .. } = here;
    let (_, body) = forwarding::read(request).await?;
    let post: InstanceExecPost = parse(&body)?;
    if post.command.is_empty() {
        return Err(ApiError::bad_request("no program was named: `command` is empty"));
    }
    require_running(&server, &instance).await?;
    let exec = request_of(&post, &View::new(&server.replica)?.expanded(&instance)?.config);
    let subject = subject(&server, EXECUTING, &instance.key);
    if post.wait_for_websocket {
        let operation = programs::connect(&server, subject, machine_name(&instance.key), exec)?;
        return Ok(ApiResponse::operation(&operation)?.into_response());
    }
    alone(&workloads, subject, instance, ExecRequest { terminal: None, ..exec }, post.record_output)
}

/// Runs a program without a client, which may ask for what it has written later.
fn alone(
    workloads: &Arc<Workloads>,
    subject: Subject,
    instance: Object,
    exec: ExecRequest,
    is_recorded: bool,
) -> Result<Response, ApiError> {
    let server = &workloads.server;
    let here = Arc::clone(workloads);
    let operation = server.operations.start(subject, async move |handle| {
        let bytes_max = if is_recorded { Recordings::STREAM_BYTES_MAX } else { 0 };
        let recorded = programs::record(&here.server, &machine_name(&instance.key), &exec, bytes_max).await?;
        finish(&here.recordings, &instance, &handle, recorded, is_recorded)
    });
    Ok(ApiResponse::operation(&operation)?.into_response())
}

fn finish(
    recordings: &Recordings,
    instance: &Object,
    handle: &OperationHandle,
    RecordedOutput { code, output, errors }: RecordedOutput,
    is_recorded: bool,
) -> Outcome {
    if is_recorded {
        let (id, logs) = (Uuid::new_v4(), format!("{}/logs", paths::instance(&instance.key.name)));
        let streams = [("1", "stdout", output), ("2", "stderr", errors)].map(|(number, stream, bytes)| {
            let name = format!("exec_{id}.{stream}");
            let path = format!("{logs}/{name}");
            recordings.keep((&instance.key, instance.uid), name, bytes);
            (number.to_owned(), json!(path))
        });
        handle.show("output", Map::from_iter(streams));
    }
    programs::ended(handle, code)
}

/// `POST /1.0/instances/NAME/console`.
pub async fn console(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, console_here).await
}

async fn console_here(here: Here, request: Request) -> Result<Response, ApiError> {
    let Here { server, instance, .. } = here;
    let (_, body) = forwarding::read(request).await?;
    let post: InstanceConsolePost = parse(&body)?;
    if !matches!(post.kind.as_str(), "" | "console") {
        return Err(ApiError::bad_request(format!("a container has no console of the type {}", post.kind)));
    }
    require_running(&server, &instance).await?;
    let subject = subject(&server, "Showing console", &instance.key);
    let size = size(post.width, post.height);
    let operation = programs::console(&server, subject, machine_name(&instance.key), size)?;
    Ok(ApiResponse::operation(&operation)?.into_response())
}

async fn require_running(server: &ServerCore, instance: &Object) -> Result<(), ApiError> {
    match power::now(server, &instance.key).await? {
        Power::Running => Ok(()),
        Power::Frozen => Err(ApiError::bad_request("Instance is frozen")),
        Power::Stopped => Err(ApiError::bad_request("Instance is not running")),
    }
}
