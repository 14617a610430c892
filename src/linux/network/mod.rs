//! Networks of this machine: interfaces through netlink, packet rules through `nft`, DHCP and DNS through `dnsmasq`.

mod arguments;
mod firewall;
pub(crate) mod hairpin;
mod kernel;
mod leases;
mod links;
mod lost_tables;
pub(crate) mod nic_rules;
mod part_rules;
mod parts;
mod release;
mod reservations;
mod rules;
mod ruleset;
mod service;
pub(crate) mod sysctl;
mod trial;
mod tunnels;
mod watch;

use std::path::{Path, PathBuf};
use std::sync::{Arc, Once};

use data_encoding::HEXLOWER;
use rtnetlink::LinkUnspec;
use sha2::{Digest, Sha256};

use self::firewall::Firewalls;
use self::rules::RuleTable;
use self::watch::Watch;
use super::Runner;
use super::files::Files;
use seedbed_host::{
    BridgeFacts, BridgeMedium, BridgePart, BridgeStep, Cidr, DesiredBridge, Disturbance, Family, HostError, HostFuture,
    HostNetwork, Lease, Link, ObservedBridge, Reach, RejectedSetting, Reservation, ServiceState,
};
use seedbed_model::ReasonCode;

pub use self::kernel::{Kernel, links_through, open as open_netlink};
pub(crate) use self::ruleset::removal as table_removal;
pub use rtnetlink::Handle;

/// The ports and addresses that the daemon has added to a bridge. It never removes others.
const PORTS: &str = "ports.json";
const ADDRESSES: &str = "addresses.json";

/// The networks of this machine.
pub struct LinuxNetwork {
    state: PathBuf,
    runner: Arc<dyn Runner>,
    kernel: Arc<Kernel>,
    watch: Arc<Watch>,
    firewalls: Arc<Firewalls>,
    /// Starts to listen to the kernel at the first call of `disturbed`.
    listening: Once,
    /// Distinguishes the bridges of this daemon from those of another one on the machine.
    tag: String,
}

impl LinuxNetwork {
    /// The networks of this machine. Their files are below `state_dir`; programs run through `runner`.
    pub fn new(state_dir: &Path, runner: Arc<dyn Runner>, kernel: Arc<Kernel>) -> Self {
        // The tag must not depend on how the path is written.
        let spelled = state_dir.canonicalize().or_else(|_| std::path::absolute(state_dir));
        let tag = digest(&[&spelled.as_deref().unwrap_or(state_dir).to_string_lossy()])[..8].to_owned();
        let watch = Arc::<Watch>::default();
        let firewalls = Firewalls::new(Arc::clone(&runner), Arc::clone(&kernel), Arc::clone(&watch));
        Self { state: state_dir.to_owned(), runner, kernel, watch, firewalls, listening: Once::new(), tag }
    }

    fn files(&self, bridge: &str) -> Files {
        Files::in_dir(self.networks().join(bridge))
    }

    fn networks(&self) -> PathBuf {
        self.state.join("networks")
    }

    fn mark(&self, desired: &DesiredBridge) -> String {
        format!("seedbed:{}@{}", desired.uid, self.tag)
    }

    async fn observe_now(&self, desired: &DesiredBridge) -> Result<Option<ObservedBridge>, HostError> {
        let files = self.files(&desired.name);
        let link = self.kernel.link(&desired.name).await?;
        let index = link.as_ref().map(|link| link.index);
        let rules = desired.rules.as_ref().map(|rules| ruleset::load(&desired.name, rules));
        let observed = ObservedBridge {
            medium: match link {
                None => BridgeMedium::Absent,
                Some(link) if link.alias.as_deref() == Some(&self.mark(desired)) => {
                    let index = link.index;
                    let facts = self.facts(desired, &files, link).await?;
                    self.watch.watch_bridge(&desired.name, index, facts.addresses.clone());
                    BridgeMedium::Ours(facts)
                }
                Some(link) => BridgeMedium::Foreign { what: foreign(&link) },
            },
            rules: RuleTable::of_bridge(self.runner.as_ref(), &files, &desired.name).state(rules.as_deref()).await?,
            service: service::state(&files, desired, index),
            not_forwarded: desired.forward.iter().copied().filter(|family| !sysctl::forwards(*family)).collect(),
            files: files.exist(),
        };
        if observed.service == ServiceState::AsDesired {
            service::watch(&self.watch, &files);
        }
        let exists = observed.files
            || !matches!(observed.medium, BridgeMedium::Absent)
            || observed.rules != ServiceState::Absent;
        Ok(exists.then_some(observed))
    }

