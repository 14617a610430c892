//! The network operations of one machine: bridges with all their parts, and the list of interfaces.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr};

use serde::{Deserialize, Serialize};

use super::cidr::{Cidr, Family};
use super::link::{Lease, Link, Mac, Reservation};
use super::{BridgePart, Disturbance, HostFuture, RejectedSetting};
use seedbed_model::Revision;

/// The networks of one machine.
pub trait HostNetwork: Send + Sync {
    /// The state of a bridge, compared with `bridge`; `None` when nothing of this name exists.
    fn observe<'a>(&'a self, bridge: &'a DesiredBridge) -> HostFuture<'a, Option<ObservedBridge>>;

    /// Does one step. Doing a step twice is harmless.
    fn act<'a>(&'a self, bridge: &'a DesiredBridge, step: &'a BridgeStep) -> HostFuture<'a, ()>;

    /// A setting that the programs of the machine reject. The check changes nothing.
    fn judge<'a>(&'a self, bridge: &'a DesiredBridge) -> HostFuture<'a, Option<RejectedSetting>>;

    /// Fails when an interface cannot be attached to a bridge. The bridge need not exist yet. The check changes
    /// nothing.
    fn attachable<'a>(&'a self, bridge: &'a DesiredBridge, port: &'a str) -> HostFuture<'a, ()>;

    /// The traffic of a bridge that the firewalls of other programs drop, as an encoded
    /// [`FirewallBlock`](seedbed_model::FirewallBlock).
    fn blocked_by_firewall<'a>(&'a self, bridge: &'a DesiredBridge) -> HostFuture<'a, Option<String>>;

    /// Whether a part of a bridge is as desired.
    fn has_part<'a>(&'a self, bridge: &'a str, part: &'a BridgePart) -> HostFuture<'a, bool>;

    /// Replaces a part of a bridge. Doing it twice is harmless.
    fn set_part<'a>(&'a self, bridge: &'a str, part: &'a BridgePart) -> HostFuture<'a, ()>;

    /// Every interface of the machine, in the order of their names.
    fn links(&self) -> HostFuture<'_, Vec<Link>>;

    /// The interface of this name.
    fn link<'a>(&'a self, name: &'a str) -> HostFuture<'a, Option<Link>>;

    /// The DHCP leases of a bridge.
    fn leases<'a>(&'a self, bridge: &'a str) -> HostFuture<'a, Vec<Lease>>;

    /// What the DHCP servers of this machine keep for a container, compared with what is wanted. Bridges that never had a
    /// server of the daemon do not count.
    fn reserved<'a>(&'a self, container: &'a str, wanted: &'a [Reservation]) -> HostFuture<'a, ServiceState>;

    /// Lets the DHCP servers keep exactly this for a container. Doing it twice is harmless.
    fn reserve<'a>(&'a self, container: &'a str, wanted: &'a [Reservation]) -> HostFuture<'a, ()>;

    /// Waits until something that the daemon made was changed or lost, so that it should be observed at once.
    fn disturbed(&self) -> Disturbance<'_>;
}

/// The desired state of a bridge, with all defaults filled in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DesiredBridge {
    /// The name of the interface.
    pub name: String,
    /// The object that it belongs to.
    pub uid: Revision,
    /// The MTU, in bytes.
    pub mtu: u32,
    /// The hardware address; fixed, so that it does not follow the ports.
    pub hwaddr: Mac,
    /// Whether IPv6 is enabled on the interface.
    pub ipv6: bool,
    /// The addresses of the machine on it.
    pub addresses: Vec<Cidr>,
    /// More subnets that are routed through it.
    pub routes: Vec<Cidr>,
    /// Interfaces of the machine to attach to it: `bridge.external_interfaces`.
    pub ports: Vec<String>,
    /// The address families for which the machine must forward packets.
    pub forward: Vec<Family>,
    /// Its packet rules; `None` when it needs none.
    pub rules: Option<Rules>,
    /// Its DHCP and DNS server; `None` when it needs none.
    pub service: Option<Service>,
}

/// The observed state of a bridge.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObservedBridge {
    /// The interface.
    pub medium: BridgeMedium,
    /// Its packet rules.
    pub rules: ServiceState,
    /// Its DHCP and DNS server.
    pub service: ServiceState,
    /// The families of [`DesiredBridge::forward`] that the machine does not forward.
    pub not_forwarded: Vec<Family>,
    /// Whether the state directory has files of it.
    pub files: bool,
}

/// The interface of a bridge.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum BridgeMedium {
    /// There is no interface of this name.
    #[default]
    Absent,
    /// It was made for this object.
    Ours(BridgeFacts),
    /// It belongs to others. The daemon never changes it.
    Foreign {
        /// A description for messages.
        what: String,
    },
}

/// The settings of a bridge's interface.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BridgeFacts {
    /// The MTU, in bytes.
    pub mtu: u32,
    /// The hardware address.
    pub hwaddr: Mac,
    /// Whether it is switched on.
    pub up: bool,
    /// Whether IPv6 is enabled on it.
    pub ipv6: bool,
    /// The addresses of the machine on it, without those that the kernel adds by itself.
    pub addresses: Vec<Cidr>,
    /// The routes that were added for it.
    pub routes: Vec<Cidr>,
    /// The interfaces of the machine that were attached to it, without those of instances.
    pub ports: Vec<String>,
}

/// How the observed state of a part compares with the desired state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ServiceState {
    /// It does not exist.
    #[default]
    Absent,
    /// It matches.
    AsDesired,
    /// It differs, or should not exist.
    Otherwise,
}

