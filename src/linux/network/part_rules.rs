//! The rules of ACLs and forwards as `nft` reads them. Pure.

use std::fmt::Display;
use std::net::IpAddr;

use super::ruleset::{protocol, replacement};
use seedbed_host::{AclEntry, AclFilter, AclVerdict, Family, ForwardRules, IpProtocol, IpRange, PortRange, PortRule};

/// What instances may send to the machine whatever their ACLs say: DNS, DHCP, ICMP errors and neighbour discovery.
const TO_MACHINE: [&str; 4] =
    ["tcp dport 53", "udp dport { 53, 67, 547 }", "icmp type { 3, 11, 12 }", "icmpv6 type { 1-4, 133, 135, 136, 143 }"];
/// The same for the other direction. dnsmasq pings an IPv6 address before it gives it a name.
const FROM_MACHINE: [&str; 3] =
    ["udp sport { 67, 547 }", "icmp type { 3, 11, 12 }", "icmpv6 type { 1-4, 128, 130, 134-136, 143 }"];

/// The text that replaces `table` with the filter of a bridge.
pub fn acl(table: &str, bridge: &str, filter: &AclFilter) -> String {
    let inside = set([bridge].into_iter().chain(filter.fan.as_deref()).map(|name| format!("\"{name}\"")));
    let (from, to) = (format!("iifname {inside}"), format!("oifname {inside}"));
    let rules = |is_ingress: bool| {
        let entries = filter.rules.iter().filter(|entry| entry.is_ingress == is_ingress);
        std::iter::once("ct state established,related accept".to_owned())
            .chain(entries.flat_map(|it| entry(it, verdict(it.verdict))))
            .collect()
    };
    let (egress, ingress) = (format!("{from} jump egress"), format!("{to} jump ingress"));
    let input = TO_MACHINE.map(|packets| format!("{from} {packets} accept")).into_iter().chain([egress.clone()]);
    let relayed =
        filter.fan.iter().map(|fan| format!("oifname \"{fan}\" meta l4proto {{ tcp, udp }} th dport 53 accept"));
    let output = FROM_MACHINE.map(|packets| format!("{to} {packets} accept")).into_iter().chain(relayed);
    let chains = [
        ("egress", "", rules(false)),
        ("ingress", "", rules(true)),
        ("input", "type filter hook input priority 0", input.collect()),
        ("output", "type filter hook output priority 0", output.chain([ingress.clone()]).collect()),
        // Packets within a bridge pass this hook only while the kernel's bridge filter is on.
        ("forward", "type filter hook forward priority 0", vec![format!("{from} {to} accept"), egress, ingress]),
    ];
    replacement(table, &chains)
}

/// A rule with addresses becomes one line for each family that both of its sides have.
pub fn entry(entry: &AclEntry, verdict: &str) -> Vec<String> {
    let mut words: Vec<String> = entry.protocol.iter().map(|it| format!("meta l4proto {}", name(*it))).collect();
    let header = entry.protocol.map(name).unwrap_or_default();
    for (field, ports) in [("sport", &entry.source_ports), ("dport", &entry.destination_ports)] {
        words.extend((!ports.is_empty()).then(|| format!("{header} {field} {}", ranges(ports))));
    }
    for (field, number) in [("type", entry.icmp_type), ("code", entry.icmp_code)] {
        words.extend(number.map(|number| format!("{header} {field} {number}")));
    }
    words.extend(entry.log.iter().map(|prefix| format!("log prefix \"{prefix} \"")));
    words.push(verdict.to_owned());
    let rest = words.join(" ");
    if entry.source.is_empty() && entry.destination.is_empty() {
        return vec![rest];
    }
    let of_family = |family: Family| {
        let source = addresses(family, "saddr", &entry.source)?;
        Some(format!("{source}{}{rest}", addresses(family, "daddr", &entry.destination)?))
    };
    [Family::V4, Family::V6].into_iter().filter_map(of_family).collect()
}

