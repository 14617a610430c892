//! Listen addresses: their configuration keys, and ports that are opened before their addresses are stored.

use tokio::sync::MutexGuard;

use super::configuration::configuration;
use crate::error::store_failed;
use crate::peers::address_change::AddressChange;
use crate::replica::Replica;
use crate::server::ServerCore;
use seedbed_api::ApiError;
use seedbed_model::{Config, Key, MemberName, address_covers, split_address, with_port};

/// The key for the address that a member listens on for clients.
pub const HTTPS_ADDRESS: &str = "core.https_address";
/// The key for the address that a member serves metrics on.
pub const METRICS_ADDRESS: &str = "core.metrics_address";
/// The key for the address that the other members connect to.
pub const CLUSTER_ADDRESS: &str = "cluster.https_address";

/// The listen addresses in a member's own configuration.
pub fn listen_keys(own: &Config) -> Config {
    let set = |key| own.value(key).map(|value| (key, value));
    [HTTPS_ADDRESS, CLUSTER_ADDRESS, METRICS_ADDRESS].into_iter().filter_map(set).collect()
}

/// Listens on the addresses that a member's own keys name, for clients, its cluster and metrics, and nowhere else.
///
/// # Errors
/// The address that cannot be listened on, and why; the ports are as they were before then.
pub async fn listen_on(server: &ServerCore, own: &Config) -> Result<(), ApiError> {
    server.listeners.set(&listen_keys_now(server, own)).await
}

/// Where this member listens when the database says `own`. A copy for inspection listens nowhere.
fn listen_keys_now(server: &ServerCore, own: &Config) -> Config {
    if server.peers.is_isolated || listen_keys(own).is_empty() {
        return Config::default();
    }
    own_change(server).map_or_else(|| own.clone(), |change| moved(own, &change.from, &change.to))
}

/// The change of this member's own address, if the database does not have it yet.
pub fn own_change(server: &ServerCore) -> Option<AddressChange> {
    let changes = server.peers.address_changes.borrow();
    changes.iter().find(|change| change.certificate == server.credentials.server().certificate).cloned()
}

/// A member's own keys at its new address. Other ports on its old host move along.
pub fn moved(own: &Config, from: &str, to: &str) -> Config {
    let old_host = split_address(from).map(|(host, _)| host);
    let new_host = to.rsplit_once(':').map_or(to, |(host, _)| host);
    let mut new = own.clone();
    for (key, value) in listen_keys(own).0 {
        let value = match split_address(&value).filter(|(host, _)| Some(*host) == old_host) {
            None => continue,
            Some(_) if key == HTTPS_ADDRESS && with_port(&value) == from => to.to_owned(),
            Some((_, Some(port))) => format!("{new_host}:{port}"),
            Some((_, None)) => new_host.to_owned(),
        };
        new.insert(key, value);
    }
    new.insert(CLUSTER_ADDRESS.to_owned(), to.to_owned());
    new
}

/// Refuses a listen address that would make a member unreachable for the others, unless it has a
/// `cluster.https_address` for them.
pub fn check_listen_address(replica: &Replica, member: &MemberName, new: Option<&str>) -> Result<(), ApiError> {
    if !replica.is_clustered()? {
        return Ok(());
    }
    let known = replica.member(member)?.spec.text("address").to_owned();
    if configuration(replica, member)?.value(CLUSTER_ADDRESS).is_some() {
        return Ok(());
    }
    if new.is_some_and(|new| address_covers(new, &known)) {
        return Ok(());
    }
    Err(ApiError::bad_request(format!(
        "core.https_address of {member} must keep {known} reachable, because the other members know it there: use that \
         address, or all addresses with the same port"
    )))
}

/// Ports of this member that were opened before their addresses are stored, so that an address that is in use makes the
/// whole request fail. It holds a lock, so that ports change one request at a time.
pub struct MovedPorts<'a> {
    server: &'a ServerCore,
    before: Config,
    _lock: MutexGuard<'a, ()>,
}

impl<'a> MovedPorts<'a> {
    /// Listens on the addresses of `wanted`; `before` has those that were listened on.
    ///
    /// # Errors
    /// The address that cannot be listened on, and why.
    pub async fn open(server: &'a ServerCore, before: Config, wanted: &Config) -> Result<Self, ApiError> {
        let lock = server.ports.lock().await;
        listen_on(server, wanted).await?;
        Ok(Self { server, before, _lock: lock })
    }

    /// The same for the addresses that a manifest declares for this member. `None` when it declares none, or those that
    /// are listened on.
    ///
    /// # Errors
    /// An address that cannot be listened on, or under which other members would not find this one.
    pub async fn open_declared(server: &'a ServerCore, declared: Option<&Config>) -> Result<Option<Self>, ApiError> {
        let Some(declared) = declared else { return Ok(None) };
        let lock = server.ports.lock().await;
        let node = server.replica.node();
        let stored = node.store.get(&Key::server()).map_err(store_failed)?;
        let own = stored.and_then(|object| object.placements.get(&node.name).map(|own| own.config.clone()));
        let before = listen_keys(&own.unwrap_or_default());
        let wanted = before.overlaid(&listen_keys(declared));
        if before == wanted {
            return Ok(None);
        }
        check_listen_address(&server.replica, &node.name, wanted.value(HTTPS_ADDRESS))?;
        listen_on(server, &wanted).await?;
        Ok(Some(Self { server, before, _lock: lock }))
    }

    /// Listens on other addresses instead.
    ///
    /// # Errors
    /// The address that cannot be listened on, and why.
    pub async fn change(&self, wanted: &Config) -> Result<(), ApiError> {
        listen_on(self.server, wanted).await
    }

    /// Listens as before when the addresses were not stored. Gives the outcome of storing them.
    ///
    /// # Errors
    /// That of the outcome, and a port that cannot be opened again.
    pub async fn finish<T>(moved: Option<Self>, outcome: Result<T, ApiError>) -> Result<T, ApiError> {
        if let (Err(_), Some(moved)) = (&outcome, moved) {
            listen_on(moved.server, &moved.before).await?;
        }
        outcome
    }
}
