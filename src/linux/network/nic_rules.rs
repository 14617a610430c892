//! The filters of a container's bridged interfaces as `nft` reads them. Pure.
//!
//! Many kernels have neither connection tracking nor `reject` for bridges, so the rules use neither. A TCP segment other than the
//! first one passes if the rules of the other direction allow its connection, unless its sender is known to have opened that.
//! UDP flows are remembered in sets.

use std::fmt::Write as _;
use std::net::IpAddr;

use super::part_rules::{entry, set};
use seedbed_host::{AclEntry, AclVerdict, IpProtocol, Mac, NicFilter};

/// What passes in both directions whatever the ACLs say: ARP, neighbour discovery, ICMP errors, echo replies, and fragments
/// without a header.
const ALWAYS: [&str; 5] = [
    "ether type arp accept",
    "icmp type { 0, 3, 11, 12 } accept",
    "icmpv6 type { 1-4, 129, 130, 133-136, 143 } accept",
    "ip frag-off & 0x1fff != 0 accept",
    "frag frag-off != 0 accept",
];

/// The set of each family, with its type of addresses.
const FLOWS: [(&str, &str); 2] = [("ip", "ipv4_addr"), ("ip6", "ipv6_addr")];

/// The size of each set. One that is full remembers nothing more.
const ELEMENTS_MAX: u32 = 1 << 18;

/// The text that replaces the rules of a table. The connections that it knows stay known, and the UDP flows end.
pub fn replacement(table: &str, content: &str, digest: &str) -> String {
    let mut text = format!(
        "table bridge {table}\nflush table bridge {table}\ntable bridge {table} {{\n{content}chain digest {{ return comment \"{digest}\"; }}\n}}\n"
    );
    for (family, _) in FLOWS {
        let _ = writeln!(text, "flush set bridge {table} replies_{family}\nflush set bridge {table} busy_{family}");
    }
    text
}

/// The text that removes a table. It is valid when there is none, too.
pub fn removal(table: &str) -> String {
    format!("table bridge {table}\ndelete table bridge {table}\n")
}

/// The content of the table. Each filter comes with the addresses of its bridge, where its DNS server listens.
pub fn content(filters: &[(&NicFilter, Vec<IpAddr>)]) -> String {
    let mut text = String::new();
    let mut remember = Vec::new();
    for (family, address) in FLOWS {
        let end = format!("{address} . inet_service");
        for (name, key, time) in [
            ("replies", format!("{end} . {end}"), "180s"),
            ("busy", end.clone(), "180s"),
            ("opened", format!("{address} . {end}"), "5d"),
        ] {
            let _ = writeln!(
                text,
                "set {name}_{family} {{ type {key}; flags dynamic, timeout; timeout {time}; size {ELEMENTS_MAX}; }}"
            );
        }
        remember.extend([
            format!("tcp flags & (syn | ack) == syn update @opened_{family} {{ {} }}", connection(family)),
            format!("update @replies_{family} {{ {family} daddr . udp dport . {family} saddr . udp sport }} accept"),
            // Only a flow that did not fit gets here. Its server may then reply to anyone.
            format!("update @busy_{family} {{ {family} daddr . udp dport }}"),
        ]);
    }
    let mut chain = |name: &str, rules: Vec<String>| {
        let _ = writeln!(text, "chain {name} {{\n{}\n}}", rules.join("\n"));
    };
    chain("allowed", [remember, vec!["accept".to_owned()]].concat());
    for (number, (filter, gateways)) in filters.iter().enumerate() {
        let port = &filter.nic.host_name;
        for (name, hook, side, is_ingress) in
            [("egress", "prerouting", "iifname", false), ("ingress", "postrouting", "oifname", true)]
        {
            let name = format!("{name}{number}");
            chain(&format!("{name}_replies"), replies(&filter.rules, is_ingress));
            let mut rules = vec![
                format!("type filter hook {hook} priority 0; policy accept;"),
                format!("{side} != \"{port}\" accept"),
            ];
            rules.extend(if is_ingress { Vec::new() } else { spoofing(filter) });
            rules.extend(if filter.rules.is_empty() { Vec::new() } else { acl(&name, filter, gateways, is_ingress) });
            chain(&name, rules);
        }
    }
    text
}

