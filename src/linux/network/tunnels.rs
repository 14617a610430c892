//! The VXLAN interfaces of bridges, through `ip` and `bridge`.
//!
//! A fan is routed: each other member has a route, a neighbour entry and a forwarding entry, so nothing is flooded or learned.
//! The bridge answers ARP for their subnets, so that instances see one segment, as they do with LXD.

use std::net::{IpAddr, Ipv4Addr};

use serde_json::Value;

use super::{LinuxNetwork, digest, sysctl};
use crate::ToolCommand;
use seedbed_host::{Cidr, HostError, Link, Mac, Tunnel, TunnelEnds};
use seedbed_model::{ReasonCode, decode, words};

/// The interfaces that the daemon has made for a bridge. It never removes others.
const RECORD: &str = "tunnels.json";
const MARK: &str = "seedbed:tunnel:";

impl LinuxNetwork {
    pub(super) async fn has_tunnels(&self, bridge: &str, wanted: &[Tunnel]) -> Result<bool, HostError> {
        let made: Vec<String> = self.files(bridge).read(RECORD).unwrap_or_default();
        if made.len() != wanted.len() {
            return Ok(false);
        }
        for tunnel in wanted {
            let (Some(link), Some(owner)) = (self.kernel.find(&tunnel.name).await?, self.kernel.find(bridge).await?)
            else {
                return Ok(false);
            };
            let is_connected = match &tunnel.ends {
                TunnelEnds::Fan { peers, .. } => {
                    let routes = self.kernel.routes(&link).await?;
                    let has_peers = routes.len() == peers.len() && peers.iter().all(|(it, _)| routes.contains(it));
                    has_peers && sysctl::proxies_arp(bridge)
                }
                TunnelEnds::Unicast { .. } | TunnelEnds::Multicast { .. } => link.controller == Some(owner.index),
            };
            if !is_connected || !link.up || link.alias != Some(mark(tunnel)) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// A tunnel whose settings stay is not interrupted.
    pub(super) async fn set_tunnels(&self, bridge: &str, wanted: &[Tunnel]) -> Result<(), HostError> {
        let files = self.files(bridge);
        for name in files.read::<Vec<String>>(RECORD).unwrap_or_default() {
            let link = self.kernel.find(&name).await?;
            let alias = link.as_ref().and_then(|link| link.alias.as_deref());
            if wanted.iter().any(|tunnel| tunnel.name == name && alias == Some(&mark(tunnel))) {
                continue;
            }
            // A crash may have come between the interface and its mark.
            if let Some(link) = link.as_ref().filter(|_| alias.is_none_or(|alias| alias.starts_with(MARK))) {
                self.kernel.delete(link).await?;
            }
            files.take_from(RECORD, &name)?;
        }
        for tunnel in wanted {
            let doing = format!("set up the tunnel `{}` of the bridge `{bridge}`", tunnel.name);
            let link = self.tunnel_link(bridge, tunnel, &doing).await?;
            match &tunnel.ends {
                TunnelEnds::Fan { gateway, peers, .. } => self.route(&link, *gateway, peers, &doing).await?,
                TunnelEnds::Unicast { .. } | TunnelEnds::Multicast { .. } => {
                    self.batch("ip", format!("link set dev {} master {bridge} up\n", link.name), &doing).await?;
                }
            }
        }
        sysctl::proxy_arp(bridge, wanted.iter().any(|tunnel| matches!(tunnel.ends, TunnelEnds::Fan { .. })))
    }

    async fn tunnel_link(&self, bridge: &str, tunnel: &Tunnel, doing: &str) -> Result<Link, HostError> {
        let found = self.kernel.find(&tunnel.name).await?;
        if found.as_ref().is_some_and(|link| link.alias != Some(mark(tunnel))) {
            return Err(HostError::permanent(doing, ReasonCode::InterfaceTaken, "another interface has this name")
                .hinting(format!(
                    "choose another name, or remove the interface: {}",
                    words!("ip link delete {}", tunnel.name).line()
                )));
        }
        self.files(bridge).add_to(RECORD, &tunnel.name)?;
        if let Some(link) = found {
            return Ok(link);
        }
        let uplink = match tunnel.ends {
            TunnelEnds::Multicast { interface: None, .. } => self.uplink(doing).await?,
            _ => String::new(),
        };
        let commands = format!("{}\nlink set dev {} alias {}\n", creation(tunnel, &uplink), tunnel.name, mark(tunnel));
        self.batch("ip", commands, doing).await?;
        let gone =
            || HostError::transient(doing, ReasonCode::InterfaceGone, "the interface was removed in the meantime");
        self.kernel.find(&tunnel.name).await?.ok_or_else(gone)
    }

    /// The interface of the default route.
    async fn uplink(&self, doing: &str) -> Result<String, HostError> {
        let listed = self.runner.run(ToolCommand::new("ip", ["-json", "route", "show", "default"])).await?;
        let routes: Value = decode::text(&listed.checked(doing)?).unwrap_or_default();
        routes[0]["dev"].as_str().map(str::to_owned).ok_or_else(|| {
            HostError::permanent(doing, ReasonCode::InterfaceMissing, "the member has no default route")
                .hinting("name the interface for multicast in `tunnel.NAME.interface`")
        })
    }

    /// The route of a member is added last, so a member with a route has all three entries.
    async fn route(
        &self,
        link: &Link,
        gateway: Ipv4Addr,
        peers: &[(Cidr, Ipv4Addr)],
        doing: &str,
    ) -> Result<(), HostError> {
        let name = &link.name;
        for left in self.kernel.routes(link).await?.into_iter().filter(|it| peers.iter().all(|(peer, _)| peer != it)) {
            self.batch("ip", format!("route delete {left} dev {name}\n"), doing).await?;
            // Without their route these two are never used, and they may be gone already.
            let router = left.nth(1);
            let _may_fail = self.batch("ip", format!("neighbour delete {router} dev {name}\n"), doing).await;
            let _may_fail = self.batch("bridge", format!("fdb delete {} dev {name}\n", hwaddr(router)), doing).await;
        }
        let (mut entries, mut routes) = (Vec::new(), vec![format!("link set dev {name} up\n")]);
        for (subnet, address) in peers {
            let (router, hwaddr) = (subnet.nth(1), hwaddr(subnet.nth(1)));
            entries.push(format!("fdb replace {hwaddr} dev {name} dst {address} self permanent\n"));
            routes.push(format!("neighbour replace {router} lladdr {hwaddr} dev {name} nud permanent\n"));
            routes.push(format!("route replace {subnet} via {router} dev {name} onlink src {gateway} proto 183\n"));
        }
        self.batch("bridge", entries.concat(), doing).await?;
        self.batch("ip", routes.concat(), doing).await
    }

    async fn batch(&self, program: &'static str, commands: String, doing: &str) -> Result<(), HostError> {
        self.runner.run(ToolCommand::new(program, ["-batch", "-"]).reading(commands)).await?.checked(doing).map(drop)
    }
}

/// The command of `ip` that makes the interface. `uplink` is for a multicast tunnel that names no interface.
fn creation(Tunnel { name, id, port, mtu, ends }: &Tunnel, uplink: &str) -> String {
    let (address, ends) = match ends {
        TunnelEnds::Unicast { local, remote, ttl } => {
            (String::new(), format!("local {local} remote {remote} ttl {ttl}"))
        }
        TunnelEnds::Multicast { group, interface, ttl } => {
            (String::new(), format!("group {group} dev {} ttl {ttl}", interface.as_deref().unwrap_or(uplink)))
        }
        TunnelEnds::Fan { local, gateway, .. } => {
            (format!("address {} ", hwaddr((*gateway).into())), format!("local {local} nolearning"))
        }
    };
    format!("link add name {name} {address}mtu {mtu} type vxlan id {id} dstport {port} {ends}")
}

/// The alias of the interface: it tells with which settings it was made.
fn mark(tunnel: &Tunnel) -> String {
    format!("{MARK}{}", &digest(&[&creation(tunnel, "")])[..16])
}

/// Every member derives the hardware address of a fan interface from the address of its bridge.
fn hwaddr(gateway: IpAddr) -> Mac {
    let [.., a, b, c, d] = seedbed_host::number(gateway).to_be_bytes();
    Mac([0x0e, 0xfa, a, b, c, d])
}
