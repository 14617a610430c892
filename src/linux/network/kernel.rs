//! Interfaces, addresses and routes through netlink: no programs, and no `/sys`, which shows another
//! network namespace in some set-ups.

use std::fs::File;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::os::fd::AsRawFd;
use std::time::Duration;

use futures_util::{Stream, TryStreamExt};
use rtnetlink::packet_route::AddressFamily;
use rtnetlink::packet_route::address::{AddressAttribute, AddressHeaderFlags, AddressMessage, AddressScope};
use rtnetlink::packet_route::link::{
    InfoData, InfoKind, InfoVeth, LinkAttribute, LinkFlags, LinkInfo, LinkLayerType, LinkMessage,
};
use rtnetlink::packet_route::route::{RouteAddress, RouteAttribute, RouteMessage, RouteProtocol, RouteScope};
use rtnetlink::{
    AddressMessageBuilder, Handle, LinkBridge, LinkMessageBuilder, LinkUnspec, LinkVeth, RouteMessageBuilder,
};
use rustix::io::Errno;
use tokio::sync::{Mutex, MutexGuard, OnceCell};

use seedbed_host::{Cidr, Counters, Family, HostError, Link, LinkAddress, Mac, Nic, Reach, task};
use seedbed_model::ReasonCode;

/// The kernel's networks. The socket for questions and changes is opened at its first use and kept; see [`open`] for lists.
#[derive(Default)]
pub struct Kernel {
    handle: OnceCell<Mutex<Handle>>,
}

// The routing protocol number marks the daemon's own routes.
const OUR_ROUTES: RouteProtocol = RouteProtocol::Other(183);

const DUMP_ATTEMPTS_MAX: usize = 50;
const DUMP_PAUSE: Duration = Duration::from_millis(10);

