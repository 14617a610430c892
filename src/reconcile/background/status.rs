//! The status of the background loops of this member.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use serde::Serialize;

/// The status of one loop since the daemon started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct LoopStatus {
    /// The rounds that have succeeded.
    pub succeeded: u64,
    /// The rounds that have failed.
    pub failed: u64,
    /// The rounds that have failed since the last success.
    pub failures_in_a_row: u32,
    /// The error of the last round; empty after a success.
    pub error: String,
}

/// The statuses by name. Clones share them.
#[derive(Clone, Default)]
pub struct LoopStatuses(Arc<Mutex<BTreeMap<&'static str, LoopStatus>>>);

impl LoopStatuses {
    /// All of them, as they are now.
    pub fn all(&self) -> BTreeMap<&'static str, LoopStatus> {
        self.0.lock().clone()
    }

    /// Lists a loop that is not failing: it starts, or it waits for the lead.
    pub(crate) fn clear(&self, name: &'static str) {
        let mut all = self.0.lock();
        let status = all.entry(name).or_default();
        (status.failures_in_a_row, status.error) = (0, String::new());
    }

    /// Counts a round, and returns the number of failures in a row.
    pub(crate) fn count(&self, name: &'static str, error: Option<&str>) -> u32 {
        let mut all = self.0.lock();
        let status = all.entry(name).or_default();
        *(if error.is_some() { &mut status.failed } else { &mut status.succeeded }) += 1;
        status.failures_in_a_row = error.map_or(0, |_| status.failures_in_a_row.saturating_add(1));
        error.unwrap_or_default().clone_into(&mut status.error);
        status.failures_in_a_row
    }
}
