//! One instance: its configuration, its name and its end.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, Method};
use axum::response::{IntoResponse as _, Response};
use serde_json::Map;

use super::{Here, InstanceRequest, moving, on_its_member};
use crate::instances::place::{self, InstanceLocation};
use crate::instances::runtime::{self, RuntimeState};
use crate::instances::view::{View, tagged};
use crate::instances::{power, progress, rename, subject, update, warnings};
use crate::snapshots;
use seedbed_api::{ApiError, InstancePost};
use seedbed_host::Power;
use seedbed_http::server::forwarding;
use seedbed_http::server::requests::ObjectRequest;
use seedbed_http::server::response::ApiResponse;
use seedbed_model::Object;
use seedbed_service::objects::change;
use seedbed_service::operations::handle::with_warnings;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// `GET /1.0/instances/NAME`; with `recursion=1` also what it uses. Its status is Error if its member cannot be asked.
pub async fn show(
    (State(server), Extension(caller), Path(name), query): ObjectRequest,
    request: Request,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let path = place::path(query.project(), &name);
    let (instance, known): (Object, RuntimeState) = match place::find(&server, &caller, &path).await {
        Ok(InstanceLocation::There(member)) if server.replica.liveness().is_reachable(&member) => {
            return forwarding::to_member(&server, &member, &caller, request).await;
        }
        Ok(InstanceLocation::Here(instance)) => {
            let known = runtime::one(&server, &instance).await;
            (*instance, known)
        }
        // What is stored of it is shown nevertheless.
        Ok(InstanceLocation::There(_)) | Err(_) => (path.object(&server.replica.store())?, RuntimeState::Unknown),
    };
    let view = View::new(&server.replica)?;
    let (mut shown, derived) = (view.show(&instance, &known, query.wants_objects())?, view.derived(&instance)?);
    (shown.put.config, shown.expanded_config) =
        (derived.overlaid(&shown.put.config), derived.overlaid(&shown.expanded_config));
    Ok(ApiResponse::of(&shown)?.tagged(&tagged(&shown.put)).into_response())
}

/// `PUT` and `PATCH /1.0/instances/NAME`. What a container can have only once it is started again, it has then. A `PUT` that
/// names a snapshot brings that back instead.
pub async fn replace(
    (State(server), Extension(caller), Path(name), query): ObjectRequest,
    method: Method,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let path = place::path(query.project(), &name);
    let stored = path.object(&server.replica.store())?;
    place::require_online(&server, &stored)?;
    let ((key, warnings), description) = match update::snapshot_to_restore(&body)? {
        Some((snapshot, is_disk_only)) => {
            (snapshots::restore(&server, &caller, &path, &snapshot, is_disk_only).await?, "Restoring snapshot")
        }
        None => {
            let known = warnings::of(&server, &stored.key);
            let key = update::update(&server, &caller, &path, (&method, &headers), &body).await?;
            let mut gained = warnings::of(&server, &key);
            gained.retain(|it| !known.contains(it));
            ((key, gained), "Updating instance")
        }
    };
    if method == Method::PATCH {
        change::wait_until_done(&server, &key, None).await?;
        return Ok(ApiResponse::done()?.into_response());
    }
    let (subject, here) = (subject(&server, description, &key), Arc::clone(&server));
    let operation = server.operations.start(subject, async move |handle| {
        progress::follow(&here, &key, &handle).await.map(|()| with_warnings(warnings))
    });
    Ok(ApiResponse::operation(&operation)?.into_response())
}

/// `POST /1.0/instances/NAME`: another name, or another member.
pub async fn rename(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    let (head, body) = forwarding::read(request).await?;
    let post: InstancePost = parse(&body)?;
    if post.migration {
        return Ok(moving::migrate(parts, &post).await?.into_response());
    }
    on_its_member(parts, Request::from_parts(head, body.into()), |here, _| rename_here(here, post.name)).await
}

async fn rename_here(here: Here, name: String) -> Result<Response, ApiError> {
    let Here { server, caller, instance, .. } = here;
    require_stopped(&server, &instance, "Renaming of running instance not allowed").await?;
    let new = rename::begin(&server, &caller, &instance.key, &name).await?;
    let (subject, here) = (subject(&server, "Renaming instance", &instance.key), Arc::clone(&server));
    let operation = server
        .operations
        .start(subject, async move |handle| progress::follow(&here, &new, &handle).await.map(|()| Map::new()));
    Ok(ApiResponse::operation(&operation)?.into_response())
}

/// `DELETE /1.0/instances/NAME`. An instance that runs is not deleted. One that was lost together with its member is.
pub async fn remove(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    let (State(workloads), Extension(caller), Path(name), query) = &parts;
    let server = &workloads.server;
    caller.trusted()?;
    match place::path(query.project(), name).object(&server.replica.store()) {
        Ok(instance) if instance.is_lost() => {
            let (server, caller, query) = (Arc::clone(server), caller.clone(), query.clone());
            delete(Here { workloads: Arc::clone(workloads), server, caller, query, instance }).await
        }
        Ok(_) | Err(_) => on_its_member(parts, request, remove_here).await,
    }
}

async fn remove_here(here: Here, _: Request) -> Result<Response, ApiError> {
    require_stopped(&here.server, &here.instance, "Instance is running").await?;
    delete(here).await
}

async fn delete(Here { server, caller, query, instance, .. }: Here) -> Result<Response, ApiError> {
    if View::new(&server.replica)?.is_protected(&instance)? {
        return Err(ApiError::bad_request("Instance is protected: unset security.protection.delete first"));
    }
    let path = place::path(query.project(), &instance.key.name);
    let removed = change::begin_delete(&server, &caller, &path).await?;
    let (subject, here) = (subject(&server, "Deleting instance", &removed.0), Arc::clone(&server));
    let operation = server
        .operations
        .start(subject, async move |_| change::wait_until_gone(&here, &removed).await.map(|()| Map::new()));
    Ok(ApiResponse::operation(&operation)?.into_response())
}

async fn require_stopped(server: &ServerCore, instance: &Object, refusal: &str) -> Result<(), ApiError> {
    match power::now(server, &instance.key).await? {
        Power::Stopped => Ok(()),
        Power::Running | Power::Frozen => Err(ApiError::bad_request(refusal)),
    }
}