impl Kernel {
    /// Hold the guard until the answer has come. The kernel drops answers that do not fit into the socket's buffer, and
    /// their requests would wait forever. It handles one request of a socket at a time anyway.
    async fn handle(&self) -> Result<MutexGuard<'_, Handle>, HostError> {
        let shared = self.handle.get_or_try_init(|| async { open().map(Mutex::new) }).await?;
        Ok(shared.lock().await)
    }

    /// The interface of this name, without its addresses.
    pub async fn find(&self, name: &str) -> Result<Option<Link>, HostError> {
        let handle = self.handle().await?;
        let mut found = handle.link().dump().match_name(name).execute();
        match found.try_next().await {
            Ok(message) => Ok(message.map(to_link)),
            Err(error) if is(&error, &[Errno::NODEV]) => Ok(None),
            Err(error) => Err(failed(&format!("look for the interface `{name}`"), &error)),
        }
    }

    /// The interface of this name, with its addresses.
    pub async fn link(&self, name: &str) -> Result<Option<Link>, HostError> {
        let Some(mut link) = self.find(name).await? else { return Ok(None) };
        link.addresses = addresses(&open()?, Some(link.index)).await?.into_iter().map(|(_, address)| address).collect();
        Ok(Some(link))
    }

    /// All interfaces, in the order of their names.
    pub async fn links(&self) -> Result<Vec<Link>, HostError> {
        links_through(&open()?, &open()?).await
    }

    /// Makes a bridge. It gets its name and its mark in the same step.
    pub async fn make_bridge(&self, name: &str, mark: &str, mtu: u32, hwaddr: Mac) -> Result<(), HostError> {
        let doing = format!("create the bridge `{name}`");
        // The kernel accepts no mark for a new interface, so that the bridge is made under a temporary name first.
        let passing = temporary_name(mark, name);
        if let Some(left) = self.find(&passing).await? {
            self.delete(&left).await?;
        }
        let message = LinkMessageBuilder::<LinkBridge>::new(&passing).address(hwaddr.0.to_vec()).build();
        self.add(&doing, message).await?;
        let made = self.find(&passing).await?;
        let made = made.ok_or_else(|| {
            HostError::transient(&doing, ReasonCode::NetlinkFailed, "the new interface does not exist any more")
        })?;
        // An MTU that is set afterwards stays. One that the bridge was made with is reset when its last port goes.
        self.set(&doing, LinkUnspec::new_with_ifindex(made.index).name(name).alias(mark).mtu(mtu)).await
    }

    /// Makes both ends of a container's interface in one step: one on its bridge, the other in the namespace `network`.
    pub async fn make_veth(&self, nic: &Nic, network: &File, doing: &str) -> Result<(), HostError> {
        let missing =
            || HostError::transient(doing, ReasonCode::BridgeMissing, format!("there is no bridge `{}`", nic.bridge));
        let bridge =
            if nic.bridge.is_empty() { None } else { Some(self.find(&nic.bridge).await?.ok_or_else(missing)?) };
        let mtu = nic.mtu.or(bridge.as_ref().map(|bridge| bridge.mtu)).unwrap_or(1500);
        let far = LinkUnspec::new_with_name(&nic.name).address(nic.hwaddr.0.to_vec()).mtu(mtu);
        let far = InfoData::Veth(vec![InfoVeth::Peer(far.setns_by_fd(network.as_raw_fd()).build())]);
        // A bridge without an address of its own takes the lowest of its ports, and would change it.
        let high = [&[0xfe, !nic.hwaddr.0[1]], &nic.hwaddr.0[2..]].concat();
        let near = LinkVeth::new(&nic.host_name, &nic.name).set_info_data(far).address(high).mtu(mtu);
        self.add(doing, near.controller(bridge.map_or(0, |bridge| bridge.index)).up().build()).await
    }

    /// Makes an interface that only queues packets. It may exist already.
    pub async fn make_ifb(&self, name: &str) -> Result<(), HostError> {
        let message = LinkMessageBuilder::<LinkUnspec>::new_with_info_kind(InfoKind::Ifb).name(name).up().build();
        let done = self.handle().await?.link().add(message).execute().await;
        ignoring(&format!("create the interface `{name}`"), done, &[Errno::EXIST])
    }

    /// Removes the interface of this name. It need not exist.
    pub async fn delete_named(&self, name: &str) -> Result<(), HostError> {
        let Some(link) = self.find(name).await? else { return Ok(()) };
        self.delete(&link).await
    }

    /// Makes an interface.
    pub(crate) async fn add(&self, doing: &str, link: LinkMessage) -> Result<(), HostError> {
        self.handle().await?.link().add(link).execute().await.map_err(|error| failed(doing, &error))
    }

    /// Changes an interface.
    pub async fn set(&self, doing: &str, change: LinkMessageBuilder<LinkUnspec>) -> Result<(), HostError> {
        self.handle().await?.link().set(change.build()).execute().await.map_err(|error| failed(doing, &error))
    }

    /// Changes a port of a bridge. It need not exist.
    pub async fn set_port(&self, doing: &str, change: LinkMessage) -> Result<(), HostError> {
        ignoring(doing, self.handle().await?.link().set_port(change).execute().await, &[Errno::NODEV])
    }

    /// Removes an interface. It need not exist.
    pub async fn delete(&self, link: &Link) -> Result<(), HostError> {
        let done = self.handle().await?.link().del_ifindex(link.index).execute().await;
        ignoring(&format!("remove the interface `{}`", link.name), done, &[Errno::NODEV])
    }

    /// Adds an address to an interface, which may have it already.
    pub async fn add_address(&self, link: &Link, cidr: Cidr) -> Result<(), HostError> {
        let handle = self.handle().await?;
        let mut request = handle.address().add_ip(link.index, cidr.address, cidr.prefix);
        if cidr.family() == Family::V6 {
            // A bridge without ports has no carrier. The check for duplicate addresses would not end, and no server
            // could listen.
            request.message_mut().header.flags |= AddressHeaderFlags::NoDad;
        }
        ignoring(&format!("add {cidr} to `{}`", link.name), request.execute().await, &[Errno::EXIST])
    }

    /// Removes an address from an interface. The interface need not have it.
    pub async fn drop_address(&self, link: &Link, cidr: Cidr) -> Result<(), HostError> {
        let message =
            AddressMessageBuilder::<IpAddr>::new().ifindex(link.index).address(cidr.address, cidr.prefix).build();
        let done = self.handle().await?.address().del(message).execute().await;
        ignoring(&format!("remove {cidr} from `{}`", link.name), done, &[Errno::ADDRNOTAVAIL])
    }

    /// The routes that the daemon has added for an interface.
    pub async fn routes(&self, link: &Link) -> Result<Vec<Cidr>, HostError> {
        let doing = format!("list the routes of `{}`", link.name);
        let lister = open()?;
        let mut routes = Vec::new();
        for family in [AddressFamily::Inet, AddressFamily::Inet6] {
            let request = lister.route().dump().match_family(family).match_protocol(OUR_ROUTES).match_oif(link.index);
            let found = whole_dump(&doing, || request.clone().execute()).await?;
            routes.extend(found.iter().filter(|route| leads_to(route, link.index)).filter_map(to_route));
        }
        Ok(routes)
    }

    /// Adds a route through an interface. It may exist already.
    pub async fn add_route(&self, link: &Link, to: Cidr) -> Result<(), HostError> {
        let done = self.handle().await?.route().add(route(link.index, to)).execute().await;
        ignoring(&format!("add a route to {to} through `{}`", link.name), done, &[Errno::EXIST])
    }

    /// Removes a route. It need not exist.
    pub async fn drop_route(&self, link: &Link, to: Cidr) -> Result<(), HostError> {
        let done = self.handle().await?.route().del(route(link.index, to)).execute().await;
        ignoring(&format!("remove the route to {to} through `{}`", link.name), done, &[Errno::SRCH, Errno::NODEV])
    }
}

