//! The static addresses of instances. Two instances of one member cannot have the same one on the same network.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde::Deserialize as _;

use super::effective::{self, is_instance};
use crate::change::PlannedChange;
use crate::overlay::Overlay;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::{Instance, InstanceSpec, expanded};
use seedbed_kinds::network::Network;
use seedbed_kinds::profile::Profile;
use seedbed_model::{
    ApplyMode, Change, ClusterState, Code, CollectMap as _, Config, Declared, Finding, Key, MemberName, Object, Phase,
    Put, ReadSet, Spec, suggest,
};

const HWADDR: &str = "hwaddr";

/// The keys of an interface that hold an address.
const KEYS: [&str; 3] = [HWADDR, "ipv4.address", "ipv6.address"];

/// A network, and an address on it in one spelling.
type Claim<'a> = (&'a str, String);

fn claim<'a>(device: &'a Config, key: &str) -> Option<Claim<'a>> {
    let text = device.value(key).filter(|_| device.value("type") == Some("nic"))?;
    let address = if key == HWADDR { text.to_ascii_lowercase() } else { text.parse::<IpAddr>().ok()?.to_string() };
    Some((device.value("network").or(device.value("parent"))?, address))
}

fn claims(spec: &InstanceSpec) -> Vec<Claim<'_>> {
    spec.devices.values().flat_map(|device| KEYS.iter().filter_map(|key| claim(device, key))).collect()
}

/// The addresses in the devices of an instance itself, as `validate` compares them.
fn reserved(spec: &Spec) -> Vec<(String, String)> {
    let devices = spec.0.get("devices").and_then(|devices| BTreeMap::<String, Config>::deserialize(devices).ok());
    in_devices(devices.unwrap_or_default())
}

/// An address in a device of an instance itself.
pub struct DeviceAddress {
    pub device: String,
    pub key: &'static str,
    pub value: String,
}

/// The addresses of an instance that these changes give to another one on its member.
pub fn wanted_by_others<'a>(instance: &Object, puts: impl Iterator<Item = &'a Put>) -> Vec<DeviceAddress> {
    let is_beside = |put: &&Put| put.placements.keys().any(|member| instance.placements.contains_key(member));
    let others = puts.filter(|put| is_instance(&put.key) && put.key != instance.key).filter(is_beside);
    let wanted: Vec<(String, String)> = others.flat_map(|put| reserved(&put.spec)).collect();
    let devices =
        instance.spec.0.get("devices").and_then(|devices| BTreeMap::<String, Config>::deserialize(devices).ok());
    let mut found = Vec::new();
    for (name, device) in devices.unwrap_or_default() {
        for key in KEYS {
            if claim(&device, key).is_some_and(|(network, address)| wanted.contains(&(network.to_owned(), address))) {
                let value = device.value(key).unwrap_or_default().to_owned();
                found.push(DeviceAddress { device: name.clone(), key, value });
            }
        }
    }
    found
}

/// The devices of a stored instance, with those of its profiles.
pub fn all_devices(instance: &Object, state: &ClusterState) -> BTreeMap<String, Config> {
    instance.spec.read().map(|spec| expanded(&instance.key, &spec, state).devices).unwrap_or_default()
}

fn in_devices(devices: BTreeMap<String, Config>) -> Vec<(String, String)> {
    let of_device = |device: Config| {
        let claims = KEYS.iter().filter_map(|key| claim(&device, key));
        claims.map(|(network, address)| (network.to_owned(), address)).collect::<Vec<_>>()
    };
    devices.into_values().flat_map(of_device).collect()
}

/// Adds the users of the networks on which a declared instance may get an address, or take one to another member.
pub fn read(reads: &mut ReadSet, key: &Key, declared: &Declared, stored: Option<&Object>) {
    if !is_instance(key) {
        return;
    }
    let stays = |it: &&Object| declared.members.keys().all(|to| to.is_every() || it.assigned().any(|(on, _)| on == to));
    let held = stored.filter(stays).map(|it| reserved(&it.spec));
    let mut wanted = reserved(&declared.spec);
    wanted.extend(stored.filter(|_| held.is_none()).into_iter().flat_map(|it| reserved(&it.spec)));
    wanted.retain(|it| held.as_ref().is_none_or(|held| !held.contains(it)));
    reads.referring.extend(wanted.into_iter().map(|(network, _)| (Network::KIND.into(), network)));
}

/// Adds what [`duplicates`] reads.
pub fn read_neighbours(reads: &mut ReadSet, instance: &Object, known: &ClusterState) {
    let own = in_devices(all_devices(instance, known));
    let has_one = |profile: &&Object| reserved(&profile.spec).iter().any(|it| own.contains(it));
    reads
        .referring
        .extend(known.of_kind(Profile::KIND).filter(has_one).map(|it| (it.key.kind.clone(), it.key.name.clone())));
    reads.referring.extend(own.into_iter().map(|(network, _)| (Network::KIND.into(), network)));
}

/// A warning for each address that another instance has on the same member. That one is not named: it may be in a project that
/// the caller cannot see.
pub fn duplicates(instance: &Object, state: &ClusterState) -> Vec<String> {
    let (key, of) = (&instance.key, |it: &Object| in_devices(all_devices(it, state)));
    let taken: Vec<_> = neighbours(instance, state).flat_map(of).collect();
    let warning = |(network, address): (String, String)| {
        format!(
            "{key} has the address {address} of another instance on `{network}`; change it before both run: {}",
            suggest!("config device set {} DEVICE KEY=VALUE {}", key.name, key.project.option_words())
        )
    };
    of(instance).into_iter().filter(|it| taken.contains(it)).map(warning).collect()
}

