//! The static addresses of instances. Two instances of one member cannot have the same one on the same network.

use std::net::IpAddr;

use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::{Instance, InstanceSpec};
use seedbed_model::{ClusterState, Config, Object};

/// The keys of an interface that hold an address.
const KEYS: [&str; 3] = ["hwaddr", "ipv4.address", "ipv6.address"];

/// A network, and an address on it in one spelling.
type Claim<'a> = (&'a str, String);

fn claim<'a>(device: &'a Config, key: &str) -> Option<Claim<'a>> {
    let text = device.value(key).filter(|_| device.value("type") == Some("nic"))?;
    let address = if key == "hwaddr" { text.to_ascii_lowercase() } else { text.parse::<IpAddr>().ok()?.to_string() };
    Some((device.value("network").or(device.value("parent"))?, address))
}

fn claims(spec: &InstanceSpec) -> Vec<Claim<'_>> {
    spec.devices.values().flat_map(|device| KEYS.iter().filter_map(|key| claim(device, key))).collect()
}

/// Whether a snapshot has an address that its instance does not have now.
pub fn has_earlier_address(instance: &InstanceSpec) -> bool {
    let present = claims(instance);
    instance.snapshots.values().any(|it| claims(&it.instance).iter().any(|earlier| !present.contains(earlier)))
}

/// Replaces each address of `restored` that another instance has taken. The interface keeps its `present` address on that
/// network, or gets a dynamic one.
pub fn avoid_taken(restored: &mut InstanceSpec, (stored, present): (&Object, &InstanceSpec), state: &ClusterState) {
    let is_neighbour = |other: &&Object| {
        other.key != stored.key && other.assigned().any(|(member, _)| stored.placements.contains_key(member))
    };
    let neighbours: Vec<InstanceSpec> =
        state.of_kind(Instance::KIND).filter(is_neighbour).filter_map(|it| it.spec.read().ok()).collect();
    let own = claims(present);
    let taken: Vec<Claim<'_>> = neighbours.iter().flat_map(claims).filter(|it| !own.contains(it)).collect();
    for (name, device) in &mut restored.devices {
        for key in KEYS {
            let Some((network, _)) = claim(device, key).filter(|it| taken.contains(it)) else { continue };
            let kept = present.devices.get(name).and_then(|now| claim(now, key)).filter(|(it, _)| *it == network);
            match kept {
                Some((_, address)) => device.insert(key.to_owned(), address),
                None => device.remove(key),
            };
        }
    }
}

/// A warning for each address of a snapshot that the restored instance has not got.
pub fn not_restored(snapshot: &InstanceSpec, restored: &InstanceSpec) -> Vec<String> {
    let mut warnings = Vec::new();
    for (name, device) in &snapshot.devices {
        for (key, earlier) in KEYS.into_iter().filter_map(|key| Some((key, device.value(key)?))) {
            let now = restored.devices.get(name).and_then(|now| now.value(key));
            if now != Some(earlier) {
                let result = now.map_or("is unset".to_owned(), |now| format!("stays {now}"));
                warnings.push(format!("devices.{name}.{key} {result}, because another instance has {earlier} now"));
            }
        }
    }
    warnings
}
