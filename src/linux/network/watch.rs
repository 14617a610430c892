//! Watches the running DHCP and DNS servers and the bridges. A loss is reported at once, not at the next full check.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::process::Process;
use seedbed_host::{Cidr, task};

/// The pause before a server that has ended is reported. It limits how often a server that fails at once is started
/// again. After it, a server that was stopped on purpose has no record any more.
const PAUSE: Duration = Duration::from_secs(1);

/// The servers and bridges that are watched.
#[derive(Default)]
pub struct Watch {
    ended: Notify,
    watched: Mutex<BTreeSet<Process>>,
    /// The bridges that the daemon has made and not removed, by name.
    watched_bridges: Mutex<BTreeMap<String, WatchedBridge>>,
}

/// A bridge that is watched.
struct WatchedBridge {
    /// The index of its interface.
    index: u32,
    /// The addresses that the daemon has added to it.
    addresses: Vec<Cidr>,
}

impl Watch {
    /// Watches a server; a second call for the same one does nothing. After the server has ended, and a pause,
    /// `is_wanted` says whether it should still run: it was neither stopped nor replaced.
    pub fn watch_server(self: &Arc<Self>, process: Process, is_wanted: impl Fn() -> bool + Send + 'static) {
        if !self.watched().insert(process) {
            return;
        }
        let this = Arc::clone(self);
        task::spawn(async move {
            let ended = process.ended().await;
            this.watched().remove(&process);
            if let Err(error) = ended {
                tracing::warn!(%error, pid = process.pid, "a DHCP and DNS server cannot be watched");
                return;
            }
            tokio::time::sleep(PAUSE).await;
            if is_wanted() {
                tracing::warn!(pid = process.pid, "a DHCP and DNS server has ended by itself; it is started again");
                this.ended.notify_one();
            }
        });
    }

    /// Watches a bridge and these of its addresses.
    pub fn watch_bridge(&self, bridge: &str, index: u32, addresses: Vec<Cidr>) {
        self.watched_bridges().insert(bridge.to_owned(), WatchedBridge { index, addresses });
    }

    /// Stops watching addresses that the daemon removes.
    pub fn forget_addresses(&self, bridge: &str, is_taken: impl Fn(&Cidr) -> bool) {
        if let Some(watched) = self.watched_bridges().get_mut(bridge) {
            watched.addresses.retain(|address| !is_taken(address));
        }
    }

    /// Stops watching a bridge that the daemon removes.
    pub fn forget_bridge(&self, bridge: &str) {
        self.watched_bridges().remove(bridge);
    }

    /// Whether a bridge is watched.
    pub fn is_watched(&self, bridge: &str) -> bool {
        self.watched_bridges().contains_key(bridge)
    }

    /// The bridge with this interface, when the address is one that it must have.
    pub fn bridge_with(&self, index: u32, address: Cidr) -> Option<String> {
        let bridges = self.watched_bridges();
        let mut found = bridges.iter().filter(|(_, it)| it.index == index && it.addresses.contains(&address));
        found.next().map(|(bridge, _)| bridge.clone())
    }

    /// Reports another change or loss.
    pub fn disturb(&self) {
        self.ended.notify_one();
    }

    /// Waits until a server has ended by itself, or until [`Watch::disturb`] is called.
    pub async fn disturbed(&self) {
        self.ended.notified().await;
    }

    fn watched_bridges(&self) -> parking_lot::MutexGuard<'_, BTreeMap<String, WatchedBridge>> {
        self.watched_bridges.lock()
    }

    fn watched(&self) -> parking_lot::MutexGuard<'_, BTreeSet<Process>> {
        self.watched.lock()
    }
}
