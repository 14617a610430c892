//! The routes that belong to no feature, and the middleware of all routes.

use std::sync::Arc;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::http::Uri;
use axum::middleware::{from_fn, from_fn_with_state, map_response};
use axum::routing::{get, post};

use super::frontend::Frontend;
use super::{access, authorization, blocked, current_reads, outdated_header, response, uncancelled};
use crate::internal::{events as events_of_member, host_check};
use crate::lxd::{
    certificate_names, certificates, empty_collections, events, forwards, machine, objects, operations, resources,
    root, warnings,
};
use crate::seedbed::{apply, audit, confirm, drift, history, logs, metrics, ownership, plans, steps, undelete};
use crate::{openapi, ui};
use seedbed_api::{ApiError, internal, paths};
use seedbed_service::ServerCore;

/// The router for the whole API and the web page. `features` has the routes of all features.
pub fn router(frontend: &Arc<Frontend>, features: Router) -> Router {
    ui::beside(frontend, api_router(frontend, features))
}

fn api_router(frontend: &Arc<Frontend>, features: Router) -> Router {
    let server = &frontend.server;
    let of_frontend = ui::links::routes().route(paths::METRICS, get(metrics::show));
    lxd_routes()
        .merge(own_routes())
        .with_state(Arc::clone(server))
        .merge(of_frontend.with_state(Arc::clone(frontend)))
        .merge(features)
        .fallback(unknown)
        .method_not_allowed_fallback(not_allowed)
        // The outermost comes first. They are one layer because axum clones all inner layers at each layer of each request.
        .layer((
            from_fn_with_state(Arc::clone(server), outdated_header::add),
            from_fn_with_state(Arc::clone(frontend), access::control),
            from_fn_with_state(Arc::clone(server), authorization::authorize),
            from_fn(uncancelled::run_to_end),
            from_fn_with_state(Arc::clone(server), blocked::refuse),
            from_fn_with_state(Arc::clone(server), current_reads::catch_up),
            // `access::control` has applied the limits for bodies.
            DefaultBodyLimit::disable(),
            map_response(response::enveloped),
        ))
}

/// The router for `core.metrics_address`.
pub fn metrics_router(frontend: &Arc<Frontend>) -> Router {
    let server = &frontend.server;
    Router::new()
        .route("/", get(root::versions))
        .route(paths::METRICS, get(metrics::show))
        .layer(from_fn_with_state(Arc::clone(server), authorization::authorize))
        // After the permissions: no certificate would give access to another path on this port.
        .fallback(unknown)
        .layer(from_fn_with_state(Arc::clone(frontend), access::control))
        .layer(from_fn_with_state(Arc::clone(frontend), metrics::serve_strangers))
        .layer(from_fn_with_state(Arc::clone(server), outdated_header::add))
        .with_state(Arc::clone(frontend))
}

fn lxd_routes() -> Router<Arc<ServerCore>> {
    Router::new()
        .route("/", get(root::versions))
        .route(paths::SERVER, get(root::show).put(root::replace).patch(root::replace))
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
        .merge(objects::routes())
        .route("/1.0/storage-pools/{name}/resources", get(machine::resources))
        .route("/1.0/networks/{name}/state", get(machine::state))
        .route("/1.0/networks/{name}/leases", get(machine::leases))
        .route("/1.0/projects/{name}/state", get(objects::project_state))
        .merge(forwards::routes())
        .merge(warnings::routes())
        .merge(resources::routes())
        .merge(empty_collections::routes())
}

fn own_routes() -> Router<Arc<ServerCore>> {
    Router::new()
        .route(paths::OPENAPI, get(openapi::show))
        .route(paths::OBJECTS, get(apply::objects).post(apply::named_objects))
        .route(paths::PROBLEMS, get(apply::problems))
        .merge(audit::routes())
        .merge(confirm::routes())
        .merge(drift::routes())
        .merge(logs::routes())
        .merge(plans::routes())
        .merge(steps::routes())
        .merge(host_check::routes())
        .route(paths::HISTORY, get(history::list))
        .route(&format!("{}/{{revision}}", paths::HISTORY), get(history::show))
        .route(paths::PLAN, post(apply::plan))
        .route(paths::APPLY, post(apply::apply))
        .route(paths::MANAGE, post(ownership::manage))
        .route(paths::CLOCK, get(apply::clock))
        .route(paths::UNDELETE, post(undelete::undelete))
        .route(internal::EVENTS, get(events_of_member::stream))
        .route(internal::REMOVAL_CHECK, post(undelete::removal_check))
}

async fn unknown(uri: Uri) -> ApiError {
    ApiError::not_found(format!("there is nothing at {}", uri.path()))
}

async fn not_allowed(uri: Uri) -> ApiError {
    ApiError::new(405, format!("{} does not take this method", uri.path()))
}
