//! Moves of instances to other members, pools and projects. Any member commits them: the one that has the instance may be
//! why it is to move.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};

use super::InstanceRequest;
use crate::instances::replace::Replacement;
use crate::instances::view::View;
use crate::instances::{place, subject};
use crate::transfer::moving::{Move, refuse_with_backups};
use seedbed_api::{ApiError, InstancePost};
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_model::Object;
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::operations::handle::with_warnings;
use seedbed_service::server::ServerCore;

/// `POST /1.0/instances/NAME` with `migration`, and with a pool, a project or `?target=MEMBER`.
pub async fn migrate(
    (State(workloads), Extension(caller), Path(name), query): InstanceRequest,
    post: &InstancePost,
) -> ApiResult {
    caller.trusted()?;
    let (path, target) = (place::path(query.project(), &name), query.target());
    if let Some(target) = &target {
        refuse_with_backups(&workloads, &path, target).await?;
    }
    let server = Arc::clone(&workloads.server);
    let new_name = Some(post.name.as_str()).filter(|new| !new.is_empty() && *new != name);
    if !post.pool.is_empty() || !post.project.is_empty() || (post.instance_only && target.is_some()) {
        server.replica.store().read_index().await.map_err(store_failed)?;
        let instance = path.object(&server.replica.store())?;
        let is_copied = post.instance_only || changes_place(&server, &instance, post)?;
        if is_copied || (target.is_none() && new_name.is_some()) {
            let target = server.replica.named_member(target);
            let begun = Replacement::of_move(&server, &caller, instance, (post, target)).await?;
            return replacing(&server, caller, "Migrating instance", begun);
        }
        if target.is_none() {
            return Err(ApiError::bad_request(format!("{} is in that pool and project already", instance.key)));
        }
    }
    let Some(target) = target else {
        return Err(ApiError::new(501, "instances do not move to other servers: export it, and import it there"));
    };
    // A rename needs a stopped instance.
    let may_run = query.is_set("restart") && new_name.is_none();
    let begun = Move::begin(&server, &caller, &path, (&target, may_run), new_name).await?;
    let (subject, here) = (subject(&server, "Migrating instance", &begun.instance), Arc::clone(&server));
    let finish = async move |handle| begun.finish(&here, &caller, &handle).await.map(with_warnings);
    ApiResponse::operation(&server.operations.start(subject, finish))
}

/// The operation that ends when a copy has taken the place of an instance.
pub fn replacing(server: &Arc<ServerCore>, caller: Caller, description: &'static str, begun: Replacement) -> ApiResult {
    let (subject, here) = (subject(server, description, &begun.old.key), Arc::clone(server));
    let finish = async move |handle| begun.finish(&here, &caller, &handle).await.map(with_warnings);
    ApiResponse::operation(&server.operations.start(subject, finish))
}

/// Whether a request names another pool or project than the instance is in.
fn changes_place(server: &ServerCore, instance: &Object, post: &InstancePost) -> Result<bool, ApiError> {
    let all = View::new(&server.replica)?.expanded(instance)?;
    let pool = all.roots().find_map(|root| root.value("pool")).unwrap_or_default();
    let differs = |named: &str, now: &str| !named.is_empty() && named != now;
    Ok(differs(&post.pool, pool) || differs(&post.project, instance.key.project.as_str()))
}
