//! Log lines about events that strangers cause. They control how often these happen, so one line a second sums them up.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use seedbed_host::task;

const PERIOD: Duration = Duration::from_secs(1);
/// The largest number of addresses in a line.
const NAMED_MAX: usize = 4;

/// The summary of one kind of event.
pub struct EventSummary {
    what: &'static str,
    unreported: Arc<Mutex<Unreported>>,
}

#[derive(Default)]
struct Unreported {
    count: u64,
    addresses: BTreeSet<IpAddr>,
    /// Whether a task will write the line.
    is_due: bool,
}

impl EventSummary {
    /// A summary without events. `what` is the text of the line.
    pub fn new(what: &'static str) -> Self {
        Self { what, unreported: Arc::default() }
    }

    /// Counts an event. The line follows within a second.
    pub fn note(&self, address: Option<IpAddr>) {
        let mut unreported = self.unreported.lock();
        unreported.count += 1;
        if unreported.addresses.len() < NAMED_MAX {
            unreported.addresses.extend(address);
        }
        if std::mem::replace(&mut unreported.is_due, true) {
            return;
        }
        let (what, unreported) = (self.what, Arc::clone(&self.unreported));
        task::spawn(async move {
            tokio::time::sleep(PERIOD).await;
            let Unreported { count, addresses, .. } = std::mem::take(&mut *unreported.lock());
            tracing::warn!(count, ?addresses, "{what}");
        });
    }
}