/// `None` when no packet of this family can match.
fn addresses(family: Family, field: &str, all: &[IpRange]) -> Option<String> {
    let own: Vec<IpRange> = all.iter().copied().filter(|(first, _)| Family::of(*first) == family).collect();
    match (all.is_empty(), own.is_empty()) {
        (true, _) => Some(String::new()),
        (false, true) => None,
        (false, false) => Some(format!("{} {field} {} ", protocol(family), ranges(&own))),
    }
}

/// The text that replaces `table` with the forward of an address.
pub fn forward(table: &str, bridge: &str, listen: IpAddr, rules: &ForwardRules) -> String {
    let family = protocol(Family::of(listen));
    let rest = rules.default_target.map(|target| format!("dnat {family} to {target}"));
    let targets = rules.ports.iter().map(|rule| port_rule(family, rule)).chain(rest);
    let translated: Vec<String> = targets.map(|target| format!("{family} daddr {listen} {target}")).collect();
    // A neighbour on the bridge would get its answers directly, from an address that it has not called.
    let hairpin = format!(
        "ct status dnat ct original {family} daddr {listen} iifname \"{bridge}\" oifname \"{bridge}\" masquerade"
    );
    let targets: std::collections::BTreeSet<IpAddr> =
        rules.ports.iter().map(|rule| rule.target).chain(rules.default_target).collect();
    let to_themselves = targets.into_iter().map(|target| super::hairpin::masquerade(listen, target));
    let chains = [
        ("prerouting", "type nat hook prerouting priority -100", translated.clone()),
        ("output", "type nat hook output priority -100", translated),
        ("postrouting", "type nat hook postrouting priority 100", to_themselves.chain([hairpin]).collect()),
    ];
    replacement(table, &chains)
}

fn port_rule(family: &str, PortRule { protocol, listen, target, target_ports }: &PortRule) -> String {
    let protocol = name(*protocol);
    let each = |ranges: &[PortRange]| ranges.iter().flat_map(|(first, last)| *first..=*last).collect::<Vec<u16>>();
    match each(target_ports).as_slice() {
        [] => format!("{protocol} dport {} dnat {family} to {target}", ranges(listen)),
        [port] => {
            format!(
                "{protocol} dport {} dnat {family} to {}",
                ranges(listen),
                std::net::SocketAddr::new(*target, *port)
            )
        }
        ports => {
            let pairs = each(listen).into_iter().zip(ports).map(|(from, to)| format!("{from} : {target} . {to}"));
            format!("dnat {family} addr . port to {protocol} dport map {}", set(pairs))
        }
    }
}

fn ranges<T: Display + PartialEq>(all: &[(T, T)]) -> String {
    set(all.iter().map(|(first, last)| if first == last { first.to_string() } else { format!("{first}-{last}") }))
}

pub fn set(items: impl Iterator<Item = String>) -> String {
    format!("{{ {} }}", items.collect::<Vec<_>>().join(", "))
}

fn name(protocol: IpProtocol) -> &'static str {
    match protocol {
        IpProtocol::Tcp => "tcp",
        IpProtocol::Udp => "udp",
        IpProtocol::Icmp4 => "icmp",
        IpProtocol::Icmp6 => "icmpv6",
    }
}

fn verdict(verdict: AclVerdict) -> &'static str {
    match verdict {
        AclVerdict::Drop => "drop",
        AclVerdict::Reject => "reject",
        AclVerdict::Allow => "accept",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_is_written_for_the_families_that_both_sides_have() {
        let one = |text: &str| (text.parse().expect("an address"), text.parse().expect("an address"));
        let rule = AclEntry {
            source: vec![one("10.0.0.1"), one("fd00::1")],
            destination: vec![one("fd00::2")],
            protocol: Some(IpProtocol::Tcp),
            destination_ports: vec![(22, 22), (80, 90)],
            ..AclEntry::default()
        };
        assert_eq!(
            entry(&rule, "reject"),
            ["ip6 saddr { fd00::1 } ip6 daddr { fd00::2 } meta l4proto tcp tcp dport { 22, 80-90 } reject"]
        );
        assert_eq!(entry(&AclEntry { destination: Vec::new(), ..rule }, "reject").len(), 2);
        assert_eq!(entry(&AclEntry::default(), verdict(AclEntry::default().verdict)), ["reject"]);
    }
}
