//! The addresses on which proxy devices listen. Two running instances of one member cannot have the same one.

use std::collections::{BTreeMap, BTreeSet};

use super::addresses::all_devices;
use super::effective;
use crate::change::PlannedChange;
use crate::overlay::Overlay;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::{Instance, PowerState, power};
use seedbed_model::{Change, ClusterState, Code, Config, Finding, Key, MemberName, Object, Phase, Spec};

/// A `listen` of a proxy on the host.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Listener {
    member: Option<MemberName>,
    address: String,
}

fn listeners(instance: &Object, state: &ClusterState) -> BTreeSet<Listener> {
    if instance.phase == Phase::Deleting || power::wanted(instance) == PowerState::Stopped {
        return BTreeSet::new();
    }
    let member = instance.assigned().next().map(|(member, _)| member.clone());
    let of_device = |device: &Config| {
        let is_on_host =
            device.value("type") == Some("proxy") && device.value("bind").is_none_or(|side| side == "host");
        Some(Listener { member: member.clone(), address: device.value("listen").filter(|_| is_on_host)?.to_owned() })
    };
    all_devices(instance, state).values().filter_map(of_device).collect()
}

fn has_proxy(spec: &Spec) -> bool {
    let devices = spec.0.get("devices").and_then(|devices| devices.as_object());
    devices.is_some_and(|devices| devices.values().any(|device| device["type"] == "proxy"))
}

/// An error for each instance that begins to listen where another one does after the changes.
pub fn clashes(changes: &[(PlannedChange, Change)], state: &ClusterState) -> Vec<Finding> {
    let is_put_with_proxy =
        |(_, change): &(PlannedChange, Change)| matches!(change, Change::Put(put) if has_proxy(&put.spec));
    if !changes.iter().any(is_put_with_proxy) && !state.objects.values().any(|object| has_proxy(&object.spec)) {
        return Vec::new();
    }
    let all: Vec<&Change> = changes.iter().map(|(_, change)| change).collect();
    let deleted = all.iter().filter_map(|change| if let Change::Delete { key } = change { Some(key) } else { None });
    let deleted: BTreeSet<&Key> = deleted.collect();
    let after = Overlay::before_removals(state, all.iter().copied()).into_state();
    let planned: BTreeMap<&Key, &PlannedChange> = changes.iter().map(|(planned, _)| (&planned.key, planned)).collect();
    let reached = effective::reached(&all, state);
    let mut holders: BTreeMap<Listener, &Key> = BTreeMap::new();
    let mut gained = Vec::new();
    for instance in after.of_kind(Instance::KIND).filter(|instance| !deleted.contains(&instance.key)) {
        let key = &instance.key;
        let may_gain = reached.contains(key) || planned.contains_key(key);
        let held = state.get(key).map(|stored| listeners(stored, state)).unwrap_or_default();
        for listener in listeners(instance, &after) {
            if may_gain && !held.contains(&listener) {
                gained.push((key, listener));
            } else {
                holders.insert(listener, key);
            }
        }
    }
    let mut errors = Vec::new();
    for (key, listener) in gained {
        let holder = *holders.entry(listener.clone()).or_insert(key);
        if holder != key {
            let text = format!("{key} cannot listen on {}: {holder} listens there", listener.address);
            let error = Code::AddressClash.error(text).helping("give one of the proxy devices another `listen`");
            errors.push(Finding { place: planned.get(key).and_then(|planned| planned.at.clone()), ..error });
        }
    }
    errors
}
