//! `…/NAME/backups` of instances and of custom volumes, and their import. The member that has the object answers.

use std::sync::Arc;

use axum::extract::{Path, Request, State};
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Extension, Router};
use serde::Deserialize;
use serde_json::{Map, json};

use crate::instances::warnings;
use crate::instances::{self, place};
use crate::routes::state::WorkloadRouteState;
use crate::state::Workloads;
use crate::transfer::backups::{self, NewBackup};
use crate::transfer::import::{Import, ImportRequest};
use crate::transfer::index::BackupType;
use crate::volumes::VolumeRequest;
use seedbed_api::{ApiError, BackupsPost, paths};
use seedbed_host::transfer::BackupFiles;
use seedbed_http::server::forwarding;
use seedbed_http::server::query::RequestQuery;
use seedbed_http::server::requests::{CollectionRequest, ObjectRequest};
use seedbed_http::server::response::ApiResponse;
use seedbed_http::server::streaming::{StreamedBody, body_of, stream_of, streamed};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_model::{Key, MemberName, Object};
use seedbed_service::access::caller::Caller;
use seedbed_service::machine::failed;
use seedbed_service::objects::backup_records::BackupRecord;
use seedbed_service::operations::Subject;
use seedbed_service::operations::handle::{Cancel, with_warnings};
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

const ARCHIVE: &str = "application/octet-stream";

/// The names in a path.
#[derive(Deserialize)]
struct Names {
    /// The instance, or the pool of the volume.
    name: String,
    #[serde(rename = "type")]
    kind: Option<String>,
    volume: Option<String>,
    backup: Option<String>,
}

/// An object of this member, with the rest of the request for it.
struct Here {
    workloads: Arc<Workloads>,
    query: RequestQuery,
    object: Object,
    backup: Option<String>,
}

/// The routes below that of one instance or volume.
pub fn routes(object: &str) -> Router<WorkloadRouteState> {
    let all = get(|parts, request| on_its_member(parts, request, list))
        .post(|parts, request| on_its_member(parts, request, create));
    let one = get(|parts, request| on_its_member(parts, request, show))
        .post(|parts, request| on_its_member(parts, request, rename))
        .delete(|parts, request| on_its_member(parts, request, remove));
    Router::new().route(&format!("{object}/backups"), all).route(&format!("{object}/backups/{{backup}}"), one).route(
        &format!("{object}/backups/{{backup}}/export"),
        get(|parts, request| on_its_member(parts, request, export)),
    )
}

/// Whether a request for a new instance or volume brings a backup.
pub fn is_import(request: &Request) -> bool {
    request.headers().get(CONTENT_TYPE).is_some_and(|kind| kind == ARCHIVE)
}

/// Imports a backup on this member or on the target: a volume into `pool`, and without one an instance.
pub async fn import(
    (State(workloads), Extension(caller), query): CollectionRequest<Workloads>,
    pool: Option<String>,
    request: Request,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let server = &workloads.server;
    if let Some(target) = query.target().filter(|target| *target != server.replica.node().name) {
        return forwarding::to_member(server, &target, &caller, request).await;
    }
    let (head, body) = streamed(request).into_parts();
    let header = |name: &str| {
        let value = head.headers.get(name).filter(|value| !value.is_empty())?;
        Some(String::from_utf8_lossy(value.as_bytes()).into_owned())
    };
    let kind = if pool.is_some() { BackupType::Custom } else { BackupType::Container };
    let named = |what: &str| header(&format!("x-lxd-{what}")).or_else(|| header(&format!("x-incus-{what}")));
    let (name, pool) = (named("name"), pool.or_else(|| named("pool")));
    let import_request = ImportRequest { kind, project: query.project(), name, pool };
    let begun = Import::begin(&workloads, &caller, &import_request, stream_of(StreamedBody(body))).await?;
    let (subject, here) = (subject(server, "Restoring backup", &begun.key, &query), Arc::clone(&workloads));
    let shown = with_warnings(warnings::of(server, &begun.key));
    let finish = async move |handle| begun.finish(&here, &caller, &handle).await.map(|()| shown);
    Ok(ApiResponse::operation(&server.operations.start(subject, finish))?.into_response())
}

/// Runs `work` on the member of the object.
async fn on_its_member<F: Future<Output = Result<Response, ApiError>>>(
    parts: ObjectRequest<Names, Workloads>,
    request: Request,
    work: impl FnOnce(Here, Request) -> F,
) -> Result<Response, ApiError> {
    match locate(parts)? {
        (here, Some((member, caller))) => {
            forwarding::to_member(&here.workloads.server, &member, &caller, request).await
        }
        (here, None) => work(here, request).await,
    }
}

