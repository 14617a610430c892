//! The keys `tunnel.NAME.*` of a bridge. Pure.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};

use super::settings::{Settings, Wrong, interface_fault};
use seedbed_host::{Tunnel, TunnelEnds};
use seedbed_model::Code;

/// The MTU of a bridge with tunnels, unless it names one.
pub const MTU: u32 = 1400;
const USUAL_GROUP: IpAddr = IpAddr::V4(Ipv4Addr::new(239, 0, 0, 1));

/// The VXLAN tunnels of a bridge. As in LXD, a tunnel without a protocol is left out, so that its keys can be set one by one.
pub fn tunnels(bridge: &str, settings: Settings<'_>) -> Result<Vec<Tunnel>, Wrong> {
    let keys = settings.0.keys().filter(|key| settings.text(key) == Some("vxlan"));
    let names: BTreeSet<&str> = keys.filter_map(|key| key.strip_prefix("tunnel.")?.strip_suffix(".protocol")).collect();
    names.into_iter().map(|name| tunnel(bridge, name, settings)).collect()
}

/// The keys `remote` that have no effect, because their tunnels lack `local`.
pub fn half_unicast(settings: Settings<'_>) -> impl Iterator<Item = &String> {
    let lacks_local = move |tunnel: &str| settings.text(&format!("{tunnel}.local")).is_none();
    settings
        .0
        .keys()
        .filter(move |key| key.starts_with("tunnel.") && key.strip_suffix(".remote").is_some_and(lacks_local))
}

fn tunnel(bridge: &str, name: &str, settings: Settings<'_>) -> Result<Tunnel, Wrong> {
    let key = |field: &str| format!("tunnel.{name}.{field}");
    let interface = format!("{bridge}-{name}");
    if let Some(fault) = interface_fault(&interface) {
        let message = format!("the interface of this tunnel cannot be called `{interface}`: {fault}");
        return Err(Wrong { code: Code::InvalidInterface, key: key("protocol"), message });
    }
    let address = |field: &str| settings.one(&key(field), "an IP address", |text| text.parse::<IpAddr>().ok());
    let ttl = settings.one(&key("ttl"), "a number from 0 to 255", |text| text.parse().ok())?.unwrap_or(1);
    let ends = match address("local")?.zip(address("remote")?) {
        Some((local, remote)) => TunnelEnds::Unicast { local, remote, ttl },
        None => {
            let read = |text: &str| interface_fault(text).is_none().then(|| text.to_owned());
            let interface = settings.one(&key("interface"), "the name of an interface", read)?;
            let group = settings
                .one(&key("group"), "a multicast address", |text| text.parse().ok().filter(IpAddr::is_multicast))?;
            TunnelEnds::Multicast { group: group.unwrap_or(USUAL_GROUP), interface, ttl }
        }
    };
    let id =
        settings.one(&key("id"), "a number from 0 to 16777215", |text| text.parse().ok().filter(|id| *id < 1 << 24))?;
    let port = settings.one(&key("port"), "a port", |text| text.parse::<u16>().ok())?.filter(|port| *port != 0);
    let mtu = settings.mtu()?.unwrap_or(MTU);
    Ok(Tunnel { name: interface, id: id.unwrap_or(1), port: port.unwrap_or(Tunnel::USUAL_PORT), mtu, ends })
}
