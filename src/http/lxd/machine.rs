//! The routes for the runtime state of objects on one member: usage of pools, state and leases of networks.

use std::net::IpAddr;
use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, Request, State};
use axum::response::{IntoResponse as _, Response};
use futures_util::future::join_all;
use serde_json::{Value, json};

use crate::server::forwarding;
use crate::server::requests::ObjectRequest;
use crate::server::response::{ApiResponse, ApiResult};
use seedbed_api::{ApiError, paths};
use seedbed_host::{Lease, Link};
use seedbed_kinds::instance::{Instance, reserved_addresses};
use seedbed_kinds::network::Network;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::{Kind, Provenance, Resource as _, local_of};
use seedbed_model::Object;
use seedbed_service::error::store_failed;
use seedbed_service::machine::{INTERFACE_BYTES_MAX, failed};
use seedbed_service::objects::path::ObjectPath;
use seedbed_service::objects::volume::pool_usage;
use seedbed_service::peers::fanout;
use seedbed_service::projects::visibility::require_visible;
use seedbed_service::server::ServerCore;

/// How long another member may take to list its leases.
const LEASES_LIMIT: std::time::Duration = std::time::Duration::from_secs(5);

/// `GET /1.0/storage-pools/X/resources`.
pub async fn resources(parts: ObjectRequest, request: Request) -> Result<Response, ApiError> {
    on_target(&StoragePool, parts, request, usage).await
}

async fn usage(server: Arc<ServerCore>, path: ObjectPath) -> ApiResult {
    let pool = path.object(&server.replica.store())?;
    ApiResponse::of(&usage_of(&server, &pool).await?)
}

/// The usage of a pool on this member.
///
/// # Errors
/// When the pool cannot be inspected.
pub async fn usage_of(server: &ServerCore, pool: &Object) -> Result<Value, ApiError> {
    let usage = pool_usage(server, pool).await?;
    Ok(json!({
        "space": {"used": usage.used, "total": usage.total},
        "inodes": {"used": usage.inodes_used, "total": usage.inodes_total},
    }))
}

/// `GET /1.0/networks/X/state`.
pub async fn state(parts: ObjectRequest, request: Request) -> Result<Response, ApiError> {
    on_target(&Network, parts, request, link).await
}

async fn link(server: Arc<ServerCore>, path: ObjectPath) -> ApiResult {
    let (store, name) = (server.replica.store(), &path.name);
    let stored = store.get(&path.key(&store)?).map_err(store_failed)?;
    require_visible(&store, &path, if stored.is_some() { Provenance::Managed } else { Provenance::Unmanaged })?;
    let missing = || ApiError::not_found(format!("Network interface {name:?} not found"));
    // The kernel refuses longer names with another error.
    if name.len() > INTERFACE_BYTES_MAX {
        return Err(missing());
    }
    let link = server.host.network.link(name).await.map_err(failed)?;
    let link = link.ok_or_else(missing)?;
    ApiResponse::of(&link_json(&link))
}

/// `GET /1.0/networks/X/leases`: those of the member that `?target=` names, or of all members that answer.
pub async fn leases(parts: ObjectRequest, request: Request) -> Result<Response, ApiError> {
    if parts.3.target().is_some() {
        return on_target(&Network, parts, request, async |server, path| {
            ApiResponse::of(&leased(&server, &path).await?)
        })
        .await;
    }
    on_target(&Network, parts, request, leased_everywhere).await
}

async fn leased_everywhere(server: Arc<ServerCore>, path: ObjectPath) -> ApiResult {
    let mut all = leased(&server, &path).await?;
    let (name, project) = (paths::escape(&path.name), paths::escape(path.project.as_str()));
    let of_member = |member: Object| {
        let url = format!("/1.0/networks/{name}/leases?project={project}&target={}", paths::escape(&member.key.name));
        let server = &server;
        async move { fanout::get_of(server, &[member.key.name], &url, LEASES_LIMIT, async { Ok(Vec::new()) }).await }
    };
    for answers in join_all(server.replica.members()?.into_iter().map(of_member)).await {
        all.extend(answers?.into_iter().flat_map(|(_, leases)| leases.unwrap_or_default()));
    }
    ApiResponse::of(&all)
}

async fn leased(server: &ServerCore, path: &ObjectPath) -> Result<Vec<Value>, ApiError> {
    require_visible(&server.replica.store(), path, Provenance::Managed)?;
    let name = path.object(&server.replica.store())?.key.name;
    let me = server.replica.node().name.clone();
    let (fixed, mut given) = (static_leases(server, &name)?, server.host.network.leases(&name).await.map_err(failed)?);
    given.retain(|lease| fixed.iter().all(|other| other.address != lease.address));
    let all = fixed.iter().map(|lease| (lease, "static")).chain(given.iter().map(|lease| (lease, "dynamic")));
    let show = |(lease, kind): (&Lease, &str)| {
        json!({
            "hostname": lease.hostname,
            "hwaddr": lease.hwaddr,
            "address": lease.address,
            "type": kind,
            "location": me,
        })
    };
    Ok(all.map(show).collect())
}

/// The addresses that interfaces of this member's instances have on a bridge by their configuration.
fn static_leases(server: &ServerCore, bridge: &str) -> Result<Vec<Lease>, ApiError> {
    let (node, mut leases) = (server.replica.node(), Vec::new());
    for instance in node.store.list(Instance::KIND).map_err(store_failed)? {
        let local = local_of(&instance, &node.name, |key| node.store.get(key)).map_err(store_failed)?;
        for reserved in local.iter().flat_map(reserved_addresses).filter(|it| it.bridge == bridge) {
            let addresses = reserved.ipv4.map(IpAddr::from).into_iter().chain(reserved.ipv6.map(IpAddr::from));
            let (hostname, hwaddr) = (&instance.key.name, reserved.hwaddr.to_string());
            let lease = |address| Lease { hostname: hostname.clone(), hwaddr: hwaddr.clone(), address, expires: 0 };
            leases.extend(addresses.map(lease));
        }
    }
    Ok(leases)
}

/// Runs `here` on this member, or forwards the request to the member that `?target=` names.
async fn on_target<F: Future<Output = ApiResult>>(
    kind: &'static dyn Kind,
    (State(server), Extension(caller), Path(name), query): ObjectRequest,
    request: Request,
    here: impl FnOnce(Arc<ServerCore>, ObjectPath) -> F,
) -> Result<Response, ApiError> {
    caller.trusted()?;
    let Some(target) = query.target().filter(|target| *target != server.replica.node().name) else {
        return Ok(here(server, ObjectPath::new(kind, query.project(), &name)).await?.into_response());
    };
    forwarding::to_member(&server, &target, &caller, request).await
}

fn link_json(link: &Link) -> Value {
    let addresses: Vec<Value> = link
        .addresses
        .iter()
        .map(|held| {
            let text = held.cidr.to_string();
            let (address, length) = text.split_once('/').unwrap_or((&text, ""));
            let family = if address.contains(':') { "inet6" } else { "inet" };
            json!({"family": family, "address": address, "netmask": length, "scope": held.scope})
        })
        .collect();
    json!({
        "addresses": addresses,
        "counters": link.counters,
        "hwaddr": link.hwaddr.map(|hwaddr| hwaddr.to_string()).unwrap_or_default(),
        "mtu": link.mtu,
        "state": if link.up { "up" } else { "down" },
        "type": if link.kind == "loopback" { "loopback" } else { "broadcast" },
    })
}