    async fn facts(&self, desired: &DesiredBridge, files: &Files, link: Link) -> Result<BridgeFacts, HostError> {
        let mut ports = Vec::new();
        for port in files.read::<Vec<String>>(PORTS).unwrap_or_default() {
            let is_attached = self.kernel.find(&port).await?.is_some_and(|port| port.controller == Some(link.index));
            ports.extend(is_attached.then_some(port));
        }
        let routes = self.kernel.routes(&link).await?;
        // Other programs may add addresses, too, such as virtual IPs that move between machines.
        let added = files.read::<Vec<Cidr>>(ADDRESSES).unwrap_or_default();
        let is_ours = |cidr: &Cidr| desired.addresses.contains(cidr) || added.contains(cidr);
        let global = link.addresses.iter().filter(|address| address.scope == Reach::Global).map(|address| address.cidr);
        Ok(BridgeFacts {
            mtu: link.mtu,
            hwaddr: link.hwaddr.unwrap_or_default(),
            up: link.up,
            ipv6: sysctl::speaks_ipv6(&link.name),
            addresses: global.filter(is_ours).collect(),
            routes,
            ports,
        })
    }

    async fn act_now(&self, desired: &DesiredBridge, step: &BridgeStep) -> Result<(), HostError> {
        let (files, runner, name) = (self.files(&desired.name), self.runner.as_ref(), desired.name.as_str());
        match step {
            BridgeStep::Make => self.make(desired).await,
            BridgeStep::SetIpv6 { on } => {
                // The kernel then removes the IPv6 addresses.
                self.watch.forget_addresses(name, |address| !on && address.family() == Family::V6);
                sysctl::set_ipv6(name, *on)
            }
            BridgeStep::SetMtu(mtu) => {
                let index = self.ours(desired).await?.index;
                self.kernel.set(&doing(step, name), LinkUnspec::new_with_ifindex(index).mtu(*mtu)).await
            }
            BridgeStep::SetHwaddr(mac) => {
                let index = self.ours(desired).await?.index;
                self.kernel.set(&doing(step, name), LinkUnspec::new_with_ifindex(index).address(mac.0.to_vec())).await
            }
            BridgeStep::Up => {
                let index = self.ours(desired).await?.index;
                self.kernel.set(&doing(step, name), LinkUnspec::new_with_ifindex(index).up()).await
            }
            BridgeStep::AddAddress(cidr) => {
                files.add_to(ADDRESSES, cidr)?;
                self.kernel.add_address(&self.ours(desired).await?, *cidr).await
            }
            BridgeStep::DropAddress(cidr) => {
                self.watch.forget_addresses(name, |address| address == cidr);
                self.kernel.drop_address(&self.ours(desired).await?, *cidr).await?;
                files.take_from(ADDRESSES, cidr)
            }
            BridgeStep::AddRoute(cidr) => self.kernel.add_route(&self.ours(desired).await?, *cidr).await,
            BridgeStep::DropRoute(cidr) => self.kernel.drop_route(&self.ours(desired).await?, *cidr).await,
            BridgeStep::Forward(family) => sysctl::forward(*family),
            BridgeStep::Attach(port) => self.attach(desired, port).await,
            BridgeStep::Detach(port) => self.detach(desired, port).await,
            BridgeStep::LoadRules => match &desired.rules {
                Some(wanted) => RuleTable::of_bridge(runner, &files, name).load(&ruleset::load(name, wanted)).await,
                None => Ok(()),
            },
            BridgeStep::DropRules => RuleTable::of_bridge(runner, &files, name).remove().await,
            BridgeStep::StartService => match &desired.service {
                Some(wanted) => service::start(&files, name, wanted, Some(self.ours(desired).await?.index)).await,
                None => Ok(()),
            },
            BridgeStep::StopService => service::stop(&files, name).await,
            BridgeStep::Remove => match self.kernel.find(name).await? {
                Some(_) => {
                    let ours = self.ours(desired).await?;
                    self.watch.forget_bridge(name);
                    self.kernel.delete(&ours).await
                }
                None => Ok(()),
            },
            BridgeStep::Forget => files.forget(),
        }
    }

