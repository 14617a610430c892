//! The addresses of proxy devices: `tcp:10.0.0.1:80,90-99`, `udp:[fd42::1]:53`, `unix:/run/app.sock`.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::ops::RangeInclusive;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The protocol on one side of a proxy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Protocol {
    /// TCP.
    Tcp,
    /// UDP.
    Udp,
    /// A Unix socket.
    Unix,
}

/// One side of a proxy device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProxyAddress {
    /// The protocol.
    pub protocol: Protocol,
    /// The address; `None` for a Unix socket, and when it is left out.
    pub host: Option<IpAddr>,
    /// The path of a Unix socket, or `@` and the name of an abstract one.
    path: Option<String>,
    ports: Vec<RangeInclusive<u16>>,
}

/// One socket of a [`ProxyAddress`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProxySocket {
    /// An address with a port.
    Ip(SocketAddr),
    /// The path of a Unix socket, or `@` and the name of an abstract one.
    Unix(String),
}

impl ProxyAddress {
    /// The number of ports; 0 for a Unix socket.
    pub fn port_count(&self) -> usize {
        self.ports.iter().map(ExactSizeIterator::len).sum()
    }

    /// The path of a Unix socket that has a file.
    pub fn file(&self) -> Option<&str> {
        self.path.as_deref().filter(|path| !path.starts_with('@'))
    }

    /// The address, or the wildcard where it is left out.
    pub fn ip(&self) -> IpAddr {
        self.host.unwrap_or(Ipv4Addr::UNSPECIFIED.into())
    }

    /// The address with each of its ports, in their order.
    pub fn sockets(&self) -> impl Iterator<Item = SocketAddr> + Clone {
        self.ports.iter().cloned().flatten().map(|port| SocketAddr::new(self.ip(), port))
    }

    /// The same, or the Unix socket.
    pub fn endpoints(&self) -> impl Iterator<Item = ProxySocket> + Clone {
        self.sockets().map(ProxySocket::Ip).chain(self.path.clone().map(ProxySocket::Unix))
    }
}

impl fmt::Display for ProxySocket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ip(address) => address.fmt(f),
            Self::Unix(path) => path.escape_debug().fmt(f),
        }
    }
}

impl Protocol {
    /// Its name in addresses.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Tcp => "tcp",
            Self::Udp => "udp",
            Self::Unix => "unix",
        }
    }
}

/// The text is no address of a proxy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NoProxyAddress;

impl FromStr for ProxyAddress {
    type Err = NoProxyAddress;

    fn from_str(text: &str) -> Result<Self, NoProxyAddress> {
        let (protocol, rest) = text.split_once(':').filter(|(_, rest)| !rest.is_empty()).ok_or(NoProxyAddress)?;
        let protocol = match protocol {
            "tcp" => Protocol::Tcp,
            "udp" => Protocol::Udp,
            "unix" => {
                return Ok(Self {
                    protocol: Protocol::Unix,
                    host: None,
                    path: Some(rest.to_owned()),
                    ports: Vec::new(),
                });
            }
            _ => return Err(NoProxyAddress),
        };
        let (host, ports) = split(rest).ok_or(NoProxyAddress)?;
        let host = match host {
            "" => None,
            host => Some(host.parse().map_err(|_| NoProxyAddress)?),
        };
        let ports = ports.split(',').map(range).collect::<Option<_>>().ok_or(NoProxyAddress)?;
        Ok(Self { protocol, host, path: None, ports })
    }
}

// IPv6 addresses are in brackets.
fn split(text: &str) -> Option<(&str, &str)> {
    match text.strip_prefix('[') {
        Some(rest) => rest.split_once("]:"),
        None => text.split_once(':').filter(|(_, ports)| !ports.contains(':')),
    }
}

fn range(item: &str) -> Option<RangeInclusive<u16>> {
    let port = |text: &str| text.parse::<u16>().ok().filter(|_| !text.starts_with('+'));
    match item.split_once('-') {
        None => port(item).map(|port| port..=port),
        Some((first, last)) => {
            port(first).zip(port(last)).filter(|(first, last)| first < last).map(|(first, last)| first..=last)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ports(text: &str) -> Option<usize> {
        text.parse().ok().map(|address: ProxyAddress| address.port_count())
    }

    #[test]
    fn ports_are_counted_and_addresses_read() {
        assert_eq!(ports("tcp:127.0.0.1:80"), Some(1));
        assert_eq!(ports("tcp::80,90-99"), Some(11));
        assert_eq!(ports("udp:[fd42::1]:53"), Some(1));
        assert_eq!(ports("unix:/run/app.sock"), Some(0));
        for wrong in [
            "foo",
            "tpc:127.0.0.1:80",
            "tcp:127.0.0.1:70000",
            "tcp:localhost:80",
            "tcp:127.0.0.1",
            "tcp:fd42::1:80",
            "unix:",
            "tcp::9-7",
        ] {
            assert_eq!(ports(wrong), None, "{wrong}");
        }
    }
}
