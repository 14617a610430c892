//! The IPv4 addresses that a guest leases from the DHCP server of its bridge. Pure.
//!
//! No server tells a running guest that its lease is outdated, so it keeps the address until it renews the lease.
//! LXD and Incus do announce a new IPv6 prefix, and restart the link for a new IPv6 address.

use std::collections::BTreeMap;

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::instance::{effective, expanded};
use seedbed_model::{ClusterState, FieldPath, Key, Spec};

const ADDRESS: &str = "ipv4.address";

/// What decides the lease of one interface.
#[derive(Serialize)]
struct LeaseTerms {
    bridge: Key,
    /// The address of the bridge, with the length of its prefix.
    gateway: String,
    fixed_address: Option<String>,
}

/// The digests of the terms of an instance of a Seedbed cluster, once an apply has changed those while it ran. Its member compares
/// the [mark](Self::mark) with the one that the instance was started with.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LeaseDigests {
    /// Before the first such apply.
    first: String,
    /// After the last one.
    last: String,
}

impl LeaseDigests {
    /// The field of a spec.
    pub const FIELD: &str = "leases";

    /// Whether no apply has changed the terms.
    pub fn is_empty(&self) -> bool {
        self.first.is_empty()
    }

    /// Empty for the first terms, so that an instance which has kept its lease needs no restart when they return.
    pub fn mark(&self) -> String {
        if self.first == self.last { String::new() } else { self.last.clone() }
    }

    /// Records in the spec of an instance that its terms change.
    pub fn record(spec: &mut Spec, instance: &Key, before: &ClusterState, after: &ClusterState) {
        let stored = spec.0.get(Self::FIELD).and_then(|value| Self::deserialize(value).ok());
        let first = stored.map_or_else(|| digest(instance, before), |stored| stored.first);
        spec.0.insert(Self::FIELD.to_owned(), json!(Self { first, last: digest(instance, after) }));
    }
}

fn digest(instance: &Key, state: &ClusterState) -> String {
    HEXLOWER.encode(&Sha256::digest(json!(terms(instance, state)).to_string())[..8])
}

/// Whether an instance that runs on from `before` to `after` is left with an outdated address or gateway.
pub fn outdates_lease(instance: &Key, before: &ClusterState, after: &ClusterState) -> bool {
    let later = terms(instance, after);
    terms(instance, before).iter().any(|(device, old)| {
        // On another bridge it is a new interface.
        let Some(new) = later.get(device).filter(|new| new.bridge == old.bridge) else { return false };
        new.gateway != old.gateway || new.fixed_address.is_some() && new.fixed_address != old.fixed_address
    })
}

/// Whether a change of this path, in an instance, a profile or a network, may outdate a lease.
pub fn concerns_lease(path: &FieldPath) -> bool {
    path.name() == ADDRESS || path.field() == "profiles"
}

/// The terms of each interface that is on a managed bridge with a subnet, by the name of its device.
fn terms(instance: &Key, state: &ClusterState) -> BTreeMap<String, LeaseTerms> {
    let Some(spec) = state.get(instance).and_then(|stored| stored.spec.read().ok()) else { return BTreeMap::new() };
    let mut all = BTreeMap::new();
    for (name, device) in expanded(instance, &spec, state).devices {
        if !super::interfaces::is_nic(&device) || !super::interfaces::is_bridged(&device) {
            continue;
        }
        let Some(network) = device.value("network").or(device.value("parent")) else { continue };
        let bridge = effective(&Key::in_project("network", &instance.project, network), state);
        let config = state.get(&bridge).map(|stored| stored.spec.config()).unwrap_or_default();
        let Some(gateway) = config.value(ADDRESS).filter(|address| address.contains('/')) else { continue };
        let fixed_address = device.value(ADDRESS).filter(|address| *address != "none").map(str::to_owned);
        all.insert(name, LeaseTerms { bridge, gateway: gateway.to_owned(), fixed_address });
    }
    all
}