    async fn make(&self, desired: &DesiredBridge) -> Result<(), HostError> {
        match self.kernel.find(&desired.name).await? {
            None => self.kernel.make_bridge(&desired.name, &self.mark(desired), desired.mtu, desired.hwaddr).await,
            Some(_) => self.ours(desired).await.map(|_| ()),
        }
    }

    // The interface is looked up before each change, because another one may have the name now.
    async fn ours(&self, desired: &DesiredBridge) -> Result<Link, HostError> {
        let doing = format!("change the bridge `{}`", desired.name);
        match self.kernel.find(&desired.name).await? {
            None => {
                Err(HostError::transient(doing, ReasonCode::InterfaceGone, "the interface was removed in the meantime"))
            }
            Some(link) if link.alias.as_deref() == Some(&self.mark(desired)) => Ok(link),
            Some(link) => Err(HostError::permanent(doing, ReasonCode::InterfaceTaken, foreign(&link))),
        }
    }

    async fn attach(&self, desired: &DesiredBridge, port: &str) -> Result<(), HostError> {
        let doing = doing(&BridgeStep::Attach(port.to_owned()), &desired.name);
        let bridge = self.ours(desired).await?;
        let link = self.free(desired, port).await?;
        self.files(&desired.name).add_to(PORTS, &link.name)?;
        self.kernel.set(&doing, LinkUnspec::new_with_ifindex(link.index).controller(bridge.index).up()).await
    }

    // An interface that can be attached: it exists, and nothing else uses it.
    async fn free(&self, desired: &DesiredBridge, port: &str) -> Result<Link, HostError> {
        let doing = doing(&BridgeStep::Attach(port.to_owned()), &desired.name);
        let Some(link) = self.kernel.link(port).await? else {
            return Err(HostError::permanent(
                doing,
                ReasonCode::InterfaceMissing,
                format!("there is no interface `{port}`"),
            )
            .hinting("plug it in, or remove it from bridge.external_interfaces of this member"));
        };
        let bridge =
            self.kernel.find(&desired.name).await?.filter(|link| link.alias.as_deref() == Some(&self.mark(desired)));
        match unused(&link, bridge.map(|bridge| bridge.index)) {
            Ok(()) => Ok(link),
            Err(cause) => Err(HostError::permanent(&doing, ReasonCode::InterfaceInUse, cause)
                .hinting("only interfaces that nothing else uses can be attached to a bridge")),
        }
    }

    async fn detach(&self, desired: &DesiredBridge, port: &str) -> Result<(), HostError> {
        let doing = doing(&BridgeStep::Detach(port.to_owned()), &desired.name);
        let bridge = self.ours(desired).await?;
        if let Some(link) = self.kernel.find(port).await?.filter(|link| link.controller == Some(bridge.index)) {
            self.kernel.set(&doing, LinkUnspec::new_with_ifindex(link.index).nocontroller()).await?;
        }
        self.files(&desired.name).take_from(PORTS, &port.to_owned())
    }
}

fn doing(step: &BridgeStep, bridge: &str) -> String {
    format!("{step} (bridge `{bridge}`)")
}

