//! The optional parts of a bridge: ACLs, forwards, tunnels, and names on other members. Each is compared and replaced as a whole.

use std::collections::BTreeMap;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};

use serde::{Deserialize, Serialize};

use crate::Cidr;

/// The first and the last address of a range.
pub type IpRange = (IpAddr, IpAddr);
/// The first and the last port of a range.
pub type PortRange = (u16, u16);

/// The desired state of one part. An empty part must not exist on the machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BridgePart {
    /// The filter of its ACLs.
    Acl(Option<AclFilter>),
    /// The forward of one listen address.
    Forward(IpAddr, Option<ForwardRules>),
    /// Its VXLAN interfaces.
    Tunnels(Vec<Tunnel>),
    /// Whether its DNS server may ask those of other members. The server reads this when it starts.
    Relay(bool),
    /// What it asks them: the server for each domain name. Without a relay there is nothing to do.
    Names(BTreeMap<String, Ipv4Addr>),
    /// The domain names that it resolves to several instances.
    Counts(BTreeMap<String, Vec<IpAddr>>),
}

impl BridgePart {
    /// Whether the part asks for nothing.
    pub fn is_empty(&self) -> bool {
        *self == self.emptied()
    }

    /// The part that removes this one.
    #[must_use]
    pub fn emptied(&self) -> Self {
        match self {
            Self::Acl(_) => Self::Acl(None),
            Self::Forward(listen, _) => Self::Forward(*listen, None),
            Self::Tunnels(_) => Self::Tunnels(Vec::new()),
            Self::Relay(_) => Self::Relay(false),
            Self::Names(_) => Self::Names(BTreeMap::new()),
            Self::Counts(_) => Self::Counts(BTreeMap::new()),
        }
    }
}

/// The step that gives the machine this part.
impl fmt::Display for BridgePart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.is_empty() { "remove " } else { "set up " })?;
        match self {
            Self::Acl(_) => f.write_str("the rules of the ACLs"),
            Self::Forward(listen, _) => write!(f, "the forward of {listen}"),
            Self::Tunnels(_) => f.write_str("the tunnels"),
            Self::Relay(_) => f.write_str("DNS between members"),
            Self::Counts(_) => f.write_str("the names of counts"),
            Self::Names(_) => f.write_str("the names of instances on other members"),
        }
    }
}

/// The filter between a network and everything else.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AclFilter {
    /// The interface that leads to the same network on other members.
    pub fan: Option<String>,
    /// The rules. The first one that matches decides.
    pub rules: Vec<AclEntry>,
}

/// One rule of a filter. An empty list matches every packet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AclEntry {
    /// Whether it is for packets to instances. Otherwise it is for packets from them.
    pub is_ingress: bool,
    /// What happens to a packet that matches.
    pub verdict: AclVerdict,
    /// The prefix in the kernel's log; `None` when packets are not logged.
    pub log: Option<String>,
    /// The source addresses, sorted and without overlaps.
    pub source: Vec<IpRange>,
    /// The same for the destination.
    pub destination: Vec<IpRange>,
    /// The protocol.
    pub protocol: Option<IpProtocol>,
    /// The source ports, sorted and without overlaps.
    pub source_ports: Vec<PortRange>,
    /// The same for the destination.
    pub destination_ports: Vec<PortRange>,
    /// The ICMP type.
    pub icmp_type: Option<u8>,
    /// The ICMP code.
    pub icmp_code: Option<u8>,
}

/// What happens to a packet, in the order of precedence.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum AclVerdict {
    /// It is discarded silently.
    Drop,
    /// It is discarded, and the sender gets an error.
    #[default]
    Reject,
    /// It passes, and so do the replies.
    Allow,
}

/// A protocol above IP.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum IpProtocol {
    /// TCP.
    Tcp,
    /// UDP.
    Udp,
    /// ICMP of IPv4.
    Icmp4,
    /// ICMP of IPv6.
    Icmp6,
}

/// Where the packets for one listen address go.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForwardRules {
    /// The ports with a target of their own.
    pub ports: Vec<PortRule>,
    /// The target of all other packets.
    pub default_target: Option<IpAddr>,
}

/// Ports with one target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PortRule {
    /// TCP or UDP.
    pub protocol: IpProtocol,
    /// The ports of the listen address, in the order in which they were written.
    pub listen: Vec<PortRange>,
    /// The address that they lead to.
    pub target: IpAddr,
    /// The ports there: none for the same ones, one for all, or one for each.
    pub target_ports: Vec<PortRange>,
}

/// A VXLAN interface.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tunnel {
    /// The name of the interface.
    pub name: String,
    /// The network identifier (VNI).
    pub id: u32,
    /// The UDP port.
    pub port: u16,
    /// The MTU, in bytes.
    pub mtu: u32,
    /// Where its packets go.
    pub ends: TunnelEnds,
}

impl Tunnel {
    /// Linux's port for VXLAN, which LXD uses.
    pub const USUAL_PORT: u16 = 8472;
}

/// The other ends of a tunnel.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TunnelEnds {
    /// A port of the bridge that leads to one machine.
    Unicast {
        /// The address of this machine.
        local: IpAddr,
        /// The address of the other one.
        remote: IpAddr,
        /// The time to live of its packets.
        ttl: u8,
    },
    /// A port of the bridge that leads to all machines in a multicast group.
    Multicast {
        /// The group.
        group: IpAddr,
        /// The interface that carries it; `None` for that of the default route.
        interface: Option<String>,
        /// The time to live of its packets.
        ttl: u8,
    },
    /// Routes to the subnets of other members.
    Fan {
        /// The address of this machine in the underlay.
        local: Ipv4Addr,
        /// Its address on the bridge.
        gateway: Ipv4Addr,
        /// The subnet of each other member, with its address in the underlay.
        peers: Vec<(Cidr, Ipv4Addr)>,
    },
}
