//! Stops a container whose lease has ended in two independent ways. A [process](process) freezes it, and the kernel drops its
//! packets: an interface passes them only while it is in a set of nftables, whose elements time out.

mod addresses;
pub(super) mod leases;
pub(super) mod process;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use super::record::{self, Folder};
use crate::network::{Kernel, digest, nic_rules};
use crate::{Runner, ToolCommand};
use seedbed_host::replication::{ContainerLease, LeaseGuard};
use seedbed_host::{HostError, HostFuture};

pub use process::{GUARD_COMMAND, run_guard};

/// The guard of this machine, as the daemon sees it.
pub struct LinuxGuard {
    /// The state directory.
    pub state: PathBuf,
    /// Runs `nft` and `ip`.
    pub runner: Arc<dyn Runner>,
    /// Lists the interfaces.
    pub kernel: Arc<Kernel>,
}

impl LinuxGuard {
    /// The table comes first: without it, no lease is extended.
    async fn set_leases_now(&self, all: &BTreeMap<String, ContainerLease>) -> Result<(), HostError> {
        let mut links = BTreeMap::new();
        for (name, lease) in all {
            links.extend(leases::links_of(&Folder::of(&self.state, name)?).into_iter().map(|link| (link, lease.until)));
        }
        let table = format!("seedbed-leases.{}", &digest(&[&record::home(&self.state).to_string_lossy()])[..12]);
        let command = ToolCommand::new("nft", ["-f", "-"]).reading(rules(&table, &links, leases::now()));
        self.runner.run(command).await?.checked("load the table of leases")?;
        if leases::read(&self.state).is_empty() {
            process::retire(&self.state)?;
        }
        leases::write(&self.state, all).await?;
        // Also for the release of the last lease: the guard thaws what it has frozen.
        process::ensure(&self.state)
    }
}

/// Replaces the table in one transaction.
fn rules(table: &str, links: &BTreeMap<String, Duration>, now: Duration) -> String {
    let removal = nic_rules::removal(table);
    if links.is_empty() {
        return removal;
    }
    let guarded = links.keys().map(|link| format!("\"{link}\"")).collect::<Vec<_>>().join(", ");
    let left =
        links.iter().map(|(link, until)| (link, until.saturating_sub(now).as_millis())).filter(|(_, ms)| *ms > 0);
    let leased: String =
        left.map(|(link, ms)| format!("add element bridge {table} leased {{ \"{link}\" timeout {ms}ms }}\n")).collect();
    let chain = |hook: &str, field: &str| {
        format!(
            "chain {hook} {{\ntype filter hook {hook} priority -400\n{field} {{ {guarded} }} {field} != @leased drop\n}}\n"
        )
    };
    let chains = chain("prerouting", "iifname") + &chain("postrouting", "oifname");
    format!("{removal}table bridge {table} {{\nset leased {{\ntype ifname\nflags timeout\n}}\n{chains}}}\n{leased}")
}

impl LeaseGuard for LinuxGuard {
    fn now(&self) -> Duration {
        leases::now()
    }

    fn leases(&self) -> BTreeMap<String, ContainerLease> {
        leases::read(&self.state)
    }

    fn set_leases<'a>(&'a self, leases: &'a BTreeMap<String, ContainerLease>) -> HostFuture<'a, ()> {
        Box::pin(self.set_leases_now(leases))
    }

    fn set_addresses<'a>(&'a self, addresses: &'a BTreeMap<IpAddr, Option<Duration>>) -> HostFuture<'a, ()> {
        Box::pin(self.set_addresses_now(addresses))
    }
}
