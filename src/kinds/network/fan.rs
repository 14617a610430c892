//! Fan bridges: each member gets a /24 of the overlay that follows from its address in the underlay, as in LXD. Pure.
//!
//! Each member reports that address in its placement, and reads those of the others from theirs.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use super::NetworkSpec;
use super::settings::{Settings, Wrong};
use crate::registry::Local;
use seedbed_host::{Cidr, Family, HostError, Link, Reach, Tunnel, TunnelEnds};
use seedbed_model::{Code, CollectMap as _, Config, MemberName, Object, ReasonCode, suggest};

/// The subnet that carries the overlay.
pub const UNDERLAY: &str = "fan.underlay_subnet";
const OVERLAY: &str = "fan.overlay_subnet";
/// The member-specific key with a member's address in the underlay, and the prefix length of the underlay.
pub const ADDRESS: &str = crate::registry::inputs::PUBLISHED_KEY;

const USUAL_OVERLAY: Cidr = Cidr { address: IpAddr::V4(Ipv4Addr::new(240, 0, 0, 0)), prefix: 8 };
/// The keys of addresses that a fan bridge takes.
const OF_IPV4: [&str; 4] = ["ipv4.dhcp.expiry", "ipv4.firewall", "ipv4.nat", "ipv4.nat.order"];
/// Its interface is called `NAME-fan`.
const NAME_BYTES_MAX: usize = 11;
/// The headers of VXLAN, UDP, IPv4 and Ethernet.
const OVERHEAD_BYTES: u32 = 50;

/// Whether a bridge is a fan bridge.
pub fn is_fan(config: &Config) -> bool {
    config.value("bridge.mode") == Some("fan")
}

/// The name of its VXLAN interface.
pub fn interface(bridge: &str) -> String {
    format!("{bridge}-fan")
}

/// The keys that do not fit the mode of a bridge.
pub fn check(name: &str, config: &Config) -> Vec<Wrong> {
    let wrong = |key: &str, message: String| Wrong { code: Code::InvalidSubnet, key: key.to_owned(), message };
    let keys = config.keys().filter(|key| config.value(key).is_some());
    if !is_fan(config) {
        let of_fans = keys.filter(|key| key.starts_with("fan."));
        return of_fans.map(|key| wrong(key, format!("`{key}` needs `bridge.mode: fan`"))).collect();
    }
    let is_own = |key: &&String| {
        let is_of_addresses = key.starts_with("ipv4.") || key.starts_with("ipv6.") || *key == "bridge.hwaddr";
        is_of_addresses && !OF_IPV4.contains(&key.as_str())
    };
    let text = |key: &String| format!("a fan bridge takes no `{key}`: each member derives its own addresses");
    let mut found: Vec<Wrong> = keys.filter(is_own).map(|key| wrong(key, text(key))).collect();
    found.extend(subnets(config).err());
    let too_long = format!("the name of a fan bridge may have at most {NAME_BYTES_MAX} characters");
    found.extend((name.len() > NAME_BYTES_MAX).then(|| wrong("bridge.mode", too_long)));
    found
}

/// The overlay, and the underlay unless it is left open.
fn subnets(config: &Config) -> Result<(Cidr, Option<Cidr>), Wrong> {
    let read = |key: &str, fits: &dyn Fn(u8) -> bool, sizes: &str| {
        let Some(text) = config.value(key).filter(|text| key == OVERLAY || *text != "auto") else { return Ok(None) };
        let subnet =
            text.parse::<Cidr>().ok().filter(|it| it.address.is_ipv4() && *it == it.subnet() && fits(it.prefix));
        let message = format!("`{text}` is not an IPv4 subnet of {sizes}");
        subnet.map(Some).ok_or_else(|| Wrong { code: Code::InvalidSubnet, key: key.to_owned(), message })
    };
    let overlay = read(OVERLAY, &|prefix| matches!(prefix, 8 | 16), "the size /8 or /16")?.unwrap_or(USUAL_OVERLAY);
    let least = overlay.prefix + 8;
    let sizes = format!("a size from /{least} to /30, which fits into the overlay {overlay}");
    match read(UNDERLAY, &|prefix| (least..=30).contains(&prefix), &sizes)? {
        Some(underlay) if underlay.overlaps(overlay) => {
            let message = format!("the overlay {overlay} contains the underlay {underlay}");
            Err(Wrong { code: Code::InvalidSubnet, key: UNDERLAY.to_owned(), message })
        }
        underlay => Ok((overlay, underlay)),
    }
}

