//! The route that forms a cluster from a preseed, and those that prepare it.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::State;
use axum::routing::{get, post};
use axum::{Extension, Router};

use crate::form;
use crate::routes::state::MembershipRouteState;
use crate::state::Membership;
use seedbed_api::joining::{CHOICES, InitChoices, PREFLIGHT};
use seedbed_api::{InitRequest, paths};
use seedbed_host::Reach;
use seedbed_http::server::response::{ApiResponse, ApiResult};
use seedbed_model::{CollectMap as _, OrderBy as _};
use seedbed_service::access::caller::Caller;
use seedbed_service::machine::failed;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

/// The routes.
pub fn routes() -> Router<MembershipRouteState> {
    Router::new().route(paths::INIT, post(init)).route(PREFLIGHT, post(preflight)).route(CHOICES, get(choices))
}

/// `POST /1.0/seedbed/init`.
async fn init(
    State(membership): State<Arc<Membership>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    let request: InitRequest = parse(&body)?;
    ApiResponse::of(&form::init(&membership, request, &caller.audit()).await?)
}

async fn preflight(
    State(membership): State<Arc<Membership>>,
    Extension(caller): Extension<Caller>,
    body: Bytes,
) -> ApiResult {
    caller.trusted()?;
    let request: InitRequest = parse(&body)?;
    ApiResponse::of(&form::check_join(&membership, request).await?)
}

async fn choices(State(server): State<Arc<ServerCore>>, Extension(caller): Extension<Caller>) -> ApiResult {
    caller.trusted()?;
    let drivers = server.host.storage.drivers().await.map_err(failed)?;
    let mut links = server.host.network.links().await.map_err(failed)?;
    // The machine's own interfaces are older than the bridges of containers.
    links.order_by(|link| link.index);
    let global = links.iter().flat_map(|link| &link.addresses).filter(|address| matches!(address.scope, Reach::Global));
    ApiResponse::of(&InitChoices {
        addresses: global.map(|address| address.cidr.address.to_string()).collect(),
        drivers: drivers.into_iter().map(|driver| (driver.name, driver.missing)).collect_map(),
    })
}
