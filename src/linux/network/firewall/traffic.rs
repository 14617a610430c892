//! The traffic that a bridge needs, as packets to try on a filter. Pure: nothing is sent.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use super::filter::{Field, Hook, Packet, Pattern};
use seedbed_host::{Cidr, DesiredBridge, Family, Mode6};

/// Stand-ins for any host beyond the machine. Filters often drop the ranges for documentation.
const REMOTE_V4: IpAddr = IpAddr::V4(Ipv4Addr::new(100, 0, 0, 1));
const REMOTE_V6: IpAddr = IpAddr::V6(Ipv6Addr::new(0x2600, 0, 0, 0, 0, 0, 0, 1));
const CLIENT_PORTS: Pattern = Pattern::Range(32_768, 60_999);

/// A kind of traffic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flow {
    /// From an instance to a server of the machine, by protocol and port.
    ToServer(&'static str, u16),
    /// IPv6 neighbour discovery of an instance.
    Discovery,
    /// From the servers of the machine to an instance.
    FromServer,
    /// From an instance to other networks.
    Outbound,
    /// The replies to that.
    Replies,
}

/// A flow of one address family. It is blocked when all of its packets are dropped: there is one for each uplink.
pub struct Probe {
    pub flow: Flow,
    pub family: Family,
    pub packets: Vec<Packet>,
}

impl Flow {
    pub fn hook(self) -> Hook {
        match self {
            Self::ToServer(..) | Self::Discovery => Hook::Input,
            Self::FromServer => Hook::Output,
            Self::Outbound | Self::Replies => Hook::Forward,
        }
    }

    /// Its name in messages.
    pub fn name(self) -> &'static str {
        match self {
            Self::ToServer(_, 53) => "DNS",
            Self::ToServer(..) => "DHCP",
            Self::Discovery => "neighbour discovery",
            Self::FromServer => "answers of DHCP and DNS",
            Self::Outbound | Self::Replies => "routed traffic",
        }
    }
}

/// What has to pass for one address of a bridge. `uplinks` are the interfaces that lead to other networks.
pub fn probes(bridge: &DesiredBridge, address: Cidr, uplinks: &[String]) -> Vec<Probe> {
    let family = address.family();
    let service = bridge.service.as_ref();
    let has_dhcp = service.is_some_and(|service| match family {
        Family::V4 => service.ipv4.as_ref().is_some_and(|served| served.dhcp.is_some()),
        Family::V6 => service.ipv6.as_ref().is_some_and(|served| served.mode != Mode6::Announced),
    });
    let mut flows = Vec::new();
    flows.extend(has_dhcp.then_some(Flow::ToServer("udp", if family == Family::V4 { 67 } else { 547 })));
    if service.is_some_and(|service| service.dns.is_some()) {
        flows.extend([Flow::ToServer("udp", 53), Flow::ToServer("tcp", 53)]);
    }
    flows.extend((!flows.is_empty()).then_some(Flow::FromServer));
    flows.extend((family == Family::V6).then_some(Flow::Discovery));
    if bridge.forward.contains(&family) && !uplinks.is_empty() {
        flows.extend([Flow::Outbound, Flow::Replies]);
    }
    let probe = |flow: Flow| {
        let others = if flow.hook() == Hook::Forward { uplinks.to_vec() } else { vec![String::new()] };
        let packets = others.iter().map(|other| packet(flow, (&bridge.name, other), address, has_dhcp)).collect();
        Probe { flow, family, packets }
    };
    flows.into_iter().map(probe).collect()
}

fn packet(flow: Flow, (bridge, other): (&str, &str), address: Cidr, has_dhcp: bool) -> Packet {
    let is_v4 = address.family() == Family::V4;
    let name = |text: &str| Pattern::Name(text.to_owned());
    let port = |number: u16| Pattern::Range(number.into(), number.into());
    let (instance, machine) = (Pattern::subnet(address), Pattern::address(address.address));
    let remote = Pattern::address(if is_v4 { REMOTE_V4 } else { REMOTE_V6 });
    let link_local = Pattern::Range(0xfe80 << 112, (0xfe80 << 112) | u128::from(u64::MAX));
    let group = |last: u128| Pattern::Range((0xff02 << 112) | last, (0xff02 << 112) | last);
    let (protocol, source, destination, kind) = match flow {
        Flow::ToServer(_, 67) => {
            let all = Pattern::address(Ipv4Addr::BROADCAST.into());
            ("udp", (Pattern::Range(0, 0), port(68)), (all, port(67)), "broadcast")
        }
        Flow::ToServer(_, 547) => ("udp", (link_local, port(546)), (group(0x1_0002), port(547)), "multicast"),
        Flow::ToServer(protocol, number) => (protocol, (instance, CLIENT_PORTS), (machine, port(number)), "local"),
        Flow::Discovery => ("ipv6-icmp", (link_local, port(0)), (group(2), port(0)), "multicast"),
        Flow::FromServer if has_dhcp && is_v4 => ("udp", (machine, port(67)), (instance, port(68)), "unicast"),
        Flow::FromServer => ("udp", (machine, port(53)), (instance, CLIENT_PORTS), "unicast"),
        Flow::Outbound => ("tcp", (instance, CLIENT_PORTS), (remote, port(443)), "unicast"),
        Flow::Replies => ("tcp", (remote, port(443)), (instance, CLIENT_PORTS), "unicast"),
    };
    let state = match flow {
        Flow::Discovery => "untracked",
        // The answer to a broadcast belongs to no connection.
        Flow::FromServer if has_dhcp && is_v4 => "new",
        Flow::FromServer | Flow::Replies => "established",
        Flow::ToServer(..) | Flow::Outbound => "new",
    };
    let (from, to) = if matches!(flow, Flow::FromServer | Flow::Replies) { (other, bridge) } else { (bridge, other) };
    Packet::from([
        (Field::Family, name(if is_v4 { "ipv4" } else { "ipv6" })),
        (Field::InInterface, name(from)),
        (Field::OutInterface, name(to)),
        (Field::Protocol, name(protocol)),
        (Field::Source, source.0),
        (Field::SourcePort, source.1),
        (Field::Destination, destination.0),
        (Field::DestinationPort, destination.1),
        (Field::State, name(state)),
        (Field::DestinationType, name(kind)),
    ])
}
