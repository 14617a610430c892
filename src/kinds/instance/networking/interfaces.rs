//! The interfaces of an instance: their types, their names, and the settings of those that are on no bridge. Pure.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

use super::traffic::Fault;
use crate::instance::InstanceSpec;
use crate::instance::expand::{Expanded, expand};
use crate::registry::{ContentInput, Inputs};
use seedbed_host::{DirectNic, Nic, NicConnection, RoutedFamily};
use seedbed_model::{Config, Key};

/// The types of networks that lend their settings to an interface of the same type.
pub const OF_PARENTS: [&str; 2] = ["macvlan", "physical"];
const HOST_ADDRESSES: [(&str, IpAddr); 2] = [
    ("ipv4", IpAddr::V4(Ipv4Addr::new(169, 254, 0, 1))),
    ("ipv6", IpAddr::V6(Ipv6Addr::new(0xfe80, 0, 0, 0, 0, 0, 0, 1))),
];

/// The managed networks that an instance names. `found` has its profiles.
pub fn networks(key: &Key, spec: &InstanceSpec, found: &Inputs) -> Vec<Key> {
    let devices = expand(spec, found).devices;
    let names = devices.values().filter(|device| is_nic(device)).filter_map(|device| device.value("network"));
    names.map(|name| Key::in_project("network", &key.project, name)).collect()
}

/// Whether an input can change a container. What changes in a bridge changes none.
pub fn can_change_container(input: &ContentInput) -> bool {
    let has_parent = input.content.as_ref().is_some_and(|content| OF_PARENTS.contains(&content.spec.text("type")));
    input.key.kind.as_str() != "network" || has_parent
}

/// The interfaces by the names of their devices, each with its `name`, and with the keys of a network that is no bridge.
pub fn resolved(all: &Expanded, inputs: &Inputs) -> BTreeMap<String, Config> {
    let mut nics = all.devices.clone();
    nics.retain(|_, device| is_nic(device));
    let taken: Vec<String> = nics.values().filter_map(|nic| nic.value("name")).map(str::to_owned).collect();
    // Interfaces without a name get the first free one, in the order of their devices.
    let mut free = (0_u32..).map(|number| format!("eth{number}")).filter(|name| !taken.contains(name));
    for nic in nics.values_mut() {
        if nic.value("name").is_none() {
            nic.extend(free.next().map(|name| ("name".to_owned(), name)));
        }
        let is_its = |input: &&ContentInput| {
            input.key.kind.as_str() == "network" && nic.value("network") == Some(input.key.name.as_str())
        };
        if let Some(network) = inputs.iter().find(is_its).and_then(|input| input.content.as_ref()) {
            let lent = network.spec.config().overlaid(&network.config).0.into_iter();
            nic.extend(lent.filter(|(key, _)| ["parent", "mtu", "vlan"].contains(&key.as_str())));
            nic.insert("nictype".to_owned(), network.spec.text("type").to_owned());
        }
    }
    nics
}

pub(super) fn is_nic(device: &Config) -> bool {
    device.value("type") == Some("nic")
}

/// Whether an interface is a port of a bridge.
pub fn is_bridged(nic: &Config) -> bool {
    nic.value("nictype").is_none_or(|kind| kind == "bridged")
}

/// Whether an interface is one end of a veth pair.
pub fn has_peer(nic: &Config) -> bool {
    nic.value("nictype").is_none_or(|kind| !OF_PARENTS.contains(&kind))
}

/// The settings of a macvlan, physical or routed interface; `None` for another one. `nic` has its names and addresses.
pub fn direct(device: &Config, nic: Nic) -> Result<Option<DirectNic>, Fault> {
    let connection = match device.value("nictype") {
        Some("macvlan") => NicConnection::Macvlan(device.value("mode").unwrap_or("bridge").to_owned()),
        Some("physical") => NicConnection::Physical,
        Some("routed") => {
            let families = HOST_ADDRESSES.map(|(family, usual)| routed(device, family, usual).transpose());
            let families = families.into_iter().flatten().collect::<Result<_, _>>()?;
            NicConnection::Routed { host_name: nic.host_name, families }
        }
        _ => return Ok(None),
    };
    let vlan = list::<u16>(device, "vlan").ok_or_else(|| ("vlan", "it is not a number".to_owned()))?;
    let keeps_its_address = connection == NicConnection::Physical && device.value("hwaddr").is_none();
    Ok(Some(DirectNic {
        name: nic.name,
        parent: device.value("parent").map(str::to_owned),
        vlan: vlan.first().copied().filter(|id| *id != 0),
        hwaddr: (!keeps_its_address).then_some(nic.hwaddr),
        mtu: nic.mtu,
        connection,
    }))
}

fn routed(device: &Config, family: &str, usual: IpAddr) -> Result<Option<RoutedFamily>, Fault> {
    let key = |name: &str| format!("{family}.{name}");
    let read = || {
        Some(RoutedFamily {
            addresses: list(device, &key("address"))?,
            routes: list(device, &key("routes"))?,
            host_address: list(device, &key("host_address"))?.first().copied().unwrap_or(usual),
            is_gateway: device.value(&key("gateway")) != Some("none"),
        })
    };
    let routed = read().ok_or_else(|| ("nictype", format!("one of its `{family}` addresses or routes is invalid")))?;
    Ok((!routed.addresses.is_empty()).then_some(routed))
}

fn list<T: FromStr>(device: &Config, key: &str) -> Option<Vec<T>> {
    device.value(key).into_iter().flat_map(|text| text.split(',')).map(|item| item.trim().parse().ok()).collect()
}
