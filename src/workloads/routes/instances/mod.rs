//! `/1.0/instances`, which older clients call `/1.0/containers`. What concerns a container that runs is answered by the
//! member that has it: other members forward the request, streams and websockets included.

mod collection;
mod exec;
mod files;
mod logs;
mod metadata;
mod moving;
mod one;
mod rebuild;
mod sftp;
mod snapshots;
mod state;

use std::sync::Arc;

use axum::extract::{Path, Request, State};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post};
use axum::{Extension, Router};
use futures_util::future::BoxFuture;

use super::backups;
use crate::instances::place::{self, InstanceLocation};
use crate::routes::state::WorkloadRouteState;
use crate::state::Workloads;
use seedbed_api::{ApiError, paths};
use seedbed_http::server::forwarding;
use seedbed_http::server::query::RequestQuery;
use seedbed_http::server::requests::{CollectionRequest, ObjectRequest};
use seedbed_model::Object;
use seedbed_service::access::caller::Caller;
use seedbed_service::server::ServerCore;

/// The routes under both names.
pub fn routes() -> Router<WorkloadRouteState> {
    below(paths::INSTANCES).merge(below(paths::CONTAINERS))
}

fn below(all: &'static str) -> Router<WorkloadRouteState> {
    let inner = |name: &str| format!("{all}/{{name}}/{name}");
    let list = move |request| collection::list(all, request);
    let one = get(one::show).put(one::replace).patch(one::replace).post(one::rename).delete(one::remove);
    let snapshot = get(snapshots::show)
        .put(snapshots::replace)
        .patch(snapshots::replace)
        .post(snapshots::rename)
        .delete(snapshots::remove);
    Router::new()
        .route(all, get(list).post(create))
        .route(&format!("{all}/{{name}}"), one)
        .route(&inner("state"), get(state::show).put(state::change))
        .route(&inner("rebuild"), post(rebuild::rebuild))
        .route(&inner("exec"), post(exec::exec))
        .route(&inner("console"), get(logs::console).post(exec::console).delete(logs::clear_console))
        .route(&inner("files"), get(files::read).post(files::write).delete(files::remove))
        .route(&inner("sftp"), get(sftp::open))
        .route(&inner("metadata"), get(metadata::show).put(metadata::replace).patch(metadata::replace))
        .route(
            &inner("metadata/templates"),
            get(metadata::read_template).post(metadata::write_template).delete(metadata::remove_template),
        )
        .route(&inner("logs"), get(logs::list))
        .route(&inner("logs/{file}"), get(logs::read).delete(logs::remove))
        .route(&inner("snapshots"), get(snapshots::list).post(snapshots::create))
        .route(&inner("snapshots/{snapshot}"), snapshot)
        .merge(backups::routes(&format!("{all}/{{name}}")))
}

/// The parts of a request that the member of the instance answers.
type InstanceRequest = ObjectRequest<String, Workloads>;

/// An instance of this member, with the rest of the request for it.
struct Here {
    workloads: Arc<Workloads>,
    server: Arc<ServerCore>,
    caller: Caller,
    query: RequestQuery,
    instance: Object,
}

/// Runs `work` on the member of the instance: here, or there by forwarding the request.
fn on_its_member<'a, F: Future<Output = Result<Response, ApiError>> + Send + 'a>(
    parts: InstanceRequest,
    request: Request,
    work: impl FnOnce(Here, Request) -> F + Send + 'a,
) -> PendingResponse<'a> {
    Box::pin(run_or_forward(parts, request, Box::new(|here, request| Box::pin(work(here, request)))))
}

type PendingResponse<'a> = BoxFuture<'a, Result<Response, ApiError>>;

/// Not generic, so that it is compiled once for all routes.
async fn run_or_forward<'a>(
    (State(workloads), Extension(caller), Path(name), query): InstanceRequest,
    request: Request,
    work: Box<dyn FnOnce(Here, Request) -> PendingResponse<'a> + Send + 'a>,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let server = Arc::clone(&workloads.server);
    match place::find(&server, &caller, &place::path(query.project(), &name)).await? {
        InstanceLocation::Here(instance) => {
            work(Here { workloads, server, caller, query, instance: *instance }, request).await
        }
        InstanceLocation::There(member) => forwarding::to_member(&server, &member, &caller, request).await,
    }
}

/// `POST /1.0/instances`, with a request for a new instance or with a backup.
async fn create(parts: CollectionRequest<Workloads>, request: Request) -> Result<Response, ApiError> {
    if backups::is_import(&request) {
        return backups::import(parts, None, request).await;
    }
    let parts = (State(Arc::clone(&parts.0.server)), parts.1, parts.2);
    Ok(collection::create(parts, forwarding::read(request).await?.1).await?.into_response())
}
