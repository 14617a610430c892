//! `/1.0/seedbed/backups`: the requests about the backups in targets. They are for administrators.

use std::io::Cursor;
use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::{Request, State};
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Router};
use seedbed_kinds::backup_target::{BackupTarget, BackupTargetSpec};
use seedbed_kinds::backups::BackupStatus;
use seedbed_service::{Caller, ServerCore, store_failed, typed};
use serde_json::Map;
use tokio::io::AsyncReadExt as _;

use crate::coverage::{self, attached, member_of};
use crate::create::{self, BackupTrigger};
use crate::layout::{DATABASE, database_key};
use crate::search::{self, ChosenBackup, NamedObject};
use crate::state::{BackupService, DatabaseSource};
use crate::{check, expiry, repository, restore, verify};
use seedbed_api::backup_targets::{BackupSelector, BackupVerifyPost};
use seedbed_api::{ApiError, Operation, internal, paths};
use seedbed_host::backups::RepositoryTask;
use seedbed_http::server::forwarding;
use seedbed_http::server::query::RequestQuery;
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_http::server::streaming::body_of;
use seedbed_kinds::Resource as _;
use seedbed_model::{ClusterState, MemberName, suggest};
use seedbed_service::machine::failed;
use seedbed_service::wire::parse;

/// What the handlers get.
#[derive(Clone)]
struct BackupRouteState {
    service: Arc<BackupService>,
    database: DatabaseSource,
}

type Routed = State<BackupRouteState>;

/// All routes of this feature.
pub fn routes(service: Arc<BackupService>, database: DatabaseSource) -> Router {
    Router::new()
        .route(paths::BACKUPS, get(list).post(back_up).delete(delete))
        .route(paths::BACKUP_FILE, get(file))
        .route(paths::BACKUP_VERIFY, post(verify))
        .route(paths::BACKUP_CHECK, post(check))
        .route(paths::BACKUP_RETENTION, get(retention))
        .route(paths::BACKUP_RESTORE, post(restore))
        .route(paths::BACKUP_CANCEL, post(cancel))
        .route(paths::BACKUP_SITE, post(site))
        .route(internal::BACKUP_REPOSITORY, post(create_repository))
        .with_state(BackupRouteState { service, database })
}

fn selector(query: &RequestQuery) -> BackupSelector {
    let [object, backup, from] =
        ["object", "backup", "from"].map(|name| query.value(name).unwrap_or_default().to_owned());
    BackupSelector { object, backup, from }
}

/// The state with everything that was acknowledged before the request.
async fn current(server: &ServerCore) -> Result<ClusterState, ApiError> {
    server.replica.store().read_index().await.map_err(store_failed)?;
    coverage::read(&server.replica)
}

/// The member that has the files of an object, if that is another one and the request has not come from there.
fn elsewhere(server: &ServerCore, caller: &Caller, object: &NamedObject<'_>) -> Option<MemberName> {
    let member = member_of(object.stored?).filter(|member| **member != server.replica.node().name);
    member.filter(|_| !matches!(caller, Caller::Forwarded { .. })).cloned()
}

fn started(operation: &Operation) -> Result<Response, ApiError> {
    Ok(ApiResponse::operation(operation)?.into_response())
}

async fn list(State(it): Routed, Extension(caller): Extension<Caller>, query: RequestQuery) -> ApiResult {
    caller.trusted()?;
    let (server, BackupSelector { object, from, .. }) = (&it.service.server, selector(&query));
    let (state, cluster) = (coverage::read(&server.replica)?, server.replica.cluster_id()?);
    let object = (!object.is_empty()).then(|| NamedObject::of(&object, &state)).transpose()?;
    let repositories = search::repositories(&state, &from, object.as_ref())?;
    let contents = search::list(&server.host, &repositories).await?;
    check::note_missing(server, &state, &contents, false).await;
    let was_damaged = |target: &String| {
        state
            .of_kind(BackupStatus::KIND)
            .filter_map(BackupStatus::of)
            .any(|it| it.target == *target && it.listing_error.is_some())
    };
    for repository in repositories.iter().filter(|it| contents.damage().is_some() || was_damaged(&it.target)) {
        let _the_status_shows_it = check::compare(server, &repository.target).await;
    }
    let mut all = contents.backups;
    all.retain(|backup| {
        object.as_ref().is_none_or(|object| backup.parts.iter().any(|part| object.matches(part, &cluster)))
    });
    ApiResponse::of(&Vec::from_iter(all.iter().map(|backup| backup.shown())))
}