/// Finds the object, and its member if that is another. Backups stay where they were made: after a move, a target finds them.
fn locate(
    (State(workloads), Extension(caller), Path(names), query): ObjectRequest<Names, Workloads>,
) -> Result<(Here, Option<(MemberName, Caller)>), ApiError> {
    caller.trusted()?;
    let server = &workloads.server;
    let (store, project, target) = (server.replica.store(), query.project(), query.target());
    let path = match (names.kind.as_deref(), names.volume) {
        (_, None) => place::path(project, &names.name),
        (Some("container"), Some(instance)) => place::path(project, &instance),
        (Some("custom"), Some(name)) => VolumeRequest { project, pool: names.name, name, target }.find(&store)?,
        (_, Some(_)) => return Err(ApiError::bad_request("only instances and custom volumes have backups")),
    };
    let object = path.object(&store)?;
    let member = query.target().or_else(|| place::member_of(&object).cloned());
    let elsewhere = member.filter(|member| *member != server.replica.node().name).map(|member| (member, caller));
    Ok((Here { workloads, query, object, backup: names.backup }, elsewhere))
}

async fn list(here: Here, request: Request) -> Result<Response, ApiError> {
    let all = backups::list(&here.workloads, &here.object).await?;
    let shown = |record: &BackupRecord| match here.query.wants_objects() {
        true => json!(record.show()),
        false => json!(format!("{}/{}", request.uri().path(), paths::escape(&record.name))),
    };
    Ok(ApiResponse::of(&Vec::from_iter(all.iter().map(shown)))?.into_response())
}

async fn create(Here { workloads, query, object, .. }: Here, request: Request) -> Result<Response, ApiError> {
    let (_, body) = forwarding::read(request).await?;
    let server = &workloads.server;
    let new = NewBackup::of(&workloads, &object, &parse(&body)?).await?;
    let mut subject = Subject { cancel: Cancel::AtOnce, ..subject(server, "Creating backup", &object.key, &query) };
    // Nothing is at this path, but LXD's client takes the name from it.
    subject
        .resources
        .insert("backups".to_owned(), json!([format!("/1.0/backups/{}", paths::escape(&new.record.name))]));
    let here = Arc::clone(&workloads);
    let shown = with_warnings(Vec::from_iter(new.warning.clone()));
    let operation = server.operations.start(subject, async move |_| new.write(&here).await.map(|()| shown));
    Ok(ApiResponse::operation(&operation)?.into_response())
}

async fn show(here: Here, _: Request) -> Result<Response, ApiError> {
    Ok(ApiResponse::of(&here.record().await?.show())?.into_response())
}

async fn export(here: Here, _: Request) -> Result<Response, ApiError> {
    let (bytes, size) =
        BackupFiles::of(&here.workloads.server.host).read(&here.record().await?.file).await.map_err(failed)?;
    Ok(([(CONTENT_TYPE, ARCHIVE.to_owned()), (CONTENT_LENGTH, size.to_string())], body_of(bytes)).into_response())
}

async fn remove(here: Here, _: Request) -> Result<Response, ApiError> {
    backups::remove(&here.workloads, &here.record().await?.file).await?;
    here.done("Removing backup")
}

async fn rename(here: Here, request: Request) -> Result<Response, ApiError> {
    let record = here.record().await?;
    let BackupsPost { name, .. } = parse(&forwarding::read(request).await?.1)?;
    backups::rename(&here.workloads, &here.object, &record, &name).await?;
    here.done("Renaming backup")
}

impl Here {
    /// An operation for what is done already: clients expect one.
    fn done(&self, description: &'static str) -> Result<Response, ApiError> {
        let server = &self.workloads.server;
        let subject = subject(server, description, &self.object.key, &self.query);
        Ok(ApiResponse::operation(&server.operations.start(subject, async |_| Ok(Map::new())))?.into_response())
    }

    async fn record(&self) -> Result<BackupRecord, ApiError> {
        let mut all = backups::list(&self.workloads, &self.object).await?.into_iter();
        let owner = if VolumeName::of(&self.object.key).is_some() { "Storage volume" } else { "Instance" };
        all.find(|record| Some(&record.name) == self.backup.as_ref())
            .ok_or_else(|| ApiError::not_found(format!("{owner} backup not found")))
    }
}

fn subject(server: &ServerCore, description: &'static str, key: &Key, query: &RequestQuery) -> Subject {
    let Some(VolumeName { pool, name }) = VolumeName::of(key) else {
        return instances::subject(server, description, key);
    };
    let volume = VolumeRequest { project: query.project(), pool: pool.to_owned(), name: name.to_owned(), target: None };
    volume.subject(server, description)
}
