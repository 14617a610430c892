//! Reads the keys that lead and limit the traffic of an instance: proxy devices, and the rates of interfaces. Pure.

use std::net::IpAddr;

use crate::instance::expand::Expanded;
use crate::registry::Problem;
use crate::tables::value::{read_bool, read_size};
use seedbed_host::{Account, Protocol, Proxy, ProxyAddress, ProxyMode};
use seedbed_model::{Code, Config};

/// A key of a device, and what is wrong with it.
pub type Fault = (&'static str, String);

const NOBODY: u32 = 65_534;
/// Below this an interface could not even ask for its address.
const RATE_MIN_BPS: u64 = 1_000;

/// What is wrong with these keys in all devices of an instance.
pub fn check(all: &Expanded) -> Vec<Problem> {
    let problem = |(name, device): (&String, &Config)| {
        let (key, why) = match device.value("type")? {
            "proxy" => proxy(device, all).err()?,
            "nic" => rates_bps(device).err()?,
            _ => return None,
        };
        Some(Problem::in_value(
            Code::InvalidDevice,
            &["devices", name, key],
            format!("device `{name}`: `{key}`: {why}"),
        ))
    };
    all.devices.iter().filter_map(problem).collect()
}

/// How many bits a second an interface may receive and send. `limits.max` stands for both, and wins.
pub fn rates_bps(nic: &Config) -> Result<(Option<u64>, Option<u64>), Fault> {
    let rate = |key: &'static str| {
        let Some(text) = nic.value(key) else { return Ok(None) };
        // The prefixes are those of sizes.
        let number = text.strip_suffix("bit").map_or_else(|| text.parse().ok(), |it| read_size(&format!("{it}B")));
        match number {
            Some(0) => Ok(None),
            Some(RATE_MIN_BPS..) => Ok(number),
            _ => Err((key, format!("`{text}` is not a rate of 1kbit or more: write it as 100Mbit or 1Gbit"))),
        }
    };
    let both = rate("limits.max")?;
    Ok((both.or(rate("limits.ingress")?), both.or(rate("limits.egress")?)))
}

/// A proxy device of an instance that has `all`.
pub fn proxy(device: &Config, all: &Expanded) -> Result<Proxy, Fault> {
    let is_on = |key: &str| device.value(key).and_then(read_bool) == Some(true);
    let (listen, mut connect) = (address(device, "listen")?, address(device, "connect")?);
    if (listen.protocol == Protocol::Udp) != (connect.protocol == Protocol::Udp) {
        return Err(("connect", "udp on one side only is not supported".to_owned()));
    }
    let mode = match device.value("bind") {
        _ if is_on("nat") => ProxyMode::Nat,
        None | Some("host") => ProxyMode::Inbound,
        Some("instance" | "container" | "guest") => ProxyMode::Outbound,
        Some(other) => return Err(("bind", format!("`{other}` is neither host nor instance"))),
    };
    if mode == ProxyMode::Nat {
        connect.host = Some(static_address(listen.ip(), connect.ip(), all)?);
    }
    // Only Unix sockets care who connects: nothing else needs the machine's root.
    let user = if mode == ProxyMode::Outbound && connect.protocol != Protocol::Unix { NOBODY } else { 0 };
    let number = |key: &'static str, radix: u32, usual: u32| {
        let read = |text| u32::from_str_radix(text, radix).map_err(|cause| (key, cause.to_string()));
        device.value(key).map_or(Ok(usual), read)
    };
    Ok(Proxy {
        listen,
        connect,
        mode,
        sends_header: is_on("proxy_protocol"),
        socket_owner: Account { uid: number("uid", 10, 0)?, gid: number("gid", 10, 0)? },
        socket_mode: number("mode", 8, 0o644)?,
        run_as: Account { uid: number("security.uid", 10, user)?, gid: number("security.gid", 10, user)? },
    })
}

fn address(device: &Config, key: &'static str) -> Result<ProxyAddress, Fault> {
    let why = match device.value(key).unwrap_or_default().parse::<ProxyAddress>() {
        Err(_) => "write it as tcp:127.0.0.1:80",
        Ok(address) if address.file().is_some_and(|path| !path.starts_with('/')) => "the path must be absolute",
        Ok(address) if address.port_count() > u16::MAX.into() => "it names ports more than once",
        Ok(address) => return Ok(address),
    };
    Err((key, why.to_owned()))
}

/// incus#3498: rules that lead to a leased address lead to somebody else one day.
fn static_address(listen: IpAddr, connect: IpAddr, all: &Expanded) -> Result<IpAddr, Fault> {
    let key = if listen.is_ipv4() { "ipv4.address" } else { "ipv6.address" };
    let nics = all.devices.values().filter(|device| device.value("type") == Some("nic"));
    let mut addresses = nics.filter_map(|nic| nic.value(key)?.parse::<IpAddr>().ok());
    let found = addresses.find(|address| connect.is_unspecified() || *address == connect);
    found.ok_or_else(|| ("connect", format!("with `nat` it must be the `{key}` of one of the instance's interfaces")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_are_bits_and_the_limit_for_both_directions_wins() {
        let ingress = |text| rates_bps(&Config::from([("limits.ingress", text)])).map(|(ingress, _)| ingress);
        for (text, bps) in [("8kbit", 8_000), ("10Mbit", 10_000_000), ("1Gibit", 1 << 30), ("2000bit", 2_000)] {
            assert_eq!(ingress(text), Ok(Some(bps)), "{text}");
        }
        for text in ["10MB", "fast", "bit", "5", "-1Mbit"] {
            assert!(ingress(text).is_err(), "{text}");
        }
        let both = Config::from([("limits.ingress", "1Mbit"), ("limits.max", "2000")]);
        assert_eq!(rates_bps(&both), Ok((Some(2_000), Some(2_000))));
    }
}
