//! The routes of all resource kinds, generated from the registry.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, Method};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Extension, Router};
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::server::filter::ObjectFilter;
use crate::server::forwarding;
use crate::server::query::RequestQuery;
use crate::server::requests::ObjectRequest;
use crate::server::response::{ApiResponse, ApiResult, url};
use seedbed_api::ApiError;
use seedbed_kinds::{self as kinds, Kind, Provenance, Rename, Routes, Scope};
use seedbed_model::{Key, ProjectName};
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::machine::unmanaged;
use seedbed_service::objects::change::{self, CreateMode, ObjectUpdate};
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::objects::view;
use seedbed_service::projects;
use seedbed_service::projects::visibility::{Visibility, require_allowed_name, require_visible};
use seedbed_service::server::ServerCore;
use seedbed_service::wire::{check_match, parse};

/// One collection and one object path for each kind.
pub fn routes() -> Router<Arc<ServerCore>> {
    let mut router = Router::new();
    for kind in kinds::all().iter().copied() {
        let words = kind.words();
        if words.collection.is_empty() || kind.handling().routes == Routes::Own {
            continue;
        }
        let all = get(move |state, caller, query| list(kind, state, caller, query))
            .post(move |state, caller, query, body| create(kind, state, caller, query, body));
        let one = get(move |one: ObjectRequest, request| show(kind, one, request))
            .put(move |one: ObjectRequest, method, headers, body| replace(kind, one, method, headers, body))
            .patch(move |one: ObjectRequest, method, headers, body| replace(kind, one, method, headers, body))
            .post(move |one: ObjectRequest, body| rename(kind, one, body))
            .delete(move |one: ObjectRequest| remove(kind, one));
        router = router
            .route(&format!("/1.0/{}", words.collection), all)
            .route(&format!("/1.0/{}/{{name}}", words.collection), one);
    }
    router
}

async fn list(
    kind: &'static dyn Kind,
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    query: RequestQuery,
) -> ApiResult {
    caller.trusted()?;
    let words = kind.words();
    let project = ObjectPath::new(kind, query.project(), "").key(&server.replica.store())?.project;
    let with_unmanaged = shows_unmanaged(kind, &project, &caller);
    let project = if query.is_set("all-projects") { None } else { Some(project) };
    let (filter, scope) = (ObjectFilter::read(query.value("filter"))?, caller.scope());
    let visibility = match project {
        Some(_) => Visibility::read(&server.replica.store(), kind, &query.project())?,
        None => Visibility::ALL,
    };
    let is_listed = |key: &Key| {
        kinds::project_of(key).is_none_or(|project| scope.includes(project.as_str()))
            && visibility.includes(&key.name, Provenance::Managed)
    };
    let mut keys = server.replica.store().keys(words.kind, project.as_ref()).map_err(store_failed)?;
    let mut unmanaged = match with_unmanaged {
        true => unmanaged(&server.services(), kind, &keys).await?,
        false => BTreeMap::new(),
    };
    keys.retain(is_listed);
    unmanaged.retain(|name, _| visibility.includes(name, Provenance::Unmanaged));
    if !query.wants_objects() && filter.is_empty() {
        let mut urls: Vec<Value> = keys.iter().map(|key| address(words.collection, key)).collect();
        urls.extend(unmanaged.keys().map(|name| url(words.collection, name)));
        return ApiResponse::of(&urls);
    }
    let mut objects = server.replica.store().list(words.kind).map_err(store_failed)?;
    objects.retain(|object| {
        is_listed(&object.key) && project.as_ref().is_none_or(|project| object.key.project == *project)
    });
    let usage = view::Usage::of(&server.replica, &objects)?.within(scope);
    let managed = objects.iter().map(|object| {
        let mut shown = view::show(kind, object, None, &usage);
        if project.is_none() && kind.scope() != Scope::Cluster {
            shown["project"] = object.key.project.as_str().into();
        }
        (address(words.collection, &object.key), shown)
    });
    let unmanaged = unmanaged.into_iter().map(|(name, shown)| (url(words.collection, &name), shown));
    ApiResponse::list(&query, managed.chain(unmanaged))
}

/// What is on a host without being managed belongs to the project `default`, and is for administrators. `project` is the
/// one that has the objects of this kind.
fn shows_unmanaged(kind: &dyn Kind, project: &ProjectName, caller: &Caller) -> bool {
    kind.handling().shows_unmanaged && project.is_default() && !caller.scope().is_restricted()
}

/// `GET /1.0/projects/NAME/state`: its limits, and how much of each is taken.
pub async fn project_state((State(server), Extension(caller), Path(name), _): ObjectRequest) -> ApiResult {
    caller.trusted()?;
    ApiResponse::of(&projects::state(&server.replica.store(), &name.as_str().into())?)
}

