//! Changes that a server refuses because of what an instance has together with its profiles.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::mapping::instance::STATE;
use crate::moves::MoveTarget;
use crate::restarts::stopped_for;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::{Expanded, Instance, PowerState, expanded, power};
use seedbed_kinds::network::Network;
use seedbed_kinds::project::Project;
use seedbed_model::{
    Change, ClusterState, Code, CollectMap as _, Config, Finding, Key, MemberName, Object, ProjectName, read_bool,
};
use seedbed_plan::{Action, Overlay, Plan, PlannedChange, effective};

/// The key with which a server refuses to start an instance.
const START_PROTECTION: &str = "security.protection.start";
const HWADDR: &str = "hwaddr";

/// The findings for all instances that a plan reaches. `writes` are those of the plan.
pub fn of_instances(plan: &Plan, writes: &BTreeMap<Key, Change>, state: &ClusterState) -> Vec<Finding> {
    let all: Vec<&Change> = writes.values().collect();
    let planned: BTreeMap<&Key, &PlannedChange> = plan.changes.iter().map(|it| (&it.key, it)).collect_map();
    let mut reached = effective::reached(&all, state);
    reached.extend(plan.changes.iter().map(|it| it.key.clone()).filter(effective::is_instance));
    let mut findings: Vec<Finding> = plan.changes.iter().filter_map(|change| ephemeral_user(change, state)).collect();
    // A plan that the planner has refused has no writes.
    if reached.is_empty() || !plan.barred.is_empty() {
        return findings;
    }
    let mut after = Overlay::before_removals(state, all);
    for change in plan.changes.iter().filter(|it| effective::is_instance(&it.key)) {
        let gone = change.earlier_key().or_else(|| (change.action == Action::Delete).then(|| change.key.clone()));
        gone.iter().for_each(|key| drop(after.remove(key)));
    }
    let (after, holders) = (after.into_state(), OnceCell::new());
    for key in &reached {
        let own = planned.get(key).copied();
        let (stored, instance) =
            (state.get(&own.map_or_else(|| key.clone(), PlannedChange::stored_key)), after.get(key));
        let keeps_pool = |stored: &&Object| own.is_none_or(|own| MoveTarget::of(own, stored).pool.is_none());
        let found = stored.filter(keeps_pool).and_then(|stored| other_root((stored, state), (instance, &after)));
        let found = found.or_else(|| protected_start(own?, (stored, instance?), &after)).or_else(|| {
            let held = stored.map(|stored| addresses(stored, state)).unwrap_or_default();
            let mut new = addresses(instance?, &after).into_iter().filter(|address| !held.contains(address));
            new.find_map(|address| clash(key, &address, holders.get_or_init(|| address_holders(&after))))
        });
        let cause = || {
            own.or_else(|| plan.changes.iter().find(|it| it.used_by.contains(key) && effective::is_inherited(&it.key)))
        };
        findings.extend(found.map(|finding| Finding { place: cause().and_then(|it| it.at.clone()), ..finding }));
    }
    findings
}

pub(super) fn whole(instance: &Object, state: &ClusterState) -> Expanded {
    instance.spec.read().map(|spec| expanded(&instance.key, &spec, state)).unwrap_or_default()
}

/// `instance` is `None` for one that is deleted.
fn other_root(
    (stored, state): (&Object, &ClusterState),
    (instance, after): (Option<&Object>, &ClusterState),
) -> Option<Finding> {
    let pool = |it: &Object, state: &ClusterState| {
        whole(it, state).roots().find_map(|root| root.value("pool")).map(str::to_owned)
    };
    let (key, from) = (&stored.key, pool(stored, state)?);
    let finding = match instance.map_or_else(|| Some(from.clone()), |it| pool(it, after)) {
        Some(to) if to == from => return None,
        Some(to) => Code::CannotStart
            .error(format!("{key} could not start: a root disk cannot move to `{to}` from the storage pool `{from}`"))
            .helping(format!("to move it: give the instance a root disk of its own in `{from}`, and change its pool in a second apply")),
        None => Code::CannotStart
            .error(format!("{key} could not start: it would lose its root disk in the storage pool `{from}`"))
            .helping("keep the disk in the instance, or in one of its profiles"),
    };
    Some(finding)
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
    let runs = !["", PowerState::Stopped.word()].contains(&instance.spec.text(STATE));
    let starts = !change.restarts.is_empty() || runs && !stored.is_some_and(power::is_up);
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
