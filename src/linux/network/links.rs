//! Listens to the kernel for bridges that are removed or switched off, and for addresses that are removed from them.
//! Without it, the daemon would notice them at the next full check only.

use std::sync::Arc;

use futures_util::StreamExt;
use rtnetlink::MulticastGroup;
use rtnetlink::packet_core::NetlinkPayload;
use rtnetlink::packet_route::RouteNetlinkMessage;
use rtnetlink::packet_route::link::{LinkAttribute, LinkFlags, LinkMessage};

use super::kernel::to_address;
use super::watch::Watch;
use seedbed_host::task;

const GROUPS: [MulticastGroup; 3] = [MulticastGroup::Link, MulticastGroup::Ipv4Ifaddr, MulticastGroup::Ipv6Ifaddr];

/// Reports each loss of a watched bridge to `watch`, as long as the process runs.
pub fn listen(watch: &Arc<Watch>) {
    let (connection, _, mut messages) = match rtnetlink::new_multicast_connection(&GROUPS) {
        Ok(opened) => opened,
        Err(error) => {
            tracing::warn!(%error, "the kernel reports no changes of interfaces; they are checked once a minute");
            return;
        }
    };
    task::spawn(connection);
    let watch = Arc::clone(watch);
    task::spawn(async move {
        while let Some(received) = messages.next().await {
            let (message, _) = match received {
                Ok(received) => received,
                Err(error) => {
                    tracing::warn!(%error, "the kernel reports no more changes of interfaces; they are checked once a minute");
                    return;
                }
            };
            let NetlinkPayload::InnerMessage(message) = message.payload else { continue };
            if let Some(bridge) = changed_bridge(&message, &watch) {
                tracing::warn!(bridge, "a bridge was removed or switched off, or lost an address; it is restored");
                watch.disturb();
            }
        }
    });
}

/// The watched bridge that a message reports as removed, switched off, or without one of its addresses.
fn changed_bridge(message: &RouteNetlinkMessage, watch: &Watch) -> Option<String> {
    match message {
        RouteNetlinkMessage::DelLink(link) => name(link).filter(|name| watch.is_watched(name)),
        RouteNetlinkMessage::NewLink(link) => {
            let is_switched_off =
                link.header.change_mask.contains(LinkFlags::Up) && !link.header.flags.contains(LinkFlags::Up);
            name(link).filter(|name| is_switched_off && watch.is_watched(name))
        }
        RouteNetlinkMessage::DelAddress(address) => watch.bridge_with(address.header.index, to_address(address)?.cidr),
        _ => None,
    }
}

fn name(link: &LinkMessage) -> Option<String> {
    link.attributes.iter().find_map(|attribute| match attribute {
        LinkAttribute::IfName(name) => Some(name.clone()),
        _ => None,
    })
}