async fn show(kind: &'static dyn Kind, one: ObjectRequest, request: Request) -> Result<Response, ApiError> {
    let (server, caller, query, path) = resolve(kind, one)?;
    let (store, target) = (server.replica.store(), query.target());
    let object = match path.object(&store) {
        Err(missing) if missing.status == 404 && shows_unmanaged(kind, &path.key(&store)?.project, &caller) => {
            require_visible(&store, &path, Provenance::Unmanaged)?;
            if let Some(target) = target.filter(|target| *target != server.replica.node().name) {
                return forwarding::to_member(&server, &target, &caller, request).await;
            }
            let shown = unmanaged(&server.services(), kind, &[]).await?.remove(&path.name).ok_or(missing)?;
            return tagged(&shown);
        }
        found => found?,
    };
    if let Some(target) = &target {
        server.replica.member(target)?;
    }
    let usage = view::Usage::of(&server.replica, [&object])?.within(caller.scope());
    tagged(&view::show(kind, &object, target.as_ref(), &usage))
}

fn tagged(shown: &Value) -> Result<Response, ApiError> {
    Ok(ApiResponse::of(shown)?.tagged(&view::editable(shown)).into_response())
}

async fn create(
    kind: &'static dyn Kind,
    State(server): State<Arc<ServerCore>>,
    Extension(caller): Extension<Caller>,
    query: RequestQuery,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    let mut fields: Map<String, Value> = parse(&body)?;
    let name = fields.remove("name").and_then(|name| name.as_str().map(str::to_owned)).unwrap_or_default();
    let path = ObjectPath::new(kind, query.project(), &name);
    require_allowed_name(&server.replica.store(), &path)?;
    drop_unknown(kind, &mut fields);
    let spec = change::spec_of(fields);
    let mode = match query.target() {
        Some(target) => CreateMode::DefineOn(target),
        // LXD's clients define an object on each member first; without that the request fails.
        None if query.is_set("everywhere") => CreateMode::Everywhere,
        None => CreateMode::Create,
    };
    let key = change::create(&server, &caller, &path, &spec, &mode).await?;
    ApiResponse::created(location(kind, &key, &query))
}

async fn replace(
    kind: &'static dyn Kind,
    one: ObjectRequest,
    method: Method,
    headers: HeaderMap,
    body: Bytes,
) -> ApiResult {
    let (server, caller, query, path) = resolve(kind, one)?;
    let target = query.target();
    let mut fields: Map<String, Value> = match parse(&body) {
        Ok(fields) => fields,
        Err(unreadable) => {
            // As in LXD, a missing object and a stale ETag are reported before an unreadable body.
            let shown =
                view::show(kind, &path.object(&server.replica.store())?, target.as_ref(), &view::Usage::default());
            check_match(&headers, &view::editable(&shown))?;
            return Err(unreadable);
        }
    };
    fields.remove("name");
    drop_unknown(kind, &mut fields);
    let update = ObjectUpdate { headers: &headers, method: &method, fields: &fields, target: target.as_ref() };
    change::update(&server, &caller, &path, &update).await?;
    ApiResponse::done()
}

/// LXD ignores unknown fields, and its clients rely on that: Ansible sends the whole answer of a `GET` back.
pub(super) fn drop_unknown(kind: &dyn Kind, fields: &mut Map<String, Value>) {
    if kind.handling().in_lxd {
        fields.retain(|field, _| kind.fields().contains(field));
    }
}

#[derive(Deserialize)]
struct RenameRequest {
    #[serde(default)]
    name: String,
}

async fn rename(kind: &'static dyn Kind, one: ObjectRequest, body: Bytes) -> Result<Response, ApiError> {
    let (server, caller, query, path) = resolve(kind, one)?;
    let RenameRequest { name } = parse(&body)?;
    let key = change::rename(&server, &caller, &path, &name).await?;
    let Rename::InBackground(description) = kind.handling().rename else {
        return Ok(ApiResponse::created(location(kind, &key, &query))?.into_response());
    };
    // The rename is done: the operation only exists because clients expect one.
    let operation = server.operations.start(server.subject(description), async |_| Ok(Map::new()));
    Ok(ApiResponse::operation(&operation)?.into_response())
}

async fn remove(kind: &'static dyn Kind, one: ObjectRequest) -> ApiResult {
    let (server, caller, _, path) = resolve(kind, one)?;
    change::delete(&server, &caller, &path).await?;
    ApiResponse::done()
}

/// Checks the caller and resolves the object of a request.
fn resolve(
    kind: &'static dyn Kind,
    one: ObjectRequest,
) -> Result<(Arc<ServerCore>, Caller, RequestQuery, ObjectPath), ApiError> {
    let (State(server), Extension(caller), Path(name), query) = one;
    caller.trusted()?;
    let path = ObjectPath::new(kind, query.project(), &name);
    require_visible(&server.replica.store(), &path, Provenance::Managed)?;
    Ok((server, caller, query, path))
}

fn address(collection: &str, key: &Key) -> Value {
    match url(collection, &key.name) {
        Value::String(path) if !key.project.is_default() => Value::String(format!("{path}?project={}", key.project)),
        other => other,
    }
}

fn location(kind: &dyn Kind, key: &Key, query: &RequestQuery) -> String {
    let name = seedbed_api::paths::escape(&key.name);
    let project = query.value("project").map(|project| format!("?project={project}")).unwrap_or_default();
    format!("/1.0/{}/{name}{project}", kind.words().collection)
}
