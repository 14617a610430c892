//! All instances: the list, and new ones.

use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::State;
use serde_json::{Value, json};

use super::moving::replacing;
use crate::images::pull::secret_in;
use crate::instances::base_image::RemoteLaunch;
use crate::instances::place::{self, member_of};
use crate::instances::replace::Replacement;
use crate::instances::runtime::{self, Detail};
use crate::instances::view::View;
use crate::instances::{create, progress, subject, warnings};
use seedbed_api::{ApiError, InstancesPost, SourceType, paths};
use seedbed_http::server::filter::ObjectFilter;
use seedbed_http::server::query::RequestQuery;
use seedbed_http::server::requests::CollectionRequest;
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_model::{Key, ProjectName};
use seedbed_service::access::caller::Caller;
use seedbed_service::blocking::block_in_place;
use seedbed_service::error::store_failed;
use seedbed_service::operations::handle::with_warnings;
use seedbed_service::peers::request_origin;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// `GET /1.0/instances`. With `recursion=1` the instances have their status, and with `recursion=2` their addresses and
/// what they use. `all` is the path of the collection, as the client has called it.
pub async fn list(all: &'static str, (State(server), Extension(caller), query): CollectionRequest) -> ApiResult {
    caller.trusted()?;
    let (filter, project) = (ObjectFilter::read(query.value("filter"))?, project_of(&server, &query)?);
    if query.value("instance-type").is_some_and(|wanted| wanted != "container") {
        return ApiResponse::of(&Vec::<Value>::new());
    }
    let recursion: u8 = query.number("recursion").unwrap_or_default();
    if recursion == 0 && filter.is_empty() {
        let keys = server.replica.store().keys(Instance::KIND, project.as_ref()).map_err(store_failed)?;
        return ApiResponse::of(&keys.iter().map(|key| path_of(all, key)).collect::<Vec<_>>());
    }
    let has_state = recursion > 1;
    let containers = runtime::everywhere(&server, if has_state { Detail::State } else { Detail::Power }).await?;
    block_in_place(|| {
        let mut instances = server.replica.store().list(Instance::KIND).map_err(store_failed)?;
        instances.retain(|instance| project.as_ref().is_none_or(|project| instance.key.project == *project));
        let view = View::new(&server.replica)?;
        let mut shown = Vec::with_capacity(instances.len());
        for instance in &instances {
            let known = containers.of(instance, member_of(instance));
            let value = json!(view.show(instance, &known, has_state)?);
            if filter.passes(&value) {
                shown.push(if recursion == 0 { json!(path_of(all, &instance.key)) } else { value });
            }
        }
        ApiResponse::of(&shown)
    })
}

/// The project of the list; `None` for all of them.
fn project_of(server: &ServerCore, query: &RequestQuery) -> Result<Option<ProjectName>, ApiError> {
    let is_all = query.is_set("all-projects");
    if is_all && query.named_project().is_some() {
        return Err(ApiError::bad_request("Cannot specify a project when requesting all projects"));
    }
    if is_all {
        return Ok(None);
    }
    place::path(query.project(), "").key(&server.replica.store()).map(|key| Some(key.project))
}

fn path_of(all: &str, key: &Key) -> String {
    format!("{all}/{}{}", paths::escape(&key.name), in_project(&key.project))
}

/// The query that a path needs outside of the default project.
pub fn in_project(project: &ProjectName) -> String {
    if project.is_default() { String::new() } else { format!("?project={}", paths::escape(&project.0)) }
}

fn create_from_remote(server: &Arc<ServerCore>, caller: Caller, launch: RemoteLaunch) -> ApiResult {
    let (here, origin) = (Arc::clone(server), request_origin::now().unwrap_or_default());
    let operation = server.operations.start(subject(server, "Creating instance", &launch.key), |handle| {
        request_origin::within(origin, async move {
            let key = launch.key.clone();
            launch.run(&here, &caller, &handle).await.map(|()| with_warnings(warnings::of(&here, &key)))
        })
    });
    ApiResponse::operation(&operation)
}

/// `POST /1.0/instances`: the operation ends when the root of the instance is there. It does not run yet.
pub async fn create((State(server), Extension(caller), query): CollectionRequest, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let post: InstancesPost = parse(&body)?;
    if post.source.kind == SourceType::Image && !post.source.server.is_empty() {
        let launch = RemoteLaunch::new(&server, query.project(), query.target(), post, secret_in(&body))?;
        return create_from_remote(&server, caller, launch);
    }
    if post.source.kind == SourceType::Copy
        && post.source.refresh
        && let Some(begun) = Replacement::of_refresh(&server, &caller, query.project(), &post).await?
    {
        return replacing(&server, caller, "Refreshing instance", begun);
    }
    let key =
        create::create(&server, &caller, query.project(), server.replica.named_member(query.target()), &post).await?;
    let (subject, here) = (subject(&server, "Creating instance", &key), Arc::clone(&server));
    let operation = server.operations.start(subject, async move |handle| {
        progress::follow_new(&here, &caller, &key, &handle).await.map(|()| with_warnings(warnings::of(&here, &key)))
    });
    ApiResponse::operation(&operation)
}
