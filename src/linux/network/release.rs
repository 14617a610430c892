//! Gives back DHCP leases in the name of their clients (RFC 2131, 4.4.6): the only way to make a running `dnsmasq` forget one.

use std::net::{IpAddr, Ipv4Addr, UdpSocket};

use super::arguments::file;
use super::{leases, service};
use crate::files::Files;
use seedbed_host::Mac;

const SERVER_PORT: u16 = 67;

/// Ends the IPv4 leases of a bridge that are not to be any more. One that cannot be ended runs out by itself.
pub fn release(files: &Files, is_over: impl Fn(Mac, Ipv4Addr) -> bool) {
    let Some(server) = service::ipv4_address(files) else { return };
    for lease in leases::read(&std::fs::read_to_string(files.path(file::LEASES)).unwrap_or_default()) {
        let (Ok(hwaddr), IpAddr::V4(address)) = (lease.hwaddr.parse(), lease.address) else { continue };
        let send = |socket: UdpSocket| socket.send_to(&message(hwaddr, address, server), (server, SERVER_PORT));
        if is_over(hwaddr, address)
            && let Err(error) = UdpSocket::bind((server, 0)).and_then(send)
        {
            tracing::warn!(%error, %address, "a lease stays until it runs out");
        }
    }
}

fn message(client: Mac, address: Ipv4Addr, server: Ipv4Addr) -> Vec<u8> {
    const REQUEST_ON_ETHERNET: [u8; 3] = [1, 1, 6];
    const MAGIC_COOKIE: &[u8] = &[99, 130, 83, 99];
    const TYPE_RELEASE: &[u8] = &[53, 1, 7];
    const SERVER_IDENTIFIER: &[u8] = &[54, 4];
    const END: &[u8] = &[255];
    let mut header = [0; 236];
    header[..3].copy_from_slice(&REQUEST_ON_ETHERNET);
    header[12..16].copy_from_slice(&address.octets());
    header[28..34].copy_from_slice(&client.0);
    [&header[..], MAGIC_COOKIE, TYPE_RELEASE, SERVER_IDENTIFIER, &server.octets(), END].concat()
}
