//! Lockout: the members that a change of a network may cut off, because the network carries their address or captures
//! traffic to it.

use super::SUBNETS;
use crate::registry::{MemberAddress, ObjectChange, ValueChange};
use seedbed_host::Cidr;
use seedbed_model::{Key, MemberName, Object};

/// The keys that hold the subnets routed through the network.
const ROUTES: [&str; 2] = ["ipv4.routes", "ipv6.routes"];
/// The keys that take interfaces from the member. A `parent` stays as it is.
const PORTS: [&str; 1] = ["bridge.external_interfaces"];

pub fn cuts_off(change: &ObjectChange<'_>, members: &[MemberAddress<'_>]) -> Vec<String> {
    if let Some(object) = change.deleted {
        return gone(object, members);
    }
    let shared = change.shared.iter().flat_map(|field| shared(change.key, field, members));
    let of_member = |(member, fields): &(&MemberName, Vec<ValueChange<'_>>)| {
        fields.iter().filter_map(|field| port(member.as_str(), field)).collect::<Vec<_>>()
    };
    shared.chain(change.own.iter().flat_map(of_member)).collect()
}

fn shared(key: &Key, field: &ValueChange<'_>, members: &[MemberAddress<'_>]) -> Vec<String> {
    if SUBNETS.contains(&field.name) {
        let lost = field.before.and_then(cidr).map(|before| taken_away(before, members)).unwrap_or_default();
        let met = field.after.and_then(cidr).into_iter().flat_map(|to| taken_over(to, members));
        return lost.into_iter().chain(met).collect();
    }
    if ROUTES.contains(&field.name) {
        let new = field.after.unwrap_or_default().split(',').filter_map(|route| cidr(route.trim()));
        return new.flat_map(|route| led_away(key, route, members)).collect();
    }
    port("a member", field).into_iter().collect()
}

/// The members that are reached at the network's own address, which is removed.
fn taken_away(before: Cidr, members: &[MemberAddress<'_>]) -> Vec<String> {
    let on_it = members.iter().filter(|member| member.at == before.address);
    let lost = |MemberAddress { member, at }: &MemberAddress<'_>| {
        format!("{member} is reached at {at}, which is removed: {member} would be cut off")
    };
    on_it.map(lost).collect()
}

/// The members whose address the network takes over, or whose subnet it captures.
fn taken_over(after: Cidr, members: &[MemberAddress<'_>]) -> Vec<String> {
    let within = members.iter().filter(|member| after.contains(member.at));
    let lost = |MemberAddress { member, at }: &MemberAddress<'_>| match *at == after.address {
        true => format!("{at} is the address at which {member} is reached: {member} would be cut off"),
        false => format!(
            "{at}, at which {member} is reached, is in {}: {member} would be routed there and be cut off",
            after.subnet()
        ),
    };
    within.map(lost).collect()
}

fn led_away(key: &Key, route: Cidr, members: &[MemberAddress<'_>]) -> Vec<String> {
    let behind = members.iter().filter(|member| route.contains(member.at));
    let lost = |MemberAddress { member, at }: &MemberAddress<'_>| {
        format!("{at}, at which {member} is reached, is in {route}, which leads to {key}: {member} would be cut off")
    };
    behind.map(lost).collect()
}

fn port(member: &str, field: &ValueChange<'_>) -> Option<String> {
    let name = PORTS.into_iter().find(|port| *port == field.name)?;
    // For an interface that is added and removed, its previous addresses are unknown.
    let interfaces = field.after.or(field.before)?;
    Some(format!("{member} may be reached through {interfaces} ({name}): it would be cut off"))
}

/// The members that the deletion of a network may cut off.
fn gone(object: &Object, members: &[MemberAddress<'_>]) -> Vec<String> {
    let config = object.spec.config();
    let subnets = SUBNETS.iter().filter_map(|name| config.value(name).and_then(cidr));
    let lost = subnets.flat_map(|subnet| taken_away(subnet, members));
    let ports = object.placements.iter().flat_map(|(member, held)| {
        PORTS.into_iter().filter_map(move |name| {
            let interfaces = held.config.value(name)?;
            Some(format!("{member} may be reached through {interfaces} ({name}): it would be cut off"))
        })
    });
    lost.chain(ports).collect()
}

fn cidr(text: &str) -> Option<Cidr> {
    text.parse().ok()
}
