//! Addresses of servers: `HOST:PORT`, with an IPv6 address in brackets.

use std::net::Ipv6Addr;

/// The host and the port of an address; the port is `None` when it is left out. `None` for what is no address.
pub fn split_address(address: &str) -> Option<(&str, Option<u16>)> {
    let (host, port) = match address.strip_prefix('[') {
        Some(rest) => {
            let (host, rest) = rest.split_once(']')?;
            host.parse::<Ipv6Addr>().ok()?;
            (host, rest.strip_prefix(':').or_else(|| rest.is_empty().then_some(""))?)
        }
        None if address.parse::<Ipv6Addr>().is_ok() => (address, ""),
        None => match address.rsplit_once(':') {
            Some((host, port)) if !port.is_empty() => (host, port),
            Some(_) => return None,
            None => (address, ""),
        },
    };
    let names_a_host = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | ':' | '_' | '%');
    if !host.chars().all(names_a_host) {
        return None;
    }
    if port.is_empty() {
        return (!host.is_empty()).then_some((host, None));
    }
    port.parse().ok().map(|port| (host, Some(port)))
}

/// Whether a host stands for all addresses of a machine. It can be listened on, but not be reached.
pub fn is_wildcard(host: &str) -> bool {
    matches!(host, "" | "0.0.0.0" | "::")
}

/// Whether a server that listens on `listen` answers at `address`.
pub fn address_covers(listen: &str, address: &str) -> bool {
    let same_port = |(host, port): (&str, Option<u16>)| {
        is_wildcard(host) && split_address(address).is_some_and(|(_, wanted)| wanted == port)
    };
    is_same_address(listen, address) || split_address(listen).is_some_and(same_port)
}

/// An address with its port: 8443 when none is given.
pub fn with_port(address: &str) -> String {
    with_default_port(address, 8443)
}

/// An address with its port: `port` when none is given.
pub fn with_default_port(address: &str, port: u16) -> String {
    match split_address(address) {
        Some((host, None)) if host.contains(':') => format!("[{host}]:{port}"),
        Some((host, None)) => format!("{host}:{port}"),
        Some((_, Some(_))) | None => address.to_owned(),
    }
}

/// An address in one spelling: an IPv6 address shortened, and a name in lower case.
pub fn canonical_address(address: &str) -> String {
    let Some((host, port)) = split_address(address) else { return address.to_owned() };
    let host = host.parse::<Ipv6Addr>().map_or_else(|_| host.to_ascii_lowercase(), |host| format!("[{host}]"));
    port.map_or_else(|| host.clone(), |port| format!("{host}:{port}"))
}

/// Whether two texts name the same HTTPS address of a server.
pub fn is_same_address(one: &str, other: &str) -> bool {
    canonical_address(&with_port(one)) == canonical_address(&with_port(other))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_split_into_host_and_port() {
        assert_eq!(split_address("10.0.0.1:8443"), Some(("10.0.0.1", Some(8443))));
        assert_eq!(split_address("[::1]:8443"), Some(("::1", Some(8443))));
        assert_eq!(split_address("fd00::1"), Some(("fd00::1", None)));
        assert_eq!(split_address("node1.example"), Some(("node1.example", None)));
        assert_eq!(split_address(":8443"), Some(("", Some(8443))));
        for wrong in ["", "10.0.0.1:", "10.0.0.1:99999", "[::1", "a b:1"] {
            assert_eq!(split_address(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn only_the_same_address_or_all_with_its_port_cover_an_address() {
        for (listen, expected) in
            [("10.0.0.1:8443", true), (":8443", true), ("[::]:8443", true), ("10.0.0.2:8443", false), (":9000", false)]
        {
            assert_eq!(address_covers(listen, "10.0.0.1:8443"), expected, "{listen}");
        }
    }
}
