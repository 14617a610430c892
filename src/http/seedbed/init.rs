//! The routes that prepare an init. They change nothing.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::State;
use axum::routing::{get, post};
use axum::{Extension, Router};

use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::InitRequest;
use seedbed_api::joining::{CHOICES, InitChoices, PREFLIGHT};
use seedbed_host::Reach;
use seedbed_service::access::caller::Caller;
use seedbed_service::machine::failed;
use seedbed_service::server::Server;
use seedbed_service::wire::parse;

/// The routes.
pub fn routes() -> Router<Arc<Server>> {
    Router::new().route(PREFLIGHT, post(preflight)).route(CHOICES, get(choices))
}

async fn preflight(State(server): State<Arc<Server>>, Extension(caller): Extension<Caller>, body: Bytes) -> ApiResult {
    caller.trusted()?;
    let request: InitRequest = parse(&body)?;
    ApiResponse::of(&server.lifecycle.preflight(request).await?)
}

async fn choices(State(server): State<Arc<Server>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    let drivers = server.host.storage.drivers().await.map_err(failed)?;
    let mut links = server.host.network.links().await.map_err(failed)?;
    // The machine's own interfaces are older than the bridges of containers.
    links.sort_by_key(|link| link.index);
    let global = links.iter().flat_map(|link| &link.addresses).filter(|address| matches!(address.scope, Reach::Global));
    ApiResponse::of(&InitChoices {
        addresses: global.map(|address| address.cidr.address.to_string()).collect(),
        drivers: drivers.into_iter().map(|driver| (driver.name, driver.missing)).collect(),
    })
}
