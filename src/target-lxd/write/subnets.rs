//! Subnets that change. A server starts no bridge on the subnet of another, and takes no address of an interface or a forward outside
//! of its bridge's subnet. So those release their addresses first, and then bridges the subnets that others get.

use std::collections::BTreeMap;

use super::order::rules::{SUBNET_KEYS, TARGET_ADDRESS, address_fault, stray_targets, subnets};
use seedbed_kinds::Resource as _;
use seedbed_kinds::network::{Cidr, Network};
use seedbed_kinds::network_forward::NetworkForward;
use seedbed_model::{ClusterState, Config, Key, Object, Spec};
use seedbed_plan::{Action, Plan};

/// The bridges that a plan changes or deletes.
#[derive(Default)]
pub struct SubnetChanges {
    /// The keys with which each one releases its subnets, by its key in the plan.
    released: BTreeMap<Key, Config>,
    /// The configurations that each one has on its way, by its stored name.
    later: BTreeMap<String, Vec<Config>>,
}

impl SubnetChanges {
    /// `after` is the state before the deletions.
    pub fn of(plan: &Plan, state: &ClusterState, after: &ClusterState) -> Self {
        let is_bridge = |network: &&Object| network.spec.text("type") == "bridge";
        let changes = || plan.changes.iter().filter(|change| change.key.kind.as_str() == Network::KIND);
        let mut gained: Vec<(&Key, Cidr)> = Vec::new();
        for change in changes().filter(|change| change.action != Action::Delete) {
            let old = state.get(&change.stored_key()).map(|stored| stored.spec.config()).unwrap_or_default();
            let new = after.get(&change.key).filter(is_bridge).map(|bridge| bridge.spec.config()).unwrap_or_default();
            gained.extend(
                subnets(&new)
                    .filter(|subnet| subnets(&old).all(|held| held != *subnet))
                    .map(|subnet| (&change.key, subnet)),
            );
        }
        let mut found = Self::default();
        for (position, change) in changes().enumerate() {
            let Some(stored) = state.get(&change.stored_key()).filter(is_bridge) else { continue };
            let old = stored.spec.config();
            let new =
                after.get(&change.key).filter(|_| change.action != Action::Delete).map(|bridge| bridge.spec.config());
            let mut released = Config::default();
            for field in SUBNET_KEYS {
                let Some(held) = old.value(field).and_then(|subnet| subnet.parse::<Cidr>().ok()) else { continue };
                let is_kept = new.as_ref().is_some_and(|new| new.value(field) == old.value(field));
                if !is_kept && gained.iter().any(|(other, subnet)| **other != change.key && subnet.overlaps(held)) {
                    released.insert(field.to_owned(), placeholder(stored, field, position, state));
                }
            }
            found.later.insert(stored.key.name.clone(), new.into_iter().chain([old.overlaid(&released)]).collect());
            found.released.insert(change.key.clone(), released);
        }
        found
    }

    /// The spec that a bridge or a forward gets first, if it has to release something. `key` is its key in the plan.
    pub fn released(&self, key: &Key, stored: &Object) -> Option<Spec> {
        let Some(keys) = self.released.get(key).filter(|keys| !keys.is_empty()) else {
            return self.without_targets(stored);
        };
        let mut spec = stored.spec.clone();
        spec.set_config(&spec.config().overlaid(keys));
        Some(spec)
    }

    /// A forward without its targets, if it has to release them before its bridge changes.
    fn without_targets(&self, forward: &Object) -> Option<Spec> {
        let (bridge, _) = crate::paths::names(&forward.key);
        let mut later = self.later.get(bridge).filter(|_| forward.key.kind.as_str() == NetworkForward::KIND)?.iter();
        later.any(|config| !stray_targets(forward, config).is_empty()).then(|| {
            let mut spec = forward.spec.clone();
            spec.0.remove("ports");
            seedbed_kinds::secrets::take(&mut spec, TARGET_ADDRESS);
            spec
        })
    }

    /// Whether an interface has to release an address before its bridge changes.
    pub fn displace(&self, bridge: &str, address: &str) -> bool {
        let field = SUBNET_KEYS[usize::from(address.contains(':'))];
        let device = Config::from([(field, address)]);
        self.later.get(bridge).into_iter().flatten().any(|config| address_fault(&device, field, config).is_some())
    }
}

/// What a bridge has in place of a released subnet. One with forwards needs a subnet, and gets one that is reserved for benchmarks.
fn placeholder(bridge: &Object, field: &str, position: usize, state: &ClusterState) -> String {
    if !state.of_kind(NetworkForward::KIND).any(|forward| crate::paths::names(&forward.key).0 == bridge.key.name) {
        return "none".to_owned();
    }
    let (high, low) = (255 - position / 16 % 256, position % 16 * 16 + 1);
    if field == SUBNET_KEYS[0] { format!("198.19.{high}.{low}/28") } else { format!("2001:2:0:{position:x}::1/64") }
}