async fn back_up(
    State(it): Routed,
    Extension(caller): Extension<Caller>,
    request: Request,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let (server, (head, body)) = (&it.service.server, forwarding::read(request).await?);
    let (selector, state): (BackupSelector, _) = (parse(&body)?, current(server).await?);
    let object = NamedObject::of(&selector.object, &state)?;
    if object.key == database_key() {
        let names = search::repositories(&state, &selector.from, None)?;
        let target =
            names.first().filter(|_| names.len() == 1).and_then(|it| state.get(&BackupTarget::key(&it.target)));
        let target =
            target.ok_or_else(|| ApiError::bad_request("there are several backup targets: name one with --to"))?;
        coverage::writable(&state, &target.key.name)?;
        let work = |job| create::back_up_database(job, target.clone(), it.database);
        return started(&it.service.start("Backing up the database", &target.key, work));
    }
    let set = create::ready_set(&object.key, &state)?;
    if let Some(own) = set.target().filter(|own| !["", own].contains(&selector.from.as_str())) {
        return Err(ApiError::bad_request(format!("the backups of {} go to `{own}`: see backups.target", object.key)));
    }
    if let Some(member) = elsewhere(server, &caller, &object) {
        return forwarding::to_member(server, &member, &caller, Request::from_parts(head, Body::from(body))).await;
    }
    started(
        &it.service
            .start("Backing up", &object.key, |job| create::back_up(job, object.key.clone(), BackupTrigger::User)),
    )
}

async fn verify(
    State(it): Routed,
    Extension(caller): Extension<Caller>,
    request: Request,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let (server, (head, body)) = (&it.service.server, forwarding::read(request).await?);
    let (post, state): (BackupVerifyPost, _) = (parse(&body)?, current(server).await?);
    let object = NamedObject::of(&post.selector.object, &state)?;
    if let Some(member) = elsewhere(server, &caller, &object).filter(|it| server.replica.liveness().is_reachable(it)) {
        return forwarding::to_member(server, &member, &caller, Request::from_parts(head, Body::from(body))).await;
    }
    started(&it.service.start("Verifying backup", &object.key, |job| verify::verify(job, post)))
}

async fn check(State(it): Routed, Extension(caller): Extension<Caller>, body: Bytes) -> Result<Response, ApiError> {
    caller.trusted()?;
    let (BackupSelector { from, .. }, state) = (parse(&body)?, current(&it.service.server).await?);
    let missing = || {
        ApiError::not_found(format!(
            "there is no backup target `{from}`; to see all: {}",
            suggest!("backup target list")
        ))
    };
    let target = state.get(&BackupTarget::key(&from)).ok_or_else(missing)?;
    started(&it.service.start("Checking backup target", &target.key, |job| check::check(job, target.clone())))
}

async fn retention(State(it): Routed, Extension(caller): Extension<Caller>, query: RequestQuery) -> ApiResult {
    caller.trusted()?;
    ApiResponse::of(&expiry::preview(&it.service.server, &selector(&query), query.value("keep")).await?)
}

async fn delete(
    State(it): Routed,
    Extension(caller): Extension<Caller>,
    query: RequestQuery,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let (server, BackupSelector { backup: id, from, .. }) = (&it.service.server, selector(&query));
    let state = current(server).await?;
    let all = search::list(&server.host, &search::repositories(&state, &from, None)?).await?;
    let backup = all.backups.into_iter().find(|backup| search::is_id_of(&id, backup));
    let backup = backup.ok_or_else(|| {
        ApiError::not_found(format!("there is no backup `{id}`; to see all: {}", suggest!("backup list --all")))
    })?;
    let repository = coverage::writable(&state, &backup.target)?;
    let target = state.get(&BackupTarget::key(&backup.target)).map(typed::<BackupTargetSpec>).transpose()?;
    if target.is_some_and(|it| it.protects(&backup.id)) {
        return Err(ApiError::conflict(format!(
            "the backup {id} is protected: first remove it from `protected_backups` of the target `{}`",
            backup.target
        )));
    }
    started(&it.service.start("Deleting backup", &BackupTarget::key(&backup.target), async move |job| {
        let server = &job.service.server;
        server
            .host
            .backups
            .maintain(&repository, &RepositoryTask::Delete(vec![backup.id.clone()]), &job.step)
            .await
            .map_err(failed)?;
        crate::records::unrecord(server, &state, &repository, &backup.id).await?;
        server.host.backups.maintain(&repository, &RepositoryTask::Prune, &job.step).await.map_err(failed)?;
        Ok(Map::new())
    }))
}

