//! The addresses that follow instances: the machine has them on the interface in whose subnet they are.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use super::{LinuxGuard, leases};
use crate::{Doing, ToolCommand};
use seedbed_host::{Family, HostError, Link, task};
use seedbed_model::ReasonCode;

const ADDRESSES: &str = "addresses.json";

/// An address that this daemon has added.
#[derive(Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
struct AddedAddress {
    link: String,
    has_lifetime: bool,
}

impl LinuxGuard {
    pub(super) async fn set_addresses_now(&self, wanted: &BTreeMap<IpAddr, Option<Duration>>) -> Result<(), HostError> {
        let files = leases::files(&self.state);
        let mut added: BTreeMap<IpAddr, AddedAddress> = files.read(ADDRESSES).unwrap_or_default();
        if added.is_empty() && wanted.is_empty() {
            return Ok(());
        }
        let (links, mut outcome) = (self.kernel.links().await?, Ok(()));
        let is_present =
            |address: &IpAddr| links.iter().flat_map(|it| &it.addresses).any(|it| it.cidr.address == *address);
        for (address, earlier) in added.clone().into_iter().filter(|(address, _)| !wanted.contains_key(address)) {
            if is_present(&address) {
                self.ip(&["address", "delete", &alone(address), "dev", &earlier.link]).await?;
            }
            added.remove(&address);
            files.write(ADDRESSES, &added)?;
        }
        for (address, until) in wanted {
            let earlier = added.get(address);
            // One of the machine's own addresses is left as it is.
            if is_present(address) && earlier.is_none_or(|it| !it.has_lifetime && until.is_none()) {
                continue;
            }
            let Some(link) = link_for(*address, &links) else {
                let cause = "no interface of this machine is in its subnet";
                outcome =
                    Err(HostError::permanent(format!("take the address {address}"), ReasonCode::InvalidConfig, cause));
                continue;
            };
            let next = AddedAddress { link: link.name.clone(), has_lifetime: until.is_some() };
            if added.insert(*address, next.clone()) != Some(next) {
                files.write(ADDRESSES, &added)?;
            }
            outcome = outcome.and(self.take(*address, &link.name, *until, !is_present(address)).await);
        }
        outcome
    }

    async fn take(&self, address: IpAddr, link: &str, until: Option<Duration>, is_new: bool) -> Result<(), HostError> {
        let seconds = until.map(|until| until.saturating_sub(leases::now()).as_secs().max(1).to_string());
        let lifetime = seconds.as_deref().unwrap_or("forever");
        if address.is_ipv6() && is_new {
            // The kernel then announces it.
            let setting = std::path::Path::new("/proc/sys/net/ipv6/conf").join(link).join("ndisc_notify");
            std::fs::write(&setting, "1").doing("write", &setting)?;
        }
        // A deprecated address is not chosen as the source of the machine's own connections.
        let args = ["address", "replace", &alone(address), "dev", link, "valid_lft", lifetime, "preferred_lft", "0"];
        // The earlier holder may still have it, and the kernel never repeats a failed detection of duplicates.
        self.ip(&Vec::from_iter(args.into_iter().chain(address.is_ipv6().then_some("nodad")))).await?;
        if address.is_ipv4() && is_new {
            let (runner, arping) =
                (self.runner.clone(), ToolCommand::new("arping", ["-U", "-c", "3", "-I", link, &address.to_string()]));
            task::spawn(async move {
                if let Err(error) = runner.run(arping).await.and_then(|it| it.checked("run arping")) {
                    tracing::warn!(%error, %address, "the address is not announced, so neighbours find it later");
                }
            });
        }
        Ok(())
    }

    async fn ip(&self, args: &[&str]) -> Result<(), HostError> {
        let command = ToolCommand::new("ip", args.iter().copied());
        let doing = format!("run `{command}`");
        self.runner.run(command).await?.checked(&doing).map(drop)
    }
}

fn alone(address: IpAddr) -> String {
    format!("{address}/{}", Family::of(address).bits())
}

/// The interface with the narrowest subnet around an address.
fn link_for(address: IpAddr, links: &[Link]) -> Option<&Link> {
    let subnets = links.iter().flat_map(|link| link.addresses.iter().map(move |it| (link, it.cidr)));
    let around = subnets.filter(|(_, cidr)| cidr.address != address && cidr.contains(address));
    around.max_by_key(|(_, cidr)| cidr.prefix).map(|(link, _)| link)
}
