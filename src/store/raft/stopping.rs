//! The members that have announced that they stop. They still answer for a moment, but must get neither a vote nor the
//! lead.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use seedbed_model::MemberId;

/// After this time the member has stopped and its silence is known, or it has come back unannounced.
const VALID_FOR: Duration = Duration::from_secs(15);

/// The announcements that this member has received, and its own.
#[derive(Debug, Default)]
pub struct StoppingMembers(Mutex<BTreeMap<MemberId, Instant>>);

impl StoppingMembers {
    /// Records whether a member stops.
    pub fn set(&self, id: MemberId, is_stopping: bool) {
        let mut announced = self.0.lock();
        announced.remove(&id);
        announced.extend(is_stopping.then(|| (id, Instant::now())));
    }

    /// Whether a member stops.
    pub fn contains(&self, id: MemberId) -> bool {
        self.0.lock().get(&id).is_some_and(|at| at.elapsed() < VALID_FOR)
    }
}