async fn file(
    State(it): Routed,
    Extension(caller): Extension<Caller>,
    query: RequestQuery,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let (server, selector) = (&it.service.server, selector(&query));
    let state = coverage::read(&server.replica)?;
    let chosen = search::choose(server, &state, &NamedObject::of(&selector.object, &state)?, &selector).await?;
    let path = path_in(server, &chosen, query.value("path").unwrap_or("/"), &state).await?;
    let mut stream = server.host.backups.read(&chosen.tree(path)).await.map_err(failed)?;
    // A missing file is an error of the request, not a stream that breaks off.
    let mut first = Vec::with_capacity(4096);
    stream.read_buf(&mut first).await.map_err(|cause| ApiError::failed(cause.to_string()))?;
    Ok(([(CONTENT_TYPE, "application/octet-stream")], body_of(Box::pin(Cursor::new(first).chain(stream))))
        .into_response())
}

/// Where a path of an instance or a volume is in a backup. In an instance, it may be on an attached volume.
async fn path_in(
    server: &ServerCore,
    chosen: &ChosenBackup,
    path: &str,
    state: &ClusterState,
) -> Result<String, ApiError> {
    let steps = |path: &str| Vec::from_iter(path.split('/').filter(|it| !["", "."].contains(it)).map(str::to_owned));
    let (path, part) = (steps(path), &chosen.part);
    if path.iter().any(|step| step == "..") {
        return Err(ApiError::bad_request("a path in a backup cannot contain `..`"));
    }
    if part.key == database_key() {
        return Ok(DATABASE.to_owned());
    }
    let mut mounts = vec![(Vec::new(), part.top())];
    let described = chosen.description(&server.host).await?.objects.remove(&part.key.to_string()).unwrap_or_default();
    for device in described.disks.values() {
        let key = attached(device, &part.key.project, state);
        let volume = chosen.parts().iter().find(|it| Some(it.key.unlocated()) == key);
        mounts.extend(volume.map(|it| (steps(device.value("path").unwrap_or_default()), it.top())));
    }
    let (at, top) = mounts.into_iter().filter(|(at, _)| path.starts_with(at)).max().unwrap_or_default();
    Ok([&[top], &path[at.len()..]].concat().join("/"))
}

async fn restore(State(it): Routed, Extension(caller): Extension<Caller>, body: Bytes) -> Result<Response, ApiError> {
    caller.trusted()?;
    let server = Arc::clone(&it.service.server);
    let restoration = Box::pin(restore::begin(&server, &caller, &parse(&body)?)).await?;
    let subject = server.subject("Restoring backup");
    started(
        &it.service.server.operations.start(subject, async move |handle| restoration.finish(&server, &handle).await),
    )
}

async fn cancel(State(it): Routed, Extension(caller): Extension<Caller>, body: Bytes) -> ApiResult {
    caller.trusted()?;
    restore::cancel::cancel(&it.service.server, &caller, &parse(&body)?).await?;
    ApiResponse::done()
}

async fn site(State(it): Routed, Extension(caller): Extension<Caller>, body: Bytes) -> ApiResult {
    caller.trusted()?;
    ApiResponse::of(&restore::site::prepare(&it.service.server, &caller, &parse(&body)?).await?)
}

async fn create_repository(State(it): Routed, Extension(caller): Extension<Caller>, body: Bytes) -> ApiResult {
    caller.member()?;
    if !it.service.server.replica.store().leadership().borrow().is_me {
        return Err(ApiError::unavailable("this member is no longer the leader"));
    }
    repository::ensure(&it.service, &parse::<String>(&body)?).await?;
    ApiResponse::done()
}