/// The overlay of a fan bridge; `None` for another network.
pub fn overlay(config: &Config) -> Option<Cidr> {
    subnets(config).ok().filter(|_| is_fan(config)).map(|(overlay, _)| overlay)
}

/// The underlay for these members: the /24 or else the /16 that has them all.
pub fn underlay_of(members: &[IpAddr]) -> Option<Cidr> {
    let first = members.first().copied().filter(|address| address.is_ipv4() && !address.is_loopback())?;
    let mut candidates = [24, 16].into_iter().map(|prefix| Cidr { address: first, prefix }.subnet());
    candidates.find(|subnet| members.iter().all(|member| subnet.contains(*member)))
}

/// The subnet of the member that has this address in the underlay.
fn subnet(overlay: Cidr, underlay: Cidr) -> Cidr {
    let ([a, b, ..], [.., c, d]) = (v4(overlay.address).octets(), v4(underlay.address).octets());
    let address = match (overlay.prefix, underlay.prefix) {
        (16, _) => Ipv4Addr::new(a, b, d, 0),
        (_, 24..) => Ipv4Addr::new(a, d, 0, 0),
        _ => Ipv4Addr::new(a, c, d, 0),
    };
    Cidr { address: address.into(), prefix: 24 }
}

/// The part of a fan that a member has; `None` for another network, and until the member has reported its address.
pub fn fan_subnet_of(network: &Object, member: &MemberName) -> Option<Cidr> {
    Some(subnet(overlay(&network.spec.config())?, network.placements.get(member)?.config.value(ADDRESS)?.parse().ok()?))
}

fn v4(address: IpAddr) -> Ipv4Addr {
    if let IpAddr::V4(address) = address { address } else { Ipv4Addr::UNSPECIFIED }
}

/// The place of one member in a fan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FanPlace {
    overlay: Cidr,
    /// Its address, with the prefix length of the underlay.
    pub address: Cidr,
    mtu: u32,
}

impl FanPlace {
    /// Finds the member's address among its interfaces.
    pub fn find(local: &Local<NetworkSpec>, links: &[Link]) -> Result<Self, HostError> {
        let (name, doing) = (&local.key.name, format!("create the bridge `{}`", local.key.name));
        let (overlay, underlay) = subnets(&local.spec.config)
            .map_err(|wrong| HostError::permanent(&doing, ReasonCode::InvalidConfig, wrong.message))?;
        let is_candidate = |link: &&Link| link.kind != "loopback" && link.name != *name;
        let mut held =
            links.iter().filter(is_candidate).flat_map(|link| link.addresses.iter().map(move |it| (link, it)));
        let found = held.find(|(link, it)| match underlay {
            Some(underlay) => underlay.contains(it.cidr.address),
            None => it.scope == Reach::Global && it.cidr.address.is_ipv4() && link.alias.is_none(),
        });
        let Some((link, found)) = found else {
            let within = underlay.map(|underlay| format!(" in the underlay {underlay}")).unwrap_or_default();
            return Err(HostError::permanent(
                doing,
                ReasonCode::NoUnderlay,
                format!("the member has no IPv4 address{within}"),
            )
            .hinting(format!(
                "name a subnet that all members are in: {}",
                suggest!("network set {} {}=…", name, UNDERLAY)
            )));
        };
        let prefix = underlay.map_or(found.cidr.prefix.max(overlay.prefix + 8), |underlay| underlay.prefix);
        let most = link.mtu.saturating_sub(OVERHEAD_BYTES);
        let mtu = Settings(&local.spec.config).mtu().ok().flatten().map_or(most, |mtu| mtu.min(most));
        Ok(Self { overlay, address: Cidr { address: found.cidr.address, prefix }, mtu })
    }

    /// The keys that make a standard bridge the member's part of the fan. Instances get the netmask of the whole overlay.
    pub fn keys(&self) -> Config {
        let own = subnet(self.overlay, self.address);
        Config::from([
            ("ipv4.address", format!("{}/{}", own.nth(1), self.overlay.prefix).as_str()),
            ("ipv4.dhcp.ranges", &format!("{}-{}", own.nth(2), own.nth_last(1))),
            ("bridge.mtu", &self.mtu.to_string()),
        ])
    }

