//! Validates a network, beyond the checks of the key table.

use std::collections::BTreeMap;

use super::settings::{Settings, Wrong, interface_fault, of};
use super::{NetworkSpec, NetworkType, acls, fan, raw, tunnels};
use crate::registry::{OtherObjects, Problem};
use crate::unsupported::{ConfigMap, all_without_effect, refused, refused_field};
use seedbed_host::{Cidr, Family};
use seedbed_model::{Code, Config, Key, MemberName};

const BRIDGE: ConfigMap<'_> = ("bridge", &["network-bridge"]);

/// Names that no interface can have.
const RESERVED: [(&str, &str); 3] = [
    ("all", "the kernel reserves it for the settings of all interfaces (net.ipv4.conf.all)"),
    ("default", "the kernel reserves it for the settings of new interfaces (net.ipv4.conf.default)"),
    ("lo", "it is the loopback interface of every member"),
];

/// All problems of a network.
pub fn check(key: &Key, spec: &NetworkSpec, members: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
    let mut problems = named(key, spec);
    match spec.kind {
        NetworkType::Bridge => problems.extend(bridge(key, &spec.config, members)),
        NetworkType::Macvlan | NetworkType::Sriov | NetworkType::Physical => problems.extend(parents(spec, members)),
        NetworkType::Ovn => {}
    }
    problems.extend(refused_field("network", "type", spec.kind.as_str()).map(|problem| {
        problem
            .noting("needs Open vSwitch and an OVN control plane on every member")
            .helping("use type: bridge with bridge.mode: fan to connect the members")
    }));
    problems
}

/// The error for a fan bridge whose overlay another one has.
pub fn shared_overlay(key: &Key, config: &Config, others: &mut dyn OtherObjects) -> Option<Problem> {
    let overlay = fan::overlay(config)?;
    let mut networks = others.state().of_kind(key.kind.as_str()).filter(|other| other.key != *key);
    let other = networks.find(|other| fan::overlay(&other.spec.config()).is_some_and(|it| it.overlaps(overlay)))?;
    let text = format!("the overlay {overlay} overlaps that of {}", other.key);
    Some(
        Problem::in_value(Code::InvalidSubnet, &["config", "bridge.mode"], text)
            .helping("set another fan.overlay_subnet, such as 241.0.0.0/8"),
    )
}

fn named(key: &Key, spec: &NetworkSpec) -> Vec<Problem> {
    let mut problems = Vec::new();
    // Networks of the other types create no interface of that name.
    let is_reserved = |name: &str| name == key.name && (spec.kind == NetworkType::Bridge || name == "lo");
    if let Some(fault) = interface_fault(&key.name) {
        let message = format!("`{}` cannot be the name of a network: {fault}", key.name);
        problems.push(
            Problem::in_value(Code::InvalidBridgeName, &["name"], message)
                .noting("the interface is named after the network"),
        );
    } else if let Some((_, what)) = RESERVED.iter().find(|(name, _)| is_reserved(name)) {
        let message = format!("`{}` cannot be the name of a network: {what}", key.name);
        problems.push(Problem::in_value(Code::InvalidBridgeName, &["name"], message));
    }
    if !key.project.is_default() && spec.kind != NetworkType::Ovn {
        let message = format!("a network of type {} cannot be in the project `{}`", spec.kind.as_str(), key.project);
        problems.push(
            Problem::in_value(Code::HostNetworkInProject, &["type"], message)
                .helping("put it into the project `default`; interfaces of a machine belong to no project"),
        );
    }
    problems
}

fn bridge(key: &Key, config: &Config, members: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
    let settings = Settings(config);
    let mut problems: Vec<Problem> = wrong_values(settings).into_iter().map(in_config).collect();
    let of_acls = ["ingress", "egress"].map(|direction| acls::default(&key.name, settings, direction).err());
    let of_parts = of_acls.into_iter().chain([tunnels::tunnels(&key.name, settings).err()]).flatten();
    problems.extend(of_parts.chain(fan::check(&key.name, config)).map(in_config));
    problems.extend(tunnels::half_unicast(settings).map(|key| {
        let text = format!("`{key}` has no effect without the `local` of its tunnel, which uses multicast");
        Problem::in_key(Code::DisabledKey, &["config", key], text).as_warning()
    }));
    problems.extend(port_problems(key, settings, &["config"]));
    for (member, own) in members {
        problems.extend(port_problems(key, Settings(own), &["members", member.as_str()]));
    }
    problems.extend([Family::V4, Family::V6].into_iter().flat_map(|family| subnets(settings, family)));
    problems.extend(unsupported(config));
    problems.extend(all_without_effect(BRIDGE, config, members));
    problems.extend(raw_settings(config));
    problems
}

fn raw_settings(config: &Config) -> Option<Problem> {
    let fault = raw::fault(config.value("raw.dnsmasq")?)?;
    let problem = Problem::in_value(Code::RefusedDnsmasq, &["config", "raw.dnsmasq"], fault);
    Some(
        problem
            .helping("dnsmasq starts as root on every member: settings for names, addresses and options are accepted"),
    )
}

fn in_config(wrong: Wrong) -> Problem {
    Problem::in_value(wrong.code, &["config", &wrong.key], wrong.message)
}

