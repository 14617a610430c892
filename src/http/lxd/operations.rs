//! `/1.0/operations`: the operations of all members.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::Extension;
use axum::extract::{Path, Request, State};
use axum::response::{IntoResponse as _, Response};
use serde_json::{Value, json};

use crate::server::query::RequestQuery;
use crate::server::requests::CollectionRequest;
use crate::server::response::{ApiResponse, ApiResult};
use crate::server::{forwarding, websocket as upgrade};
use seedbed_api::{ApiError, Operation, paths};
use seedbed_kinds::member::id_of;
use seedbed_model::{MemberId, MemberName};
use seedbed_service::access::caller::Caller;
use seedbed_service::access::tokens;
use seedbed_service::operations::id::member_of;
use seedbed_service::peers::fanout;
use seedbed_service::server::ServerCore;

/// The time limit for the list of another member. A slower one is left out.
const LIST_LIMIT: Duration = Duration::from_secs(2);

/// The flag with which a member asks others for the list of a restricted caller.
const PROJECT_ONLY: &str = "project-only";

/// The parts of a request for one operation.
type OperationRequest = (State<Arc<ServerCore>>, Extension<Caller>, Path<String>);

/// `GET /1.0/operations`: the operations of all members and the join tokens, grouped by status as in LXD. Another
/// member only gets those of this one.
pub async fn list((State(server), Extension(caller), query): CollectionRequest) -> ApiResult {
    caller.trusted()?;
    let project = (!query.is_set("all-projects")).then(|| query.project());
    // Operations of the whole server are listed in every project, but only for administrators.
    let is_project_only = caller.scope().is_restricted() || query.is_set(PROJECT_ONLY);
    let own = server.operations.list(|of| of.map_or(!is_project_only, |of| project.as_ref().is_none_or(|it| it == of)));
    if caller.member().is_ok() {
        return ApiResponse::of(&own);
    }
    let scope =
        project.map_or_else(|| "all-projects=1".to_owned(), |name| format!("project={}", paths::escape(&name.0)));
    let path = format!("{}?{scope}&{PROJECT_ONLY}={is_project_only}", paths::OPERATIONS);
    let mut all = if is_project_only { Vec::new() } else { tokens::operations(&server)? };
    for (member, operations) in fanout::get::<Vec<Operation>>(&server, &path, LIST_LIMIT, async { Ok(own) }).await? {
        match operations {
            Ok(operations) => all.extend(operations),
            Err(error) => tracing::debug!(%error, %member, "its operations are not listed"),
        }
    }
    let mut groups: BTreeMap<String, Vec<Value>> = BTreeMap::new();
    for operation in all {
        let shown = if query.wants_objects() { json!(operation) } else { json!(paths::operation(&operation.id)) };
        groups.entry(operation.status.to_lowercase()).or_default().push(shown);
    }
    ApiResponse::of(&groups)
}

/// `GET /1.0/operations/ID`.
pub async fn show(
    (State(server), Extension(caller), Path(id)): OperationRequest,
    request: Request,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    if let Some(token) = token(&server, &caller, &id)? {
        return Ok(ApiResponse::of(&token)?.into_response());
    }
    if let Some(member) = elsewhere(&server, &caller, &id)? {
        return forwarding::to_member(&server, &member, &caller, request).await;
    }
    let operation = server.operations.find(&id)?.borrow().clone();
    Ok(ApiResponse::of(&operation)?.into_response())
}

/// `GET /1.0/operations/ID/wait`: responds when the operation has ended, or after `?timeout=` seconds.
pub async fn wait(
    (State(server), Extension(caller), Path(id)): OperationRequest,
    query: RequestQuery,
    request: Request,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let seconds = query.number::<i64>("timeout").and_then(|seconds| u64::try_from(seconds).ok());
    if let Some(token) = token(&server, &caller, &id)? {
        return Ok(ApiResponse::of(&tokens::wait(&server, token, seconds).await?)?.into_response());
    }
    if let Some(member) = elsewhere(&server, &caller, &id)? {
        return forwarding::to_member(&server, &member, &caller, request).await;
    }
    let mut operation = server.operations.find(&id)?;
    let ended = operation.wait_for(|operation| operation.status_code.is_final());
    match seconds {
        // The response has the current state in both cases.
        Some(seconds) => drop(tokio::time::timeout(Duration::from_secs(seconds), ended).await),
        None => drop(ended.await),
    }
    let operation = operation.borrow().clone();
    Ok(ApiResponse::of(&operation)?.into_response())
}

/// `DELETE /1.0/operations/ID`: cancels an operation, or revokes a token.
pub async fn cancel(
    (State(server), Extension(caller), Path(id)): OperationRequest,
    request: Request,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    if !caller.scope().is_restricted() && tokens::revoke(&server, &id, &caller.audit()).await? {
        return Ok(ApiResponse::done()?.into_response());
    }
    if let Some(member) = elsewhere(&server, &caller, &id)? {
        return forwarding::to_member(&server, &member, &caller, request).await;
    }
    server.operations.cancel(&id)?;
    Ok(ApiResponse::done()?.into_response())
}

/// `GET /1.0/operations/ID/websocket?secret=S`: one of the file descriptors of an operation of class `websocket`.
pub async fn websocket(
    (State(server), Extension(caller), Path(id)): OperationRequest,
    query: RequestQuery,
    request: Request,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    if let Some(member) = elsewhere(&server, &caller, &id)? {
        return forwarding::to_member(&server, &member, &caller, request).await;
    }
    let mut operation = server.operations.find(&id)?;
    let slot = server.operations.slot(&id, query.value("secret").unwrap_or_default())?;
    upgrade::accept(request, async move |socket| {
        // The receiver is gone when the work has given up waiting.
        let _late = slot.send(socket);
        tokio::select! {
            _ = operation.wait_for(|operation| operation.status_code.is_final()) => {}
            () = server.trust.until_untrusted(&caller, &server.replica) => drop(server.operations.cancel(&id)),
        }
    })
}

/// The token that an operation stands for. Only administrators see tokens.
fn token(server: &ServerCore, caller: &Caller, id: &str) -> Result<Option<Operation>, ApiError> {
    if caller.scope().is_restricted() { Ok(None) } else { tokens::find_operation(server, id) }
}

/// The other member that runs an operation; `None` when it runs here and the caller has access to it.
/// Forwarded requests are never forwarded again.
fn elsewhere(server: &ServerCore, caller: &Caller, id: &str) -> Result<Option<MemberName>, ApiError> {
    let is_here = server.operations.find(id).is_ok() || matches!(caller, Caller::Forwarded { .. });
    let Some(member) = member_of(id).filter(|member| !is_here && *member != server.replica.node().id) else {
        server.operations.require_within(id, caller.scope())?;
        return Ok(None);
    };
    Ok(Some(named(server, member)?))
}

fn named(server: &ServerCore, id: MemberId) -> Result<MemberName, ApiError> {
    let found = server.replica.members()?.into_iter().find(|member| id_of(member) == id);
    found.map(|member| MemberName(member.key.name)).ok_or_else(|| ApiError::not_found("Operation not found"))
}
