//! Gives back DHCP leases in the name of their clients (RFC 2131, 4.4.6): the only way to make a running `dnsmasq` forget one.

use std::net::{IpAddr, Ipv4Addr, UdpSocket};

use super::arguments::file;
use super::{leases, service};
use crate::files::Files;
use seedbed_host::{HostError, Mac};
use seedbed_model::ReasonCode;

const SERVER_PORT: u16 = 67;

/// Ends the IPv4 leases of a bridge that are not to be any more. One that cannot be ended runs out by itself.
///
/// # Errors
/// While the server starts: it has read its file, and receives no message yet.
pub fn release(files: &Files, is_over: impl Fn(Mac, Ipv4Addr) -> bool) -> Result<(), HostError> {
    let _no_launch = service::exclude_launches();
    let text = std::fs::read_to_string(files.path(file::LEASES)).unwrap_or_default();
    let ended = |line: &str| {
        let lease = leases::read(line).pop()?;
        let (Ok(hwaddr), IpAddr::V4(address)) = (lease.hwaddr.parse(), lease.address) else { return None };
        is_over(hwaddr, address).then_some((hwaddr, address))
    };
    if text.lines().all(|line| ended(line).is_none()) {
        return Ok(());
    }
    if !service::runs(files) {
        // The next server would read the lease, and answer with its address for the name of the container.
        let rest: String = text.split_inclusive('\n').filter(|line| ended(line).is_none()).collect();
        return files.write_text(file::LEASES, &rest);
    }
    if !service::is_listening(files) {
        return Err(HostError::transient("end a DHCP lease", ReasonCode::ServiceFailed, "the server is starting"));
    }
    let Some(server) = service::ipv4_address(files) else { return Ok(()) };
    for (hwaddr, address) in text.lines().filter_map(ended) {
        let send = |socket: UdpSocket| socket.send_to(&message(hwaddr, address, server), (server, SERVER_PORT));
        if let Err(error) = UdpSocket::bind((server, 0)).and_then(send) {
            tracing::warn!(%error, %address, "a lease stays until it expires");
        }
    }
    Ok(())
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_ends_while_no_server_runs() {
        let dir = tempfile::tempdir().unwrap();
        let files = Files::in_dir(dir.path().to_owned());
        let (db, rest) = ("0 00:16:3e:01:02:03 10.0.0.7 db *\n", "0 00:16:3e:01:02:04 10.0.0.8 web *\nduid 00:01\n");
        files.write_text(file::LEASES, &format!("{db}{rest}")).unwrap();
        release(&files, |_, address| address == Ipv4Addr::new(10, 0, 0, 7)).unwrap();
        assert_eq!(std::fs::read_to_string(files.path(file::LEASES)).unwrap(), rest);
    }
}