/// A step that changes a bridge.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BridgeStep {
    /// Makes the interface, with the daemon's mark.
    Make,
    /// Enables or disables IPv6 on it.
    SetIpv6 {
        /// Whether IPv6 is enabled.
        on: bool,
    },
    /// Sets the MTU.
    SetMtu(u32),
    /// Sets the hardware address.
    SetHwaddr(Mac),
    /// Switches it on.
    Up,
    /// Adds an address.
    AddAddress(Cidr),
    /// Removes an address.
    DropAddress(Cidr),
    /// Adds a route.
    AddRoute(Cidr),
    /// Removes a route.
    DropRoute(Cidr),
    /// Enables packet forwarding on the machine.
    Forward(Family),
    /// Attaches an interface of the machine, unless it has addresses or belongs to another bridge.
    Attach(String),
    /// Detaches an interface of the machine.
    Detach(String),
    /// Loads the packet rules, in one transaction.
    LoadRules,
    /// Removes the packet rules.
    DropRules,
    /// Starts the DHCP and DNS server. One that runs with other settings is stopped first.
    StartService,
    /// Stops the DHCP and DNS server.
    StopService,
    /// Removes the interface.
    Remove,
    /// Removes its files from the state directory.
    Forget,
}

/// Packet rules of a bridge.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rules {
    /// For IPv4.
    pub ipv4: FamilyRules,
    /// For IPv6.
    pub ipv6: FamilyRules,
}

/// Packet rules for one family.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FamilyRules {
    /// Address translation (NAT) for packets that leave the subnet.
    pub nat: Option<Nat>,
    /// The packet filter. `None` leaves filtering to the machine's own firewall.
    pub filter: Option<Filter>,
}

/// Address translation (NAT).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Nat {
    /// The subnet whose addresses are translated.
    pub subnet: Cidr,
    /// The source address that replaces them; `None` for that of the outgoing interface.
    pub behind: Option<IpAddr>,
}

/// The packet filter of a bridge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Filter {
    /// Whether packets are routed between the bridge and other networks.
    pub routed: bool,
    /// Whether clients may reach the machine's DHCP server.
    pub dhcp: bool,
    /// Whether clients may reach the machine's DNS server.
    pub dns: bool,
}

/// The DHCP and DNS server of a bridge.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Service {
    /// For IPv4.
    pub ipv4: Option<Serve4>,
    /// For IPv6.
    pub ipv6: Option<Serve6>,
    /// The DNS settings; `None` when the server does not answer DNS queries.
    pub dns: Option<Dns>,
    /// The MTU that clients get by DHCP; `None` for the default one.
    pub mtu: Option<u32>,
    /// More settings of the server, as the operator wrote them: `raw.dnsmasq`.
    pub raw: String,
}

/// The IPv4 part of the server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Serve4 {
    /// The address that the server listens on.
    pub listen: Cidr,
    /// The DHCP settings; `None` when the server assigns no addresses.
    pub dhcp: Option<Dhcp4>,
}

/// The DHCP settings for IPv4.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dhcp4 {
    /// First and last address of each range.
    pub ranges: Vec<(IpAddr, IpAddr)>,
    /// The lease time: `1h`.
    pub expiry: String,
    /// The gateway for clients, when it is not the server.
    pub gateway: Option<Ipv4Addr>,
    /// The name servers for clients, when the server is not theirs.
    pub nameservers: Vec<IpAddr>,
    /// The routes for clients: subnet and gateway in turn.
    pub routes: Vec<String>,
}

/// The IPv6 part of the server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Serve6 {
    /// The address that the server listens on.
    pub listen: Cidr,
    /// How clients get their addresses.
    pub mode: Mode6,
}

/// How clients get their IPv6 addresses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mode6 {
    /// By router advertisements alone: clients choose their own addresses (SLAAC).
    Announced,
    /// By router advertisements, with the other settings by DHCP.
    Stateless,
    /// By DHCP.
    Stateful {
        /// First and last address of each range.
        ranges: Vec<(IpAddr, IpAddr)>,
        /// The lease time.
        expiry: String,
    },
}

/// The DNS settings of the server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dns {
    /// The domain of the network.
    pub domain: String,
    /// The domains that clients search; empty for the network's own.
    pub search: Vec<String>,
}

impl fmt::Display for BridgeStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Make => f.write_str("create the bridge"),
            Self::SetIpv6 { on: true } => f.write_str("switch IPv6 on"),
            Self::SetIpv6 { on: false } => f.write_str("switch IPv6 off"),
            Self::SetMtu(mtu) => write!(f, "set the mtu to {mtu}"),
            Self::SetHwaddr(mac) => write!(f, "set the hardware address to {mac}"),
            Self::Up => f.write_str("bring it up"),
            Self::AddAddress(address) => write!(f, "add the address {address}"),
            Self::DropAddress(address) => write!(f, "remove the address {address}"),
            Self::AddRoute(route) => write!(f, "add a route to {route}"),
            Self::DropRoute(route) => write!(f, "remove the route to {route}"),
            Self::Forward(family) => write!(f, "enable {family} forwarding on the machine"),
            Self::Attach(port) => write!(f, "attach the interface {port}"),
            Self::Detach(port) => write!(f, "detach the interface {port}"),
            Self::LoadRules => f.write_str("load the packet rules"),
            Self::DropRules => f.write_str("remove the packet rules"),
            Self::StartService => f.write_str("start the DHCP and DNS server"),
            Self::StopService => f.write_str("stop the DHCP and DNS server"),
            Self::Remove => f.write_str("remove the bridge"),
            Self::Forget => f.write_str("remove its files"),
        }
    }
}
