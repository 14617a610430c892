//! What an instance uses, and whether it runs.

use std::sync::Arc;

use axum::extract::Request;
use axum::response::{IntoResponse as _, Response};
use serde_json::Map;

use super::{Here, InstanceRequest, on_its_member};
use crate::instances::power::{self, PowerAction};
use crate::instances::view::View;
use crate::instances::{runtime, subject};
use seedbed_api::{ApiError, InstanceStatePut};
use seedbed_http::server::forwarding;
use seedbed_http::server::response::ApiResponse;
use seedbed_service::peers::request_origin;
use seedbed_service::wire::parse;

/// `GET /1.0/instances/NAME/state`.
pub async fn show(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, show_here).await
}

async fn show_here(here: Here, _: Request) -> Result<Response, ApiError> {
    let known = runtime::one(&here.server, &here.instance).await;
    let shown = View::new(&here.server.replica)?.show(&here.instance, &known, true)?;
    Ok(ApiResponse::of(&shown.state)?.into_response())
}

/// `PUT /1.0/instances/NAME/state`: start, stop, restart, freeze and unfreeze.
pub async fn change(parts: InstanceRequest, request: Request) -> Result<Response, ApiError> {
    on_its_member(parts, request, change_here).await
}

async fn change_here(here: Here, request: Request) -> Result<Response, ApiError> {
    let Here { server, caller, instance, .. } = here;
    let (_, body) = forwarding::read(request).await?;
    let put: InstanceStatePut = parse(&body)?;
    let action = PowerAction::read(&put)?;
    let waiver = (parse::<serde_json::Value>(&body)?["ignore_after"] == true)
        .then(|| server.cluster.prerequisites.waive(&instance.key));
    let (subject, here) = (subject(&server, action.description(), &instance.key), Arc::clone(&server));
    let origin = request_origin::now().unwrap_or_default();
    let operation = server.operations.start(subject, |handle| {
        request_origin::within(origin, async move {
            let _until_it_runs = waiver;
            power::change(&here, &caller, &instance, action, &handle).await.map(|()| Map::new())
        })
    });
    Ok(ApiResponse::operation(&operation)?.into_response())
}