/// Drops what an interface sends with the addresses of another one.
fn spoofing(NicFilter { nic, filters_mac, ipv4, ipv6, .. }: &NicFilter) -> Vec<String> {
    let (mut rules, filters_ip) = (Vec::new(), ipv4.is_some() || ipv6.is_some());
    if *filters_mac || filters_ip {
        rules.extend(["ether saddr", "arp saddr ether"].map(|field| format!("{field} != {} drop", nic.hwaddr)));
    }
    // A VLAN tag would hide the addresses.
    rules.extend(filters_ip.then(|| "ether type != { arp, ip, ip6 } drop".to_owned()));
    if let Some(own) = ipv4 {
        let own = set(own.iter().map(ToString::to_string).chain(["0.0.0.0".to_owned()]));
        rules.extend(["arp saddr ip", "ip saddr"].map(|field| format!("{field} != {own} drop")));
        rules.push("ip saddr 0.0.0.0 ip daddr != 255.255.255.255 drop".to_owned());
    }
    if let Some(own) = ipv6 {
        // The source is at bit 64 of the IPv6 header, and the target at bit 64 of a neighbour advertisement.
        let is_foreign = |header: &str| {
            let others: String = own.iter().map(|it| format!(" @{header},64,128 != {:#x}", it.to_bits())).collect();
            format!("@{header},128,64 != {:#x}{others}", interface_id(nic.hwaddr))
        };
        rules.push("icmpv6 type { 134, 137 } drop".to_owned());
        rules.push(format!("ip6 saddr != :: {} drop", is_foreign("nh")));
        rules.push(format!("icmpv6 type 136 {} drop", is_foreign("th")));
    }
    rules
}

/// The lower half of the addresses that stateless autoconfiguration derives from a MAC address (EUI-64).
fn interface_id(Mac([a, b, c, d, e, f]): Mac) -> u64 {
    u64::from_be_bytes([a ^ 2, b, c, 0xff, 0xfe, d, e, f])
}

fn acl(chain: &str, filter: &NicFilter, gateways: &[IpAddr], is_ingress: bool) -> Vec<String> {
    let mut rules = ALWAYS.map(str::to_owned).to_vec();
    let (server, client) = if is_ingress { ("sport", "dport") } else { ("dport", "sport") };
    rules.push(format!("udp {server} {{ 67, 547 }} udp {client} {{ 68, 546 }} accept"));
    let side = if is_ingress { "saddr" } else { "daddr" };
    for gateway in gateways {
        let family = if gateway.is_ipv4() { "ip" } else { "ip6" };
        rules.push(format!("{family} {side} {gateway} meta l4proto {{ tcp, udp }} th {server} 53 accept"));
    }
    rules.push(format!("tcp flags & (syn | ack) != syn jump {chain}_replies"));
    for (it, _) in FLOWS {
        let flow = format!("{it} saddr . udp sport . {it} daddr . udp dport");
        rules.extend([
            format!("{flow} @replies_{it} update @replies_{it} {{ {flow} }} accept"),
            format!("{it} saddr . udp sport @busy_{it} accept"),
        ]);
    }
    let own = filter.rules.iter().filter(|rule| rule.is_ingress == is_ingress);
    rules.extend(
        own.flat_map(|rule| entry(rule, if rule.verdict == AclVerdict::Allow { "goto allowed" } else { "drop" })),
    );
    rules
}

/// The rules of the other direction for TCP, with both ends swapped.
fn replies(rules: &[AclEntry], is_ingress: bool) -> Vec<String> {
    let is_for_tcp = |rule: &&AclEntry| rule.protocol.is_none_or(|protocol| protocol == IpProtocol::Tcp);
    let swapped = |rule: &AclEntry| {
        let AclEntry { source, destination, source_ports, destination_ports, verdict, .. } = rule.clone();
        let reply = AclEntry {
            source: destination,
            destination: source,
            source_ports: destination_ports,
            destination_ports: source_ports,
            protocol: Some(IpProtocol::Tcp),
            ..AclEntry::default()
        };
        entry(&reply, if verdict == AclVerdict::Allow { "accept" } else { "return" })
    };
    let opened = FLOWS.map(|(it, _)| format!("{0} @opened_{it} update @opened_{it} {{ {0} }} return", connection(it)));
    opened
        .into_iter()
        .chain(rules.iter().filter(|rule| rule.is_ingress != is_ingress).filter(is_for_tcp).flat_map(swapped))
        .collect()
}

/// The key of all connections from one client to one port.
fn connection(family: &str) -> String {
    format!("{family} saddr . {family} daddr . tcp dport")
}
