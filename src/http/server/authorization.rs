//! Middleware for authorization: it keeps restricted certificates within their projects, and those of the type `plan` to
//! their routes, for all routes at once.
//!
//! A request names projects in its path, in its query, and in its body: the source of a copy, the target of a move. All of
//! them are checked here, so that no handler can forget one.

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::{Request, State};
use axum::http::Method;
use axum::middleware::Next;
use axum::response::Response;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use serde_json::{Map, Value, json};

use super::forwarding;
use super::query::RequestQuery;
use seedbed_api::{ApiError, SourceType};
use seedbed_kinds::Kind;
use seedbed_service::access::caller::Caller;
use seedbed_service::access::permission::{Permission, is_open_to_planner, segments};
use seedbed_service::access::scope::AccessScope;
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::projects::policy::ProjectPolicy;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// Runs a request if its caller and its project allow it.
///
/// # Errors
/// 403 with what is lacking.
pub async fn authorize(
    State(server): State<Arc<ServerCore>>,
    query: RequestQuery,
    mut request: Request,
    next: Next,
) -> Result<Response, ApiError> {
    // Access control has refused all but the few requests that are open to others.
    let Some(caller) = request.extensions().get::<Caller>().filter(|caller| caller.is_trusted()).cloned() else {
        return Ok(next.run(request).await);
    };
    if server.trust.is_planner(&caller) {
        check_planner(&request)?;
    } else if caller.scope().is_restricted() {
        check_head(&server, caller.scope(), &query, &request)?;
        request = check_body(&server, caller.scope(), request).await?;
    }
    if request.method() == Method::POST {
        check_policy(&server, &caller, &query, request.uri().path())?;
    }
    Ok(next.run(request).await)
}

fn check_planner(request: &Request) -> Result<(), ApiError> {
    let (method, path) = (request.method(), request.uri().path());
    if is_open_to_planner(method, path) {
        return Ok(());
    }
    Err(ApiError::forbidden_because(format!(
        "this certificate may only read and plan: use a certificate of the type `client` for {method} {path}"
    )))
}

fn check_head(
    server: &ServerCore,
    scope: &AccessScope,
    query: &RequestQuery,
    request: &Request,
) -> Result<(), ApiError> {
    if query.is_set("all-projects") {
        return Err(ApiError::forbidden_because("this certificate is restricted: ask for one project at a time"));
    }
    match (Permission::of(request.method(), request.uri().path()), scope) {
        (Permission::Anybody, _)
        | (Permission::Metrics, AccessScope::Metrics)
        | (Permission::Filtered, AccessScope::Projects(_)) => Ok(()),
        (Permission::Metrics, AccessScope::Projects(projects) | AccessScope::ProjectMetrics(projects)) => {
            AccessScope::Projects(projects.clone()).require(query.project().as_str())
        }
        (Permission::Project(name), _) => scope.require(&name),
        (Permission::Activity, _) => scope.require(query.project().as_str()),
        (Permission::Objects(_), _) if request.method().is_safe() => scope.require(query.project().as_str()),
        (Permission::Objects(kind), _) => require_owner(server, scope, kind, query.project().as_str()),
        (Permission::Filtered | Permission::Metrics | Permission::Administrator, _) => {
            Err(ApiError::forbidden_because("this certificate is restricted: ask an administrator"))
        }
    }
}

/// A project without a feature uses the objects of `default`. That is no permission to change them.
fn require_owner(
    server: &ServerCore,
    scope: &AccessScope,
    kind: &'static dyn Kind,
    project: &str,
) -> Result<(), ApiError> {
    scope.require(project)?;
    scope.require(ObjectPath::new(kind, project.into(), "").key(&server.replica.store())?.project.as_str())
}

async fn check_body(server: &ServerCore, scope: &AccessScope, request: Request) -> Result<Request, ApiError> {
    let path = request.uri().path();
    let Permission::Objects(kind) = Permission::of(request.method(), path) else { return Ok(request) };
    let is_content = matches!(
        segments(path).as_slice(),
        [_, "instances" | "containers", _, "files"] | [_, "instances" | "containers", _, "metadata", "templates"]
    );
    if is_content {
        return Ok(request);
    }
    let (request, fields) = with_fields(request).await?;
    let source = match fields.get("source") {
        None | Some(Value::Null) => &Map::new(),
        Some(Value::Object(source)) => source,
        // serde also reads a struct from a list, in which no field has a name.
        Some(_) => return Err(ApiError::bad_request("`source` must be an object")),
    };
    if let Some(target) = text(fields.get("project")) {
        require_owner(server, scope, kind, target)?;
    }
    // A volume of another member is named in the secrets of a migration.
    let offered = source.get("secrets").and_then(|secrets| secrets.get("source_project"));
    // The project of an image of another server is one of that server.
    let is_remote_image = source.get("type") == Some(&json!(SourceType::Image)) && text(source.get("server")).is_some();
    for origin in [source.get("project").filter(|_| !is_remote_image), offered].into_iter().filter_map(text) {
        scope.require(origin)?;
    }
    Ok(request)
}

fn text(field: Option<&Value>) -> Option<&str> {
    field?.as_str().filter(|text| !text.is_empty())
}

/// The request with the fields of its body. Handlers read JSON whatever the content type says, so the first byte decides.
/// An archive has no fields, and stays a stream.
async fn with_fields(request: Request) -> Result<(Request, Map<String, Value>), ApiError> {
    let (head, body) = request.into_parts();
    let mut rest = body.into_data_stream().try_filter(|chunk| std::future::ready(!chunk.is_empty()));
    let broken = |cause| ApiError::bad_request(format!("the request body was cut off: {cause}"));
    let Some(first): Option<Bytes> = rest.try_next().await.map_err(broken)? else {
        return Ok((Request::from_parts(head, Body::empty()), Map::new()));
    };
    let may_be_json = first.trim_ascii_start().first().is_none_or(|byte| matches!(byte, b'{' | b'['));
    let request = Request::from_parts(head, Body::from_stream(stream::iter([Ok(first)]).chain(rest)));
    if !may_be_json {
        return Ok((request, Map::new()));
    }
    let (head, body) = forwarding::read(request).await?;
    let fields = parse(&body)?;
    Ok((Request::from_parts(head, Body::from(body)), fields))
}

/// What a restricted project forbids to do. What it forbids to have is checked when a change is committed.
fn check_policy(server: &ServerCore, caller: &Caller, query: &RequestQuery, path: &str) -> Result<(), ApiError> {
    let policy = || ProjectPolicy::read(&server.replica.store(), query.project());
    let chooses_member = || {
        let is_restricted = matches!(caller, Caller::Client { scope, .. } if scope.is_restricted());
        is_restricted && query.value("target").is_some_and(|target| !target.starts_with('@'))
    };
    match segments(path).as_slice() {
        ["1.0", "instances" | "containers", _, "backups"] | ["1.0", "storage-pools", _, "volumes", _, _, "backups"] => {
            policy()?.require("restricted.backups", "backup creation")
        }
        ["1.0", "storage-pools", _, "volumes", _, _, "snapshots"] => {
            policy()?.require("restricted.snapshots", "snapshot creation")
        }
        ["1.0", "instances" | "containers"] | ["1.0", "instances" | "containers", _] if chooses_member() => {
            policy()?.require("restricted.cluster.target", "cluster member targeting")
        }
        _ => Ok(()),
    }
}