/// The other instances on the member of an instance.
fn neighbours<'a>(instance: &'a Object, state: &'a ClusterState) -> impl Iterator<Item = &'a Object> {
    state.of_kind(Instance::KIND).filter(|other| {
        other.key != instance.key && other.assigned().any(|(member, _)| instance.placements.contains_key(member))
    })
}

/// An error for each instance that gets an address which another one keeps on the same member.
pub fn clashes(changes: &[(PlannedChange, Change)], state: &ClusterState) -> Vec<Finding> {
    type Reservation = (MemberName, (String, String));
    let on = |member: Option<&MemberName>, spec: &Spec| -> Vec<Reservation> {
        member.into_iter().flat_map(|member| reserved(spec).into_iter().map(|it| (member.clone(), it))).collect()
    };
    let of_stored = |it: &Object| on(it.assigned().next().map(|(member, _)| member), &it.spec);
    let mut holders: BTreeMap<Reservation, &Key> = BTreeMap::new();
    let mut gained = Vec::new();
    for (planned, change) in changes.iter().filter(|(planned, _)| is_instance(&planned.key)) {
        let Change::Put(put) = change else { continue };
        // One that returns with its kept data is only assumed to be stored.
        let before = state
            .get(&put.key)
            .filter(|_| planned.kept_data().is_none() || planned.is_rebuild())
            .map(of_stored)
            .unwrap_or_default();
        for reservation in on(put.placements.keys().next(), &put.spec) {
            match before.contains(&reservation) {
                true => drop(holders.insert(reservation, &put.key)),
                false => gained.push((planned, reservation)),
            }
        }
    }
    if gained.is_empty() {
        return Vec::new();
    }
    let changed: BTreeSet<&Key> = changes.iter().map(|(planned, _)| &planned.key).collect();
    for other in state.of_kind(Instance::KIND).filter(|it| it.phase != Phase::Deleting && !changed.contains(&it.key)) {
        holders.extend(of_stored(other).into_iter().map(|it| (it, &other.key)));
    }
    let mut errors = Vec::new();
    for (planned, reservation) in gained {
        let holder = *holders.entry(reservation.clone()).or_insert(&planned.key);
        if *holder != planned.key {
            let (member, (network, address)) = reservation;
            let text = format!("{} cannot have {address} on `{network}`: {holder} has it on {member}", planned.key);
            let error = Code::AddressClash.error(text).helping("give one of them another address");
            let is_merged = state.get(holder).is_some_and(|it| it.management.apply == ApplyMode::Merge);
            let note = format!("{holder} has `apply: merge`, so it keeps an address that its declaration leaves out");
            let error = if is_merged { error.noting(note) } else { error };
            errors.push(Finding { place: planned.at.clone(), ..error });
        }
    }
    errors
}

/// A warning for each MAC address that the changes give to several instances of one member through a profile. It is no error,
/// because only one of them may be meant to run.
pub fn shared_by_profiles(changes: &[(PlannedChange, Change)], state: &ClusterState) -> Vec<Finding> {
    let puts =
        changes.iter().filter_map(|(_, it)| if let Change::Put(put) = it { Some((&put.key, put)) } else { None });
    let puts: BTreeMap<&Key, &Put> = puts.collect_map();
    let has_hwaddr = |spec: &Spec| {
        spec.0
            .get("devices")
            .and_then(|it| it.as_object())
            .is_some_and(|all| all.values().any(|it| it[HWADDR].is_string()))
    };
    let declared = puts.values().filter(|put| effective::is_inherited(&put.key)).map(|put| &put.spec);
    if !state.of_kind(Profile::KIND).map(|it| &it.spec).chain(declared).any(has_hwaddr) {
        return Vec::new();
    }
    let all: Vec<&Change> = changes.iter().map(|(_, change)| change).collect();
    let after = Overlay::before_removals(state, all.iter().copied()).into_state();
    let (mut holders, mut warnings) = (BTreeMap::new(), BTreeMap::new());
    for instance in effective::reached(&all, state).iter().filter_map(|key| after.get(key)) {
        let (key, Ok(spec)) = (&instance.key, instance.spec.read::<InstanceSpec>()) else { continue };
        let member = instance.assigned().next().map(|(member, _)| member);
        let devices = expanded(key, &spec, &after).devices;
        let inherited = devices.iter().filter(|(name, _)| !spec.devices.contains_key(*name));
        for (network, address) in inherited.filter_map(|(_, device)| claim(device, HWADDR)) {
            let first = *holders.entry((member, network.to_owned(), address.clone())).or_insert(key);
            if first != key {
                let text = format!("{first} and {key} inherit the same MAC address {address} on `{network}`");
                warnings.entry(address).or_insert(text);
            }
        }
    }
    let help = "remove `hwaddr` from the profile, or run only one of them at a time";
    warnings.into_values().map(|text| Code::AddressClash.warning(text).helping(help)).collect()
}

/// Whether a snapshot has an address that its instance does not have now.
pub fn has_earlier_address(instance: &InstanceSpec) -> bool {
    let present = claims(instance);
    instance.snapshots.values().any(|it| claims(&it.instance).iter().any(|earlier| !present.contains(earlier)))
}

/// Replaces each address of `restored` that another instance has taken. The interface keeps its `present` address on that
/// network, or gets a dynamic one.
pub fn avoid_taken(restored: &mut InstanceSpec, (stored, present): (&Object, &InstanceSpec), state: &ClusterState) {
    let neighbours: Vec<InstanceSpec> = neighbours(stored, state).filter_map(|it| it.spec.read().ok()).collect();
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
