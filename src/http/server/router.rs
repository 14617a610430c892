//! The routes of the API and their handlers.

use std::sync::Arc;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::http::Uri;
use axum::middleware::{from_fn, from_fn_with_state, map_response};
use axum::routing::{get, post, put};

use super::{access, authorization, current_reads, outdated_header, response, uncancelled};
use crate::internal::{self, events as events_of_member, host_check, join, liveness, raft, resign};
use crate::lxd::{
    certificate_names, certificates, cluster, cluster_certificate, cluster_groups, empty_collections, events, images,
    instances, machine, members, objects, operations, resources, root, tokens, volumes, warnings,
};
use crate::maintenance::{self, blocked};
use crate::openapi;
use crate::seedbed::{
    apply, audit, confirm, drift, history, logs, metrics, ownership, plans, recovery, sources, steps, undelete,
    webhooks,
};
use crate::ui;
use seedbed_api::{self as api, ApiError, paths};
use seedbed_service::server::Server;

/// The router for the whole API and the web page.
pub fn router(server: &Arc<Server>) -> Router {
    ui::beside(server, api_router(server))
}

fn api_router(server: &Arc<Server>) -> Router {
    Router::new()
        .route("/", get(root::versions))
        .route(paths::SERVER, get(root::show).put(root::replace).patch(root::replace))
        .merge(cluster_routes())
        .merge(objects::routes())
        .route("/1.0/storage-pools/{name}/resources", get(machine::resources))
        .route("/1.0/networks/{name}/state", get(machine::state))
        .route("/1.0/networks/{name}/leases", get(machine::leases))
        .route("/1.0/projects/{name}/state", get(objects::project_state))
        .merge(warnings::routes())
        .merge(resources::routes())
        .merge(maintenance::routes())
        .merge(images::routes())
        .merge(instances::routes())
        .merge(volumes::routes())
        .merge(empty_collections::routes())
        .merge(own_routes())
        .merge(sources::routes())
        .merge(webhooks::routes())
        .merge(plans::routes())
        .merge(internal_routes())
        .fallback(unknown)
        .method_not_allowed_fallback(not_allowed)
        // The outermost comes first. They are one layer because axum clones all inner layers at each layer of each request.
        .layer((
            from_fn_with_state(Arc::clone(server), outdated_header::add),
            from_fn_with_state(Arc::clone(server), access::control),
            from_fn_with_state(Arc::clone(server), authorization::authorize),
            from_fn(uncancelled::run_to_end),
            from_fn_with_state(Arc::clone(server), blocked::refuse),
            from_fn_with_state(Arc::clone(server), current_reads::catch_up),
            // `access::control` has applied the limits for bodies.
            DefaultBodyLimit::disable(),
            map_response(response::enveloped),
        ))
        .with_state(Arc::clone(server))
}

/// The router for `core.metrics_address`.
pub fn metrics_router(server: &Arc<Server>) -> Router {
    Router::new()
        .route("/", get(root::versions))
        .route(paths::METRICS, get(metrics::show))
        .fallback(unknown)
        .layer(from_fn_with_state(Arc::clone(server), authorization::authorize))
        .layer(from_fn_with_state(Arc::clone(server), access::control))
        .layer(from_fn_with_state(Arc::clone(server), outdated_header::add))
        .with_state(Arc::clone(server))
}

fn cluster_routes() -> Router<Arc<Server>> {
    let member =
        get(members::show).put(members::replace).patch(members::replace).post(members::rename).delete(members::remove);
    Router::new()
        .route(paths::CLUSTER, get(cluster::show).put(cluster::put))
        .route(paths::CLUSTER_CERTIFICATE, put(cluster_certificate::replace))
        .route(paths::MEMBERS, get(members::list).post(tokens::add))
        .route(&format!("{}/{{name}}", paths::MEMBERS), member)
        .merge(cluster_groups::routes())
        .route(paths::CERTIFICATES, get(certificates::list).post(certificates::add))
        .route(
            &format!("{}/{{fingerprint}}", paths::CERTIFICATES),
            get(certificates::show)
                .put(certificate_names::replace)
                .patch(certificate_names::replace)
                .delete(certificates::remove),
        )
        .route(paths::OPERATIONS, get(operations::list))
        .route(&format!("{}/{{id}}", paths::OPERATIONS), get(operations::show).delete(operations::cancel))
        .route(&format!("{}/{{id}}/wait", paths::OPERATIONS), get(operations::wait))
        .route(&format!("{}/{{id}}/websocket", paths::OPERATIONS), get(operations::websocket))
        .route(paths::EVENTS, get(events::stream))
}

fn own_routes() -> Router<Arc<Server>> {
    Router::new()
        .route(paths::METRICS, get(metrics::show))
        .route(paths::OPENAPI, get(openapi::show))
        .route(paths::OBJECTS, get(apply::objects).post(apply::named_objects))
        .merge(audit::routes())
        .merge(confirm::routes())
        .merge(drift::routes())
        .merge(logs::routes())
        .merge(recovery::routes())
        .merge(ui::links::routes())
        .merge(steps::routes())
        .merge(host_check::routes())
        .merge(internal::images::routes())
        .merge(internal::instances::routes())
        .merge(internal::volumes::routes())
        .route(paths::HISTORY, get(history::list))
        .route(&format!("{}/{{revision}}", paths::HISTORY), get(history::show))
        .route(paths::INIT, post(apply::init))
        .merge(crate::seedbed::init::routes())
        .route(paths::PLAN, post(apply::plan))
        .route(paths::APPLY, post(apply::apply))
        .route(paths::MANAGE, post(ownership::manage))
        .route(paths::CLOCK, get(apply::clock))
        .route(paths::UNDELETE, post(undelete::undelete))
}

fn internal_routes() -> Router<Arc<Server>> {
    Router::new()
        .route(api::internal::JOIN_CHALLENGE, get(join::challenge))
        .route(api::internal::JOIN_HELLO, post(join::hello))
        .route(api::internal::JOIN_PREVIEW, post(join::preview))
        .route(api::internal::JOIN_OFFER, post(join::offer))
        .route(api::internal::JOIN_COMMIT, post(join::commit))
        .route(api::internal::JOIN_UNDO, post(join::undo))
        .route(api::internal::SHARED_CERTIFICATE, get(cluster_certificate::show))
        .route(&format!("{}{{id}}", api::internal::MEMBERSHIP), get(liveness::membership))
        .route(api::internal::RESET, post(liveness::reset))
        .route(api::internal::EVENTS, get(events_of_member::stream))
        .route(api::internal::REMOVAL_CHECK, post(undelete::removal_check))
        .route(api::internal::RESIGN, post(resign::resign))
        .route(api::internal::STOPPING, put(resign::stopping))
        .route(api::internal::SHUTDOWN, put(resign::shutdown))
        .route(api::internal::HEALTH, get(liveness::health))
        .route(api::internal::LIVENESS, put(liveness::set_liveness).get(liveness::liveness))
        .route(&format!("{}/{{name}}", api::internal::RAFT), post(raft::call))
        .route(api::internal::RAFT_SNAPSHOT, post(raft::snapshot))
}

async fn unknown(uri: Uri) -> ApiError {
    ApiError::not_found(format!("there is nothing at {}", uri.path()))
}

async fn not_allowed(uri: Uri) -> ApiError {
    ApiError::new(405, format!("{} does not take this method", uri.path()))
}