/// A socket for one list, or for many small questions. The kernel refuses a list (`EBUSY`) while another one is under way on
/// the same socket, also one that nobody waits for any more. It must be kept until the list has ended: the socket goes with it.
pub fn open() -> Result<Handle, HostError> {
    let failed = |cause| HostError::transient("open a netlink socket", ReasonCode::NetlinkFailed, cause);
    let (connection, handle, _) = rtnetlink::new_connection_with_strict_check().map_err(failed)?;
    task::spawn(connection);
    Ok(handle)
}

/// All interfaces of the network that two sockets belong to, in the order of their names.
pub async fn links_through(links: &Handle, of_links: &Handle) -> Result<Vec<Link>, HostError> {
    let messages = whole_dump("list the interfaces", || links.link().dump().execute()).await?;
    let mut links: Vec<Link> = messages.into_iter().map(to_link).collect();
    for (index, address) in addresses(of_links, None).await? {
        if let Some(link) = links.iter_mut().find(|link| link.index == index) {
            link.addresses.push(address);
        }
    }
    links.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(links)
}

async fn addresses(lister: &Handle, of: Option<u32>) -> Result<Vec<(u32, LinkAddress)>, HostError> {
    let mut request = lister.address().dump();
    if let Some(index) = of {
        // The kernel filters by this number, which spares it to list thousands of addresses.
        request = request.match_ifindex(index);
    }
    let messages = whole_dump("list the addresses", || request.clone().execute()).await?;
    Ok(messages.iter().filter_map(|message| Some((message.header.index, to_address(message)?))).collect())
}

/// Repeats a dump that the kernel has marked as inconsistent, because its table changed meanwhile. The socket stays busy
/// until the rest of that dump has been read.
async fn whole_dump<T, S>(doing: &str, dump: impl Fn() -> S) -> Result<Vec<T>, HostError>
where
    S: Stream<Item = Result<T, rtnetlink::Error>>,
{
    for _ in 1..DUMP_ATTEMPTS_MAX {
        match dump().try_collect().await {
            Ok(messages) => return Ok(messages),
            Err(rtnetlink::Error::IncompleteDump) => {}
            Err(error) if is(&error, &[Errno::BUSY]) => {}
            Err(error) => return Err(failed(doing, &error)),
        }
        tokio::time::sleep(DUMP_PAUSE).await;
    }
    dump().try_collect().await.map_err(|error| failed(doing, &error))
}

fn temporary_name(mark: &str, name: &str) -> String {
    format!("sb-{}", &super::digest(&[mark, name])[..10])
}

fn route(index: u32, to: Cidr) -> RouteMessage {
    match to.address {
        IpAddr::V4(address) => RouteMessageBuilder::<Ipv4Addr>::new_static()
            .destination_prefix(address, to.prefix)
            .output_interface(index)
            .protocol(OUR_ROUTES)
            .scope(RouteScope::Link)
            .build(),
        IpAddr::V6(address) => RouteMessageBuilder::<Ipv6Addr>::new_static()
            .destination_prefix(address, to.prefix)
            .output_interface(index)
            .protocol(OUR_ROUTES)
            .build(),
    }
}

fn leads_to(route: &RouteMessage, index: u32) -> bool {
    route.header.protocol == OUR_ROUTES && route.attributes.contains(&RouteAttribute::Oif(index))
}