    /// The tunnel to the other members that have reported their addresses.
    pub fn tunnel(&self, local: &Local<NetworkSpec>) -> Tunnel {
        let reported = local.inputs.get(&local.key).and_then(|own| own.spec.0.get("members")?.as_object());
        let others = reported.into_iter().flatten().filter(|(member, _)| *member != local.member.as_str());
        let own = subnet(self.overlay, self.address);
        let addresses = others.filter_map(|(_, address)| address.as_str()?.parse::<Cidr>().ok());
        let mut peers: Vec<(Cidr, Ipv4Addr)> = Vec::new();
        for address in addresses.filter(|other| self.address.subnet() == other.subnet()) {
            let theirs = subnet(self.overlay, address);
            let is_new = theirs != own && peers.iter().all(|(taken, _)| *taken != theirs);
            peers.extend(is_new.then_some((theirs, v4(address.address))));
        }
        let ends = TunnelEnds::Fan { local: v4(self.address.address), gateway: v4(own.nth(1)), peers };
        let id = u32::from(v4(self.overlay.address)) >> 8;
        Tunnel { name: interface(&local.key.name), id, port: Tunnel::USUAL_PORT, mtu: self.mtu, ends }
    }
}

/// The DNS server for each name that the member `me` does not know itself: the instances of other members, and the reverse
/// zones of their subnets. `None` for a network that is no fan.
pub fn foreign_names<'a>(
    network: &Object,
    me: &MemberName,
    instances: impl Iterator<Item = (&'a str, &'a MemberName)>,
) -> Option<BTreeMap<String, Ipv4Addr>> {
    let config = Some(network.spec.config()).filter(is_fan)?;
    let ((overlay, _), domain) = (subnets(&config).ok()?, Settings(&config).domain().ok()?);
    let others = network.assigned().filter(|(member, _)| *member != me);
    let servers: BTreeMap<&MemberName, Ipv4Addr> = others
        .filter_map(|(member, it)| Some((member, v4(subnet(overlay, it.config.value(ADDRESS)?.parse().ok()?).nth(1)))))
        .collect_map();
    let zones = servers.values().map(|server| {
        let [a, b, c, _] = server.octets();
        (format!("{c}.{b}.{a}.in-addr.arpa"), *server)
    });
    // The name of a project may have characters that no domain has.
    let instances = instances.filter(|(name, _)| super::settings::is_domain(name));
    let names = instances.filter_map(|(name, member)| Some((format!("{name}.{domain}"), *servers.get(member)?)));
    Some(zones.chain(names).collect_map())
}

/// The DNS domain of a bridge, and the subnet of the IPv4 addresses of its instances on all members.
pub fn name_space(config: &Config) -> Option<(&str, Cidr)> {
    let subnet = if is_fan(config) { subnets(config).ok()?.0 } else { Settings(config).address(Family::V4).ok()?? };
    Some((Settings(config).domain().ok()?, subnet))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_get_the_subnets_that_lxd_gives_them() {
        for (overlay, address, wanted) in [
            ("240.0.0.0/8", "10.0.2.15/24", "240.15.0.0/24"),
            ("240.0.0.0/8", "172.16.3.4/16", "240.3.4.0/24"),
            ("250.1.0.0/16", "10.0.2.15/24", "250.1.15.0/24"),
            ("240.0.0.0/8", "10.106.9.2/20", "240.9.2.0/24"),
        ] {
            let found = subnet(overlay.parse().expect("a subnet"), address.parse().expect("an address"));
            assert_eq!(found.to_string(), wanted);
        }
    }

    #[test]
    fn the_chosen_underlay_has_all_members() {
        let chosen = |members: &[&str]| {
            let members: Vec<IpAddr> = members.iter().map(|it| it.parse().expect("an address")).collect();
            underlay_of(&members).map(|subnet| subnet.to_string())
        };
        assert_eq!(chosen(&["10.0.2.15", "10.0.2.16"]).as_deref(), Some("10.0.2.0/24"));
        assert_eq!(chosen(&["10.0.2.15", "10.0.3.15"]).as_deref(), Some("10.0.0.0/16"));
        assert_eq!([chosen(&["10.0.2.15", "10.1.0.1"]), chosen(&["fd00::1"]), chosen(&[])], [None, None, None]);
    }
}