fn wrong_values(settings: Settings<'_>) -> Vec<Wrong> {
    let of_family = |family| {
        [
            settings.address(family).err(),
            settings.routes(family).err(),
            settings.ranges(family).err(),
            settings.expiry(family).err(),
            settings.nat_address(family).err(),
            settings.among(&of(family, "nat.order"), &["before", "after"]).err(),
        ]
    };
    let others = [
        settings.gateway().err(),
        settings.mtu().err(),
        settings.hwaddr().err(),
        settings.domain().err(),
        settings.search().err(),
        settings.nameservers().err(),
        settings.dhcp_routes().err(),
        settings.answers_names().err(),
        settings.among("bridge.driver", &["native", "openvswitch"]).err(),
        settings.among("bridge.mode", &["standard", "fan"]).err(),
    ];
    of_family(Family::V4).into_iter().chain(of_family(Family::V6)).chain(others).flatten().collect()
}

fn port_problems(key: &Key, settings: Settings<'_>, at: &[&str]) -> Vec<Problem> {
    let path: Vec<&str> = at.iter().copied().chain(["bridge.external_interfaces"]).collect();
    match settings.ports() {
        Err(wrong) => vec![Problem::in_value(wrong.code, &path, wrong.message)],
        Ok(ports) if ports.contains(&key.name) => {
            vec![Problem::in_value(
                Code::InvalidInterface,
                &path,
                format!("the bridge `{}` cannot be attached to itself", key.name),
            )]
        }
        Ok(_) => Vec::new(),
    }
}

fn subnets(settings: Settings<'_>, family: Family) -> Vec<Problem> {
    let (Ok(address), Ok(routes), Ok(ranges)) =
        (settings.address(family), settings.routes(family), settings.ranges(family))
    else {
        return Vec::new();
    };
    let mut problems = overlapping(family, address, &routes);
    let apart = |one: &(_, _), other: &(_, _)| one.1 < other.0 || other.1 < one.0;
    let pairs = ranges.iter().enumerate().flat_map(|(at, one)| ranges[..at].iter().map(move |other| (other, one)));
    for (one, other) in pairs.filter(|(one, other)| !apart(one, other)) {
        let message = format!("the ranges {}-{} and {}-{} overlap", one.0, one.1, other.0, other.1);
        problems.push(Problem::in_value(Code::InvalidRanges, &["config", &of(family, "dhcp.ranges")], message));
    }
    problems.extend(address.and_then(|address| small(settings, address)));
    problems
}

fn overlapping(family: Family, address: Option<Cidr>, routes: &[Cidr]) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (position, route) in routes.iter().enumerate() {
        let others = routes[..position].iter().copied().chain(address);
        if let Some(other) = others.into_iter().find(|other| other.overlaps(*route)) {
            let message = format!("{route} overlaps {}, which the bridge has already", other.subnet());
            problems.push(Problem::in_value(Code::InvalidSubnet, &["config", &of(family, "routes")], message));
        }
    }
    problems
}

// A range that contains unusable addresses is no error, as in LXD.
fn small(settings: Settings<'_>, address: Cidr) -> Option<Problem> {
    let family = address.family();
    if !settings.flag(&of(family, "dhcp"), true) {
        return None;
    }
    let note = match family {
        Family::V4 if address.prefix > 30 => "the subnet has no room for DHCP: no addresses are assigned",
        Family::V6 if address.prefix != 64 && !settings.flag("ipv6.dhcp.stateful", false) => {
            "clients can configure their own addresses only in a /64"
        }
        Family::V4 | Family::V6 => return None,
    };
    let key = of(family, "address");
    let problem = Problem::in_value(Code::InvalidRanges, &["config", &key], note).as_warning();
    Some(match family {
        Family::V4 => problem.helping("set ipv4.dhcp: false if this is intended"),
        Family::V6 => problem.helping("set ipv6.dhcp.stateful: true to assign addresses by DHCP"),
    })
}

/// Settings that this version does not support. Members report them as a permanent failure.
pub fn unsupported(config: &Config) -> Vec<Problem> {
    refused(BRIDGE, config, &["config"])
}

fn parents(spec: &NetworkSpec, members: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
    let shared = spec.config.value("parent");
    let mut problems = Vec::new();
    for (member, own) in members {
        let path = ["members", member.as_str(), "parent"];
        match own.value("parent").or(shared) {
            None => problems.push(Problem::in_value(
                Code::InvalidInterface,
                &path[..2],
                format!("a network of type {} needs the member's interface in `parent`", spec.kind.as_str()),
            )),
            Some(parent) => problems.extend(interface_fault(parent).map(|fault| {
                Problem::in_value(
                    Code::InvalidInterface,
                    &path,
                    format!("`{parent}` is not a valid interface name: {fault}"),
                )
            })),
        }
    }
    let vlan = spec.config.value("vlan").filter(|text| !text.parse().is_ok_and(|id: u16| id < 4095));
    problems.extend(vlan.map(|text| {
        Problem::in_value(
            Code::NumberOutOfRange,
            &["config", "vlan"],
            format!("`{text}` is not a VLAN: write a number from 0 to 4094"),
        )
    }));
    problems
}