fn to_route(route: &RouteMessage) -> Option<Cidr> {
    let address = route.attributes.iter().find_map(|attribute| match attribute {
        RouteAttribute::Destination(RouteAddress::Inet(address)) => Some(IpAddr::V4(*address)),
        RouteAttribute::Destination(RouteAddress::Inet6(address)) => Some(IpAddr::V6(*address)),
        _ => None,
    })?;
    Some(Cidr { address, prefix: route.header.destination_prefix_length })
}

fn to_link(message: LinkMessage) -> Link {
    let mut link = Link {
        index: message.header.index,
        up: message.header.flags.contains(LinkFlags::Up),
        kind: plain_kind(&message).to_owned(),
        ..Link::default()
    };
    for attribute in message.attributes {
        match attribute {
            LinkAttribute::IfName(name) => link.name = name,
            LinkAttribute::IfAlias(alias) => link.alias = Some(alias),
            LinkAttribute::Mtu(mtu) => link.mtu = mtu,
            LinkAttribute::Address(bytes) => link.hwaddr = <[u8; 6]>::try_from(bytes).ok().map(Mac),
            LinkAttribute::Controller(index) => link.controller = Some(index).filter(|index| *index != 0),
            LinkAttribute::LinkInfo(infos) => link.kind = made_kind(&infos).unwrap_or(&link.kind).to_owned(),
            LinkAttribute::Stats64(stats) => {
                link.counters = Counters {
                    bytes_received: stats.rx_bytes,
                    bytes_sent: stats.tx_bytes,
                    packets_received: stats.rx_packets,
                    packets_sent: stats.tx_packets,
                }
            }
            _ => {}
        }
    }
    link
}

fn plain_kind(message: &LinkMessage) -> &'static str {
    if message.header.flags.contains(LinkFlags::Loopback) {
        "loopback"
    } else if message.header.link_layer_type == LinkLayerType::Ether {
        "physical"
    } else {
        "unknown"
    }
}

// Virtual interfaces have a kind of their own. Ports of a bridge only have that of the bridge.
fn made_kind(infos: &[LinkInfo]) -> Option<&'static str> {
    infos.iter().find_map(|info| match info {
        LinkInfo::Kind(InfoKind::Bridge) => Some("bridge"),
        LinkInfo::Kind(InfoKind::Vlan) => Some("vlan"),
        LinkInfo::Kind(InfoKind::Bond) => Some("bond"),
        LinkInfo::Kind(_) => Some("unknown"),
        _ => None,
    })
}

pub fn to_address(message: &AddressMessage) -> Option<LinkAddress> {
    let local = message.attributes.iter().find_map(|attribute| match attribute {
        AddressAttribute::Local(address) => Some(*address),
        _ => None,
    });
    let any = || {
        message.attributes.iter().find_map(|attribute| match attribute {
            AddressAttribute::Address(address) => Some(*address),
            _ => None,
        })
    };
    let scope = match message.header.scope {
        AddressScope::Link => Reach::Link,
        AddressScope::Host => Reach::Local,
        _ => Reach::Global,
    };
    Some(LinkAddress { cidr: Cidr { address: local.or_else(any)?, prefix: message.header.prefix_len }, scope })
}

fn is(error: &rtnetlink::Error, codes: &[Errno]) -> bool {
    let rtnetlink::Error::NetlinkError(message) = error else { return false };
    codes.iter().any(|code| code.raw_os_error() == -message.code)
}

fn ignoring(doing: &str, done: Result<(), rtnetlink::Error>, harmless: &[Errno]) -> Result<(), HostError> {
    match done {
        Err(error) if !is(&error, harmless) => Err(failed(doing, &error)),
        Ok(()) | Err(_) => Ok(()),
    }
}

fn failed(doing: &str, error: &rtnetlink::Error) -> HostError {
    if is(error, &[Errno::PERM]) {
        return HostError::permanent(doing, ReasonCode::NotPermitted, "the kernel does not permit it")
            .hinting("run the daemon as root, with CAP_NET_ADMIN");
    }
    if is(error, &[Errno::LOOP]) {
        return HostError::permanent(
            doing,
            ReasonCode::InterfaceUnfit,
            "the kernel cannot attach a bridge to another bridge",
        )
        .hinting("name another interface");
    }
    match error {
        rtnetlink::Error::NetlinkError(message) => {
            HostError::transient(doing, ReasonCode::KernelRefused, message.to_io())
        }
        other => HostError::transient(doing, ReasonCode::NetlinkFailed, other),
    }
}