/// Fails with the reason when the machine uses an interface, other than as a port of `bridge`.
pub(crate) fn unused(port: &Link, bridge: Option<u32>) -> Result<(), String> {
    if port.controller.is_some() && port.controller != bridge {
        return Err(format!("`{}` belongs to another bridge or bond", port.name));
    }
    if port.alias.as_ref().is_some_and(|alias| alias.starts_with("seedbed:tunnel:")) {
        return Err(format!("`{}` is the tunnel of a bridge", port.name));
    }
    match port.addresses.iter().find(|address| address.scope == Reach::Global) {
        Some(address) => Err(format!("`{}` has the address {}", port.name, address.cidr)),
        None => Ok(()),
    }
}

fn foreign(link: &Link) -> String {
    match &link.alias {
        Some(alias) if alias.starts_with("seedbed:") => {
            format!("an interface that was made for another network, or by another daemon (`{alias}`)")
        }
        Some(_) | None => format!("an interface of kind {} that this network did not make", link.kind),
    }
}

/// The SHA-256 digest of a list of texts, in hexadecimal digits.
pub fn digest(parts: &[&str]) -> String {
    let mut hash = Sha256::new();
    for part in parts {
        hash.update(part.len().to_le_bytes());
        hash.update(part.as_bytes());
    }
    HEXLOWER.encode(&hash.finalize())
}

impl HostNetwork for LinuxNetwork {
    fn observe<'a>(&'a self, bridge: &'a DesiredBridge) -> HostFuture<'a, Option<ObservedBridge>> {
        Box::pin(self.observe_now(bridge))
    }

    fn act<'a>(&'a self, bridge: &'a DesiredBridge, step: &'a BridgeStep) -> HostFuture<'a, ()> {
        Box::pin(self.act_now(bridge, step))
    }

    fn judge<'a>(&'a self, bridge: &'a DesiredBridge) -> HostFuture<'a, Option<RejectedSetting>> {
        Box::pin(async move {
            match &bridge.service {
                Some(service) => trial::judge(&self.files(&bridge.name), &bridge.name, service).await,
                None => Ok(None),
            }
        })
    }

    fn attachable<'a>(&'a self, bridge: &'a DesiredBridge, port: &'a str) -> HostFuture<'a, ()> {
        Box::pin(async move { self.free(bridge, port).await.map(|_| ()) })
    }

    fn blocked_by_firewall<'a>(&'a self, bridge: &'a DesiredBridge) -> HostFuture<'a, Option<String>> {
        Box::pin(async move { Ok(self.firewalls.check(bridge).await) })
    }

    fn has_part<'a>(&'a self, bridge: &'a str, part: &'a BridgePart) -> HostFuture<'a, bool> {
        Box::pin(self.has_part_now(bridge, part))
    }

    fn set_part<'a>(&'a self, bridge: &'a str, part: &'a BridgePart) -> HostFuture<'a, ()> {
        Box::pin(self.set_part_now(bridge, part))
    }

    fn links(&self) -> HostFuture<'_, Vec<Link>> {
        Box::pin(self.kernel.links())
    }

    fn link<'a>(&'a self, name: &'a str) -> HostFuture<'a, Option<Link>> {
        Box::pin(self.kernel.link(name))
    }

    fn leases<'a>(&'a self, bridge: &'a str) -> HostFuture<'a, Vec<Lease>> {
        let path = self.files(bridge).path(arguments::file::LEASES);
        let text = std::fs::read_to_string(path).unwrap_or_default();
        Box::pin(std::future::ready(Ok(leases::read(&text))))
    }

    fn reserved<'a>(&'a self, container: &'a str, wanted: &'a [Reservation]) -> HostFuture<'a, ServiceState> {
        Box::pin(async move { reservations::state(&self.networks(), container, wanted) })
    }

    fn reserve<'a>(&'a self, container: &'a str, wanted: &'a [Reservation]) -> HostFuture<'a, ()> {
        Box::pin(async move { reservations::reserve(&self.networks(), container, wanted) })
    }

    fn disturbed(&self) -> Disturbance<'_> {
        Box::pin(async {
            self.listening.call_once(|| {
                links::listen(&self.watch);
                lost_tables::listen(&self.watch);
            });
            self.watch.disturbed().await;
        })
    }
}
