//! Listens to the kernel for tables of ACLs that are deleted, as by the `flush ruleset` of another firewall.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use rustix::net::netlink::{NETFILTER, SocketAddrNetlink};
use rustix::net::{AddressFamily, SocketFlags, SocketType, bind, socket_with};
use seedbed_host::task;
use tokio::io::Interest;

use super::watch::Watch;
use crate::process::registered;

/// The bit of `NFNLGRP_NFTABLES`.
const GROUP: u32 = 1 << 6;
const NEW_TABLE: u16 = 0x0a00;
const DELETED_TABLE: u16 = 0x0a02;
/// It ends each transaction.
const NEW_GENERATION: u16 = 0x0a0f;
/// The name of a table is the first attribute, after the headers of netlink, netfilter and the attribute.
const NAME_AT: usize = 24;
const FILTERS: [&[u8]; 2] = [b"seedbed-acl.", b"seedbed-filter."];

/// Reports to `watch` each transaction that leaves such a table deleted, as long as the process runs.
pub fn listen(watch: &Arc<Watch>) {
    let watch = Arc::clone(watch);
    task::spawn(async move {
        if let Err(error) = report(&watch).await {
            tracing::warn!(%error, "the kernel reports no changes of nftables; lost ACLs are restored only once a minute");
        }
    });
}

async fn report(watch: &Watch) -> io::Result<()> {
    let socket = socket_with(
        AddressFamily::NETLINK,
        SocketType::RAW,
        SocketFlags::NONBLOCK | SocketFlags::CLOEXEC,
        Some(NETFILTER),
    )?;
    bind(&socket, &SocketAddrNetlink::new(0, GROUP))?;
    let (socket, mut buffer, mut deleted) =
        (registered(socket, Interest::READABLE | Interest::ERROR)?, vec![0; 1 << 16], BTreeSet::new());
    loop {
        let mut rest = match socket
            .async_io(Interest::READABLE | Interest::ERROR, |it| Ok(rustix::io::read(it, &mut buffer[..])?))
            .await
        {
            // Messages were dropped.
            Err(error) if error.raw_os_error() == Some(rustix::io::Errno::NOBUFS.raw_os_error()) => {
                watch.disturb();
                continue;
            }
            count => &buffer[..count?],
        };
        while let [a, b, c, d, low, high, ..] = *rest {
            let name = rest.get(NAME_AT..).unwrap_or_default().split(|byte| *byte == 0).next().unwrap_or_default();
            match u16::from_ne_bytes([low, high]) {
                DELETED_TABLE if FILTERS.iter().any(|start| name.starts_with(start)) => deleted.extend([name.to_vec()]),
                NEW_TABLE => deleted.retain(|it| it != name),
                NEW_GENERATION if !std::mem::take(&mut deleted).is_empty() => watch.disturb(),
                _ => {}
            }
            rest =
                rest.get((u32::from_ne_bytes([a, b, c, d]) as usize).max(1).next_multiple_of(4)..).unwrap_or_default();
        }
    }
}
