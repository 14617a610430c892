//! The firewalls of other programs. An `accept` in the daemon's own table does not undo a `drop` in another one, so
//! the daemon reads their rules and reports those that cut a bridge off. It never changes them.

mod filter;
mod iptables;
mod nftables;
mod remedy;
mod traffic;

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep};

use self::filter::FilterTable;
use super::Kernel;
use super::watch::Watch;
use crate::{Runner, ToolCommand};
use seedbed_host::{DesiredBridge, Family, Link, Reach, task};
use seedbed_model::decode;

/// One listing serves all bridges that are observed within this time.
const LISTING_AGE_MAX: Duration = Duration::from_secs(2);
/// How often the rules are read while they block a bridge, so that the report ends soon after they are opened.
const BLOCKED_INTERVAL: Duration = Duration::from_secs(3);

/// The firewalls of this machine.
pub struct Firewalls {
    runner: Arc<dyn Runner>,
    kernel: Arc<Kernel>,
    watch: Arc<Watch>,
    listing: tokio::sync::Mutex<Option<(Instant, Arc<Vec<FilterTable>>)>>,
    /// The task that waits for a change of the verdict, for each bridge that is blocked.
    polls: parking_lot::Mutex<BTreeMap<String, AbortHandle>>,
}

impl Firewalls {
    pub fn new(runner: Arc<dyn Runner>, kernel: Arc<Kernel>, watch: Arc<Watch>) -> Arc<Self> {
        Arc::new(Self { runner, kernel, watch, listing: Default::default(), polls: Default::default() })
    }

    /// What blocks a bridge, and how to open it. A later change of that is reported as a disturbance.
    pub async fn check(self: &Arc<Self>, bridge: &DesiredBridge) -> Option<String> {
        let verdict = self.verdict(bridge).await;
        let mut polls = self.polls.lock();
        if let Some(earlier) = polls.remove(&bridge.name) {
            earlier.abort();
        }
        if let Some(verdict) = &verdict {
            let task = task::spawn(poll(Arc::downgrade(self), bridge.clone(), verdict.clone()));
            polls.insert(bridge.name.clone(), task.abort_handle());
        }
        verdict
    }

    async fn verdict(&self, bridge: &DesiredBridge) -> Option<String> {
        if bridge.addresses.is_empty() {
            return None;
        }
        let tables = self.tables().await;
        if tables.is_empty() {
            return None;
        }
        let links = self.kernel.links().await.unwrap_or_default();
        let of_address = |address: &seedbed_host::Cidr| {
            traffic::probes(bridge, *address, &uplinks(address.family(), &links, &bridge.name))
        };
        let probes: Vec<_> = bridge.addresses.iter().flat_map(of_address).collect();
        remedy::describe(&tables, &bridge.name, &probes)
    }

    async fn tables(&self) -> Arc<Vec<FilterTable>> {
        let mut listing = self.listing.lock().await;
        if let Some((at, tables)) = listing.as_ref()
            && at.elapsed() < LISTING_AGE_MAX
        {
            return Arc::clone(tables);
        }
        let tables = Arc::new(self.list().await);
        *listing = Some((Instant::now(), Arc::clone(&tables)));
        tables
    }

    /// The tables of other programs. Those that cannot be read are left out.
    async fn list(&self) -> Vec<FilterTable> {
        let listed = self.output("nft", &["--json", "--terse", "list", "ruleset"]).await;
        let mut tables = nftables::tables(&decode::text(&listed).unwrap_or_default());
        tables.retain(|table| !table.name.starts_with("seedbed"));
        for (family, names, nft_save, legacy_save) in [
            ("ip", "ip_tables_names", "iptables-nft-save", "iptables-legacy-save"),
            ("ip6", "ip6_tables_names", "ip6tables-nft-save", "ip6tables-legacy-save"),
        ] {
            // nft does not show the matches of iptables-nft, so its tables are read again.
            let is_of_iptables =
                |table: &FilterTable| table.family == family && ["filter", "mangle"].contains(&&*table.name);
            if tables.iter().any(is_of_iptables) {
                let saved = self.saved(nft_save, family).await;
                tables.retain(|table| table.family != family || saved.iter().all(|other| other.name != table.name));
                tables.extend(saved);
            }
            if !proc_net(names).is_empty() {
                tables.extend(self.saved(legacy_save, family).await);
            }
        }
        tables
    }

    async fn saved(&self, save: &'static str, family: &str) -> Vec<FilterTable> {
        iptables::tables(&self.output(save, &[]).await, save.trim_end_matches("-save"), family)
    }

    async fn output(&self, program: &'static str, args: &[&str]) -> String {
        let output = self.runner.run(ToolCommand::new(program, args.iter().copied())).await;
        let text = output.and_then(|output| output.checked("list the rules of the firewall"));
        text.inspect_err(|error| tracing::debug!(%error, "a firewall is not checked")).unwrap_or_default()
    }
}

async fn poll(firewalls: Weak<Firewalls>, bridge: DesiredBridge, reported: String) {
    loop {
        sleep(BLOCKED_INTERVAL).await;
        let Some(firewalls) = firewalls.upgrade().filter(|it| it.watch.is_watched(&bridge.name)) else { return };
        if firewalls.verdict(&bridge).await.as_ref() != Some(&reported) {
            return firewalls.watch.disturb();
        }
    }
}

fn proc_net(file: &str) -> String {
    std::fs::read_to_string(format!("/proc/thread-self/net/{file}")).unwrap_or_default()
}

/// The interfaces of the default routes. Without any, all other interfaces with a global address.
fn uplinks(family: Family, links: &[Link], bridge: &str) -> Vec<String> {
    let routes = proc_net(if family == Family::V4 { "route" } else { "ipv6_route" });
    let is_default = |link: &&Link| {
        routes.lines().any(|line| match (family, line.split_whitespace().collect::<Vec<_>>().as_slice()) {
            (Family::V4, [name, _, _, _, _, _, _, "00000000", ..]) | (Family::V6, [_, "00", .., name]) => {
                *name == link.name
            }
            _ => false,
        })
    };
    let has_address = |link: &&Link| {
        link.addresses.iter().any(|address| address.scope == Reach::Global && address.cidr.family() == family)
    };
    let others = links.iter().filter(|link| link.name != bridge && link.kind != "loopback");
    let mut found: Vec<&Link> = others.clone().filter(is_default).collect();
    if found.is_empty() {
        found = others.filter(has_address).filter(|link| link.kind != "bridge").collect();
    }
    found.into_iter().map(|link| link.name.clone()).collect()
}
