//! Changes that a server refuses because of what an instance has together with its profiles.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::net::IpAddr;

use super::id_maps::{SharedVolumes, mapped_volumes};
use super::reached::{ReachedInstance, ReachedInstances, is_started, whole};
use super::roots;
use crate::restarts::stopped_for;
use crate::snapshot::ServerSnapshot;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::network::Network;
use seedbed_kinds::project::Project;
use seedbed_model::{Change, ClusterState, Code, Config, Finding, Key, MemberName, Object, ProjectName, read_bool};
use seedbed_plan::{Plan, PlannedChange};

/// The key with which a server refuses to start an instance.
const START_PROTECTION: &str = "security.protection.start";
const HWADDR: &str = "hwaddr";

/// The findings for all instances that a plan reaches. `writes` are those of the plan.
pub fn of_instances(
    plan: &Plan,
    writes: &BTreeMap<Key, Change>,
    state: &ClusterState,
    snapshot: &ServerSnapshot,
) -> Vec<Finding> {
    let mut findings: Vec<Finding> = plan.changes.iter().filter_map(|change| ephemeral_user(change, state)).collect();
    let Some(reached) = ReachedInstances::of(plan, writes, state) else { return findings };
    let after: &ClusterState = &reached.after;
    let holders = OnceCell::new();
    let shared = OnceCell::new();
    let unmountable = |instance: &Object| {
        if mapped_volumes(instance, after).is_empty() {
            return None;
        }
        shared.get_or_init(|| SharedVolumes::of(&reached.planned, state, after, snapshot)).refusal(&instance.key)
    };
    findings.extend(reached.findings(|instance| {
        let of_root = |stored| roots::refusal(instance.change, (stored, state), (instance.after, after));
        instance
            .stored
            .and_then(of_root)
            .or_else(|| protected_start(instance.change?, (instance.stored, instance.after?), after))
            .or_else(|| taken_address(instance, (state, after), &holders))
            .or_else(|| unmountable(instance.after?))
    }));
    findings
}

/// The errors among them that need no server, for a plan against a base.
pub(super) fn taken_addresses(plan: &Plan, writes: &BTreeMap<Key, Change>, state: &ClusterState) -> Vec<Finding> {
    let Some(reached) = ReachedInstances::of(plan, writes, state) else { return Vec::new() };
    let holders = OnceCell::new();
    reached.findings(|instance| taken_address(instance, (state, &reached.after), &holders))
}

fn taken_address(
    instance: &ReachedInstance<'_>,
    (before, after): (&ClusterState, &ClusterState),
    holders: &OnceCell<BTreeMap<StaticAddress, Vec<Key>>>,
) -> Option<Finding> {
    let held = instance.stored.map(|stored| addresses(stored, before)).unwrap_or_default();
    let mut new = addresses(instance.after?, after).into_iter().filter(|address| !held.contains(address));
    new.find_map(|address| clash(instance.key, &address, holders.get_or_init(|| address_holders(after))))
}

/// A static IP or MAC address on a managed network. Each member has a bridge of its own.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct StaticAddress {
    member: Option<MemberName>,
    network: Key,
    vlan: Option<String>,
    pub address: String,
}

pub fn addresses(instance: &Object, state: &ClusterState) -> Vec<StaticAddress> {
    let features = |project: &ProjectName| Some(state.get(&Project::key(project.as_str()))?.spec.config());
    let of_device = |device: &Config, key: &str| {
        let network = Key::in_project(Network::KIND, &instance.key.project, device.value("network")?);
        let (network, text) = (seedbed_kinds::effective_key(&network, features), device.value(key)?);
        let address = match key {
            // A server does not compare the MAC addresses on other networks, such as one of the type `macvlan`.
            HWADDR => {
                state.get(&network).filter(|it| it.spec.text("type") == "bridge").map(|_| text.to_ascii_lowercase())?
            }
            _ => text.parse::<IpAddr>().ok()?.to_string(),
        };
        Some(StaticAddress {
            member: instance.assigned().next().map(|(member, _)| member.clone()),
            network,
            vlan: device.value("vlan").map(str::to_owned),
            address,
        })
    };
    let devices = whole(instance, state).devices;
    devices
        .values()
        .flat_map(|device| ["ipv4.address", "ipv6.address", HWADDR].map(|key| of_device(device, key)))
        .flatten()
        .collect()
}

fn address_holders(state: &ClusterState) -> BTreeMap<StaticAddress, Vec<Key>> {
    let mut holders: BTreeMap<StaticAddress, Vec<Key>> = BTreeMap::new();
    for instance in state.of_kind(Instance::KIND) {
        addresses(instance, state).into_iter().for_each(|it| holders.entry(it).or_default().push(instance.key.clone()));
    }
    holders
}

fn clash(key: &Key, address: &StaticAddress, holders: &BTreeMap<StaticAddress, Vec<Key>>) -> Option<Finding> {
    let other = holders.get(address)?.iter().find(|other| *other != key)?;
    let text = format!("{key} cannot have the address {} on {}: {other} has it too", address.address, address.network);
    Some(Code::AddressClash.error(text).helping("give one of them another address"))
}

fn protected_start(
    change: &PlannedChange,
    (stored, instance): (Option<&Object>, &Object),
    after: &ClusterState,
) -> Option<Finding> {
    let starts = is_started(change, stored, instance);
    (starts && whole(instance, after).config.value(START_PROTECTION).and_then(read_bool) == Some(true)).then(|| {
        Code::CannotStart
            .error(format!("{} could not start: it has `{START_PROTECTION}`", change.key))
            .helping("unset that key in the instance, or in the profile that it is from")
    })
}

fn ephemeral_user(change: &PlannedChange, state: &ClusterState) -> Option<Finding> {
    let user =
        stopped_for(change, state).into_iter().find(|it| it.spec.0.get("ephemeral").is_some_and(|it| it == true))?;
    let text = format!(
        "{}: {} would be stopped for it, and the server deletes an ephemeral instance when it stops",
        change.key, user.key
    );
    let finding = Code::NotAppliedToLxd.error(text).helping(format!("apply {} without `ephemeral` first", user.key));
    Some(Finding { place: change.at.clone(), ..finding })
}
