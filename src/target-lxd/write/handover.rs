//! Addresses and interfaces that change hands. A server checks a new one against all that it has stored, so the old one has to go
//! in an earlier write.

use std::collections::BTreeMap;

use seedbed_kinds::instance::{Expanded, expanded};
use seedbed_model::{ClusterState, Config, Key, Spec};
use seedbed_plan::effective;

/// The keys of an interface whose values no other on its network may have.
const ADDRESSES: [&str; 3] = ["ipv4.address", "ipv6.address", "hwaddr"];

pub type DeviceMap = BTreeMap<String, Config>;

/// An address on a network.
type HeldAddress<'a> = (&'a str, &'a str);

/// The devices of an instance or a profile before and after its change. Those of an instance include the inherited ones.
pub struct DeviceChange {
    pub before: DeviceMap,
    pub after: DeviceMap,
}

/// The devices of a spec itself.
pub fn own_devices(spec: &Spec) -> DeviceMap {
    spec.read::<Expanded>().unwrap_or_default().devices
}

/// The devices that a spec gives to its object.
pub fn all_devices(key: &Key, spec: &Spec, state: &ClusterState) -> DeviceMap {
    match spec.read() {
        Ok(instance) if effective::is_instance(key) => expanded(key, &instance, state).devices,
        _ => own_devices(spec),
    }
}

impl DeviceChange {
    /// The addresses that an interface has afterwards, and did not have before.
    pub fn taken(&self) -> impl Iterator<Item = HeldAddress<'_>> {
        only_in(&self.after, &self.before).map(|(_, _, address)| address)
    }

    /// The interfaces that give up an address which `is_taken`, each without it.
    pub fn released(&self, is_taken: impl Fn(&HeldAddress<'_>) -> bool) -> DeviceMap {
        let mut released = DeviceMap::new();
        for (name, key, _) in only_in(&self.before, &self.after).filter(|(_, _, address)| is_taken(address)) {
            released.entry(name.clone()).or_insert_with(|| self.before[name].clone()).0.remove(key);
        }
        released
    }

    /// The interfaces that go while one of another name comes on the same network.
    pub fn replaced(&self) -> impl Iterator<Item = &String> {
        let comes_on = |link: &str| interfaces_only_in(&self.after, &self.before).any(|(_, other)| other == link);
        interfaces_only_in(&self.before, &self.after).filter(move |(_, link)| comes_on(link)).map(|(name, _)| name)
    }
}

/// The network of an interface; `None` for other devices.
fn link(device: &Config) -> Option<&str> {
    (device.value("type") == Some("nic"))
        .then(|| device.value("network").or(device.value("parent")).unwrap_or_default())
}

fn interfaces_only_in<'a>(one: &'a DeviceMap, other: &'a DeviceMap) -> impl Iterator<Item = (&'a String, &'a str)> {
    let all = one.iter().filter_map(|(name, device)| Some((name, link(device)?)));
    all.filter(|(name, _)| other.get(*name).and_then(link).is_none())
}

/// The addresses that an interface has in `one` and not in `other`, each with the names of the interface and the key.
fn only_in<'a>(
    one: &'a DeviceMap,
    other: &'a DeviceMap,
) -> impl Iterator<Item = (&'a String, &'static str, HeldAddress<'a>)> {
    let address = |device: &'a Config, key: &str| link(device).zip(device.value(key).filter(|it| *it != "none"));
    one.iter().flat_map(move |(name, device)| {
        let held = ADDRESSES.into_iter().filter_map(move |key| Some((name, key, address(device, key)?)));
        held.filter(move |(_, key, held)| other.get(name).and_then(|device| address(device, key)) != Some(*held))
    })
}
