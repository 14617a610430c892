//! Which servers are reached without the proxy: `core.proxy_ignore_hosts`, read as LXD reads it.

use std::net::IpAddr;

use ipnet::IpNet;

/// Whether a host is the loopback, or in a list of names, domains, addresses and subnets that commas separate. Case and
/// ports do not matter.
pub fn is_direct(host: &str, list: &str) -> bool {
    let (host, list) = (host.trim_end_matches('.').to_ascii_lowercase(), list.to_ascii_lowercase());
    let mut entries = list.split(',').map(str::trim).map(without_port);
    match host.parse::<IpAddr>() {
        Ok(address) => address.is_loopback() || entries.any(|entry| entry == "*" || has_address(entry, address)),
        Err(_) => host == "localhost" || entries.any(|entry| entry == "*" || has_name(entry, &host)),
    }
}

/// An IPv6 address has a port only after brackets.
fn without_port(entry: &str) -> &str {
    match (entry.strip_prefix('['), entry.split_once(':')) {
        (Some(rest), _) => rest.split(']').next().unwrap_or_default(),
        (None, Some((host, port))) if !port.contains(':') => host,
        (None, _) => entry,
    }
}

fn has_name(entry: &str, host: &str) -> bool {
    let domain = entry.trim_start_matches("*.").trim_matches('.');
    host.strip_suffix(domain).is_some_and(|before| before.is_empty() || before.ends_with('.'))
}

fn has_address(entry: &str, address: IpAddr) -> bool {
    entry.parse().or_else(|_| entry.parse::<IpAddr>().map(IpNet::from)).is_ok_and(|net| net.contains(&address))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_domains_addresses_subnets_and_the_loopback_go_past_the_proxy() {
        let list = "A.example:443, .b.example,*.c.example,, 192.0.2.7:8443,198.51.100.0/25, [2001:db8::1]:443,2001:db8::2,fd00::/8";
        let direct = "a.example A.Example. x.a.example b.example x.b.example x.c.example 192.0.2.7 198.51.100.127 \
                      2001:db8::1 2001:DB8:0::2 fd42::9 localhost 127.0.0.2 ::1";
        let proxied = "xa.example example d.example. 192.0.2.6 198.51.100.128 2001:db8::3 fe00::1";
        for host in direct.split_whitespace() {
            assert!(is_direct(host, list), "{host}");
        }
        for host in proxied.split_whitespace() {
            assert!(!is_direct(host, list) && !is_direct(host, "") && is_direct(host, "a.example, *"), "{host}");
        }
    }
}
