//! `/1.0/networks/NAME/forwards`. A forward belongs to one member: the target, or else the member that has the address.

use std::net::IpAddr;
use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, Method};
use axum::routing::get;
use axum::{Extension, Router};
use serde_json::{Map, Value};

use super::objects::drop_unknown;
use crate::server::query::RequestQuery;
use crate::server::requests::ObjectRequest;
use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::{ApiError, paths};
use seedbed_kinds::network::Network;
use seedbed_kinds::network_forward::NetworkForward;
use seedbed_kinds::{Provenance, Resource as _};
use seedbed_model::Object;
use seedbed_service::access::caller::Caller;
use seedbed_service::error::store_failed;
use seedbed_service::objects::change::{self, CreateMode, ObjectUpdate};
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::objects::view;
use seedbed_service::projects::visibility::require_visible;
use seedbed_service::server::ServerCore;
use seedbed_service::wire::parse;

type ForwardRequest = (State<Arc<ServerCore>>, Extension<Caller>, Path<(String, String)>, RequestQuery);

/// The routes of forwards.
pub fn routes() -> Router<Arc<ServerCore>> {
    Router::new()
        .route("/1.0/networks/{name}/forwards", get(list).post(create))
        .route("/1.0/networks/{name}/forwards/{address}", get(show).put(replace).patch(replace).delete(remove))
}

async fn list((State(server), Extension(caller), Path(network), query): ObjectRequest) -> ApiResult {
    caller.trusted()?;
    let is_clustered = server.replica.is_clustered()?;
    let forwards = of_network(&server, &query, &network)?;
    let entry = |(listen, forward): &(IpAddr, Object)| {
        (paths::forward(&network, *listen).into(), shown(forward, *listen, is_clustered))
    };
    ApiResponse::list(&query, forwards.iter().map(entry))
}

async fn create((State(server), Extension(caller), Path(network), query): ObjectRequest, body: Bytes) -> ApiResult {
    caller.trusted()?;
    visible_network(&server, &query, &network)?;
    let mut fields: Map<String, Value> = parse(&body)?;
    let listen = address(fields.get("listen_address").and_then(Value::as_str).unwrap_or_default())?;
    drop_unknown(&NetworkForward, &mut fields);
    let member = query.target().unwrap_or_else(|| server.replica.node().name.clone());
    server.replica.member(&member)?;
    let path = ObjectPath::new(&NetworkForward, query.project(), &NetworkForward::name(&network, listen));
    change::create(&server, &caller, &path.located(&member), &change::spec_of(fields), &CreateMode::Create).await?;
    ApiResponse::created(paths::forward(&network, listen))
}

async fn show(request: ForwardRequest) -> ApiResult {
    let (listen, forward) = find(&request)?;
    let shown = shown(&forward, listen, request.0.replica.is_clustered()?);
    Ok(ApiResponse::of(&shown)?.tagged(&view::editable(&shown)))
}

async fn replace(request: ForwardRequest, method: Method, headers: HeaderMap, body: Bytes) -> ApiResult {
    let path = path_of(&request)?;
    let mut fields: Map<String, Value> = parse(&body)?;
    drop_unknown(&NetworkForward, &mut fields);
    let update = ObjectUpdate { headers: &headers, method: &method, fields: &fields, target: None };
    change::update(&request.0, &request.1, &path, &update).await?;
    ApiResponse::done()
}

async fn remove(request: ForwardRequest) -> ApiResult {
    change::delete(&request.0, &request.1, &path_of(&request)?).await?;
    ApiResponse::done()
}

fn path_of(request: &ForwardRequest) -> Result<ObjectPath, ApiError> {
    ObjectPath::of(&find(request)?.1.key).ok_or_else(not_found)
}

fn find((server, caller, Path((network, text)), query): &ForwardRequest) -> Result<(IpAddr, Object), ApiError> {
    caller.trusted()?;
    let (listen, target) = (address(text)?, query.target());
    let mut found = of_network(server, query, network)?;
    found.retain(|(address, forward)| *address == listen && (target.is_none() || forward.key.location == target));
    if found.len() > 1 {
        return Err(ApiError::new(
            409,
            "Network forward found on more than one cluster member: name one with --target",
        ));
    }
    found.pop().ok_or_else(not_found)
}

/// The forwards of a network on all members, with their listen addresses.
fn of_network(server: &ServerCore, query: &RequestQuery, name: &str) -> Result<Vec<(IpAddr, Object)>, ApiError> {
    let store = server.replica.store();
    let network = visible_network(server, query, name)?.key;
    let with_address = |forward: Object| {
        let (of, listen) = NetworkForward::split(&forward.key)?;
        (of == network.name && forward.key.project == network.project).then_some((listen, forward))
    };
    Ok(store.list(NetworkForward::KIND).map_err(store_failed)?.into_iter().filter_map(with_address).collect())
}

/// The network, unless the project of the request may not see it.
fn visible_network(server: &ServerCore, query: &RequestQuery, name: &str) -> Result<Object, ApiError> {
    let (store, path) = (server.replica.store(), ObjectPath::new(&Network, query.project(), name));
    require_visible(&store, &path, Provenance::Managed)?;
    path.object(&store)
}

fn shown(forward: &Object, listen: IpAddr, is_clustered: bool) -> Value {
    let mut fields = view::editable(&view::show(&NetworkForward, forward, None, &view::Usage::default()));
    let location = forward.key.location.as_ref().filter(|_| is_clustered).map_or("none", |member| member.as_str());
    fields.insert("listen_address".to_owned(), listen.to_string().into());
    fields.insert("location".to_owned(), location.into());
    fields.into()
}

fn address(text: &str) -> Result<IpAddr, ApiError> {
    text.parse().map_err(|_| ApiError::bad_request(format!("Invalid listen address {text:?}")))
}

fn not_found() -> ApiError {
    ApiError::not_found("Network forward not found")
}
